package packages

import (
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"testing"
)

// network stands for a cluster's DNS and Services. It is the HTTPS_PROXY of all processes, so they use the rendered addresses, and
// verify the names in certificates. It connects only to loopback.
type network struct {
	mutex sync.Mutex
	ports map[string]string // by HOST:PORT
}

func (n *network) route(address, port string) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.ports[address] = port
}

func (n *network) portOf(address string) string {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.ports[address]
}

func (n *network) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer func() { _ = client.Close() }()
	port := n.portOf(r.Host)
	if port == "" {
		return
	}
	server, err := net.Dial("tcp", "127.0.0.1:"+port)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	_, _ = io.Copy(client, server)
}

// reservePort finds a port that stays free while its server restarts. As test beds do, it looks below the ports of outgoing
// connections, and holds the UDP port of the same number.
func reservePort(t *testing.T) string {
	t.Helper()
	for range 100 {
		port := strconv.Itoa(20000 + rand.IntN(12000))
		held, err := net.ListenPacket("udp", "127.0.0.1:"+port)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = held.Close() })
		if listener, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			must(t, listener.Close())
			return port
		}
	}
	t.Fatal("no port is free")
	return ""
}
