package shards

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

// krop's default for the virtual workspaces is the front-proxy, which sends them to the root shard. With one shard, it needs no router.
func TestAShardIsServedWhoseAdvertisedURLIsOutOfReach(t *testing.T) {
	s := newScene(t)
	before := s.order(rootOfRoot, "before-the-firewall")
	config, err := clientcmd.LoadFromFile(filepath.Join(bed.Dir(), "data", "config", "krop.kubeconfig"))
	s.must(err)
	var frontProxy string
	for _, cluster := range config.Clusters {
		frontProxy = cluster.Server
		cluster.ProxyURL = s.firewall(strings.TrimPrefix(bed.Shard(root).VirtualWorkspaceURL(), "https://"))
	}
	kubeconfig := filepath.Join(s.TempDir(), "kubeconfig")
	s.must(clientcmd.WriteToFile(*config, kubeconfig))
	s.finally(func(ctx context.Context) error {
		bed.Krop.Kill()
		return bed.Krop.Start(ctx)
	})
	flags := []string{"--kubeconfig=" + kubeconfig, "--virtual-workspaces-url=" + frontProxy}
	s.restartKrop(flags...)
	s.awaitReconciled(before)
	for _, c := range []consumer{rootOfRoot, betaOfRoot} {
		s.lives(c, "behind-the-firewall")
	}
	s.awaitNoneNamed()
	report, err := bed.Check(s.Context(), append(flags, "--wait="+patience.String())...)
	if s.must(err); len(report.Differences) > 0 {
		s.Errorf("krop check:\n%s", report)
	}
}

// firewall is an HTTP proxy to all of the test bed's servers but one.
func (s scene) firewall(blocked string) (url string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host == blocked || !strings.HasPrefix(r.Host, "localhost:") {
			http.Error(w, "blocked", http.StatusForbidden)
			return
		}
		to, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", r.Host)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer func() { _ = to.Close() }()
		from, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		// Whichever side ends the tunnel, the other one sees it closed.
		_, _ = io.WriteString(from, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(from, to); _ = from.Close() }()
		_, _ = io.Copy(to, from)
	}))
	s.Cleanup(server.Close)
	return server.URL
}
