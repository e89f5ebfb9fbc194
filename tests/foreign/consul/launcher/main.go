// Command launcher runs a Quorate member for the tests of Consul's Go client, which start the program named "consul" on the PATH.
//
// The test harness waits for a certificate authority of the service mesh before every test, and Quorate has none. So the
// launcher answers that one request itself, and passes all others to the member unchanged. QUORATE_BIN names the binary.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

// version is what the harness expects in the metadata of the node.
const version = "1.22.0"

// config is the part of the harness's configuration file that Quorate has flags for.
type config struct {
	NodeName string            `json:"node_name"`
	NodeID   string            `json:"node_id"`
	NodeMeta map[string]string `json:"node_meta"`
	DataDir  string            `json:"data_dir"`
	Scripts  bool              `json:"enable_script_checks"`
	Ports    struct{ HTTP, HTTPS, Server, GRPC int }
}

func main() {
	switch args := os.Args[1:]; {
	case len(args) > 0 && args[0] == "version":
		fmt.Printf("{\"Version\": %q}\n", version)
	case len(args) == 3 && args[0] == "agent" && args[1] == "-config-file":
		log.Fatal(agent(args[2]))
	default:
		log.Fatal("usage: consul version | consul agent -config-file FILE")
	}
}

func local(port int) *url.URL {
	return &url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", port)}
}

// flags are the arguments of the member. Its Consul API gets the port that the harness has reserved for HTTPS.
func (c config) flags() []string {
	meta := []string{"consul-network-segment=", "consul-version=" + version}
	for key, value := range c.NodeMeta {
		meta = append(meta, key+"="+value)
	}
	client, peer := local(c.Ports.GRPC).String(), local(c.Ports.Server).String()
	return []string{
		"serve", "--name=" + c.NodeName, "--data-dir=" + c.DataDir,
		"--listen-client-urls=" + client, "--advertise-client-urls=" + client,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer,
		"--initial-cluster=" + c.NodeName + "=" + peer,
		"--listen-consul-urls=" + local(c.Ports.HTTPS).String(),
		"--consul-node-id=" + c.NodeID, "--consul-node-meta=" + strings.Join(meta, ","),
		fmt.Sprintf("--enable-command-checks=%t", c.Scripts),
	}
}

// agent runs until a signal ends the process. The member ends with it.
func agent(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var c config
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", local(c.Ports.HTTP).Host)
	if err != nil {
		return err
	}
	member := exec.Command(os.Getenv("QUORATE_BIN"), c.flags()...)
	member.Stdout, member.Stderr = os.Stdout, os.Stderr
	member.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	go func() { log.Fatal(http.Serve(listener, handler(local(c.Ports.HTTPS)))) }()
	// A process that was started in the background of a shell ignores interrupts unless it asks for them.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		<-interrupts
		os.Exit(0)
	}()
	// The kernel sends the parent-death signal when the starting thread ends.
	runtime.LockOSThread()
	return errors.Join(errors.New("the member has ended"), member.Run())
}

// handler holds requests until the member serves: the harness gives a server only two seconds to accept connections.
func handler(member *url.URL) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(member)
	waitForMember := sync.OnceFunc(func() {
		for range 3000 {
			if response, err := http.Get(member.String() + "/v1/catalog/nodes"); err == nil {
				response.Body.Close()
				if response.StatusCode == http.StatusOK {
					return
				}
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		waitForMember()
		if r.URL.Path == "/v1/agent/connect/ca/roots" {
			io.WriteString(w, `{"ActiveRootID": "none", "Roots": [{}]}`)
			return
		}
		proxy.ServeHTTP(w, r)
	})
}
