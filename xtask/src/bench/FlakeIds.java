import com.hazelcast.client.HazelcastClient;
import com.hazelcast.client.config.ClientConfig;
import com.hazelcast.client.config.ClientFlakeIdGeneratorConfig;
import com.hazelcast.config.Config;
import com.hazelcast.core.Hazelcast;
import java.util.Scanner;

/** The Hazelcast side of ids.rs. For each line of input, it takes ids for so many milliseconds and prints their number. */
public final class FlakeIds {
    public static void main(String[] arguments) {
        System.setProperty("hazelcast.logging.type", "none");
        System.setProperty("hazelcast.phone.home.enabled", "false");
        System.setProperty("hazelcast.socket.bind.any", "false");
        var config = new Config();
        var network = config.getNetworkConfig().setPort(0);
        network.getInterfaces().setEnabled(true).addInterface("127.0.0.1");
        network.getJoin().getAutoDetectionConfig().setEnabled(false);
        network.getJoin().getMulticastConfig().setEnabled(false);
        config.getFlakeIdGeneratorConfig("ids").setBitsNodeId(6).setBitsSequence(16);
        var member = Hazelcast.newHazelcastInstance(config);

        var options = new ClientConfig();
        int port = member.getCluster().getLocalMember().getAddress().getPort();
        options.getNetworkConfig().addAddress("127.0.0.1:" + port).getAutoDetectionConfig().setEnabled(false);
        options.addFlakeIdGeneratorConfig(new ClientFlakeIdGeneratorConfig("ids").setPrefetchCount(1_000));
        var client = HazelcastClient.newHazelcastClient(options);
        var ids = client.getFlakeIdGenerator("ids");
        for (var input = new Scanner(System.in); input.hasNextLong(); ) {
            long end = System.nanoTime() + input.nextLong() * 1_000_000;
            long count = 0;
            for (; System.nanoTime() < end; count += 1_000) {
                for (int i = 0; i < 1_000; i++) {
                    ids.newId();
                }
            }
            System.out.println(count);
        }
        client.shutdown();
        member.shutdown();
    }
}
