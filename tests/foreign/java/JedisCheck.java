// Jedis with its defaults: java -cp JARS JedisCheck.java HOST:PORT
//
// Database 0 is eventual, and database 1 is strong.
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

public class JedisCheck {
  static void equal(Object found, Object expected) {
    if (!Objects.equals(found, expected)) throw new AssertionError(found + " instead of " + expected);
  }

  static void values(URI database) {
    try (var client = RedisClient.create(database)) {
      equal(client.set("text", "a"), "OK");
      equal(client.get("text"), "a");
      equal(client.hset("hash", Map.of("a", "1", "b", "2")), 2L);
      equal(client.hgetAll("hash"), Map.of("a", "1", "b", "2"));
      try (var pipeline = client.pipelined()) {
        pipeline.sadd("set", "x", "y");
        var members = pipeline.smembers("set");
        pipeline.sync();
        equal(members.get(), Set.of("x", "y"));
      }
      equal(Set.copyOf(client.scan("0").getResult()), Set.of("text", "hash", "set"));
    }
  }

  static void transactions(URI database) {
    try (var client = new Jedis(database); var rival = new Jedis(database)) {
      var lock = SetParams.setParams().nx().px(600_000);
      equal(client.set("lock", "client", lock), "OK");
      equal(rival.set("lock", "rival", lock), null);
      for (var interferes : List.of(true, false)) {
        client.watch("hits");
        if (interferes) rival.incr("hits");
        var transaction = client.multi();
        transaction.incr("hits");
        equal(transaction.exec(), interferes ? null : List.of(2L));
      }
    }
  }

  public static void main(String[] arguments) {
    var server = "redis://" + arguments[0];
    values(URI.create(server));
    values(URI.create(server + "/1"));
    transactions(URI.create(server + "/1"));
    System.out.println("ok jedis");
  }
}
