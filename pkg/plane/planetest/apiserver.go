package planetest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed/etcdtest"
	"go.opendefense.cloud/krop/test/testbed/pki"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	// startTimeout is far above the 5 to 15 seconds that a start takes on an idle machine.
	startTimeout = 2 * time.Minute
	serverName   = "kube-apiserver"
	adminToken   = "admin-token"
	kropToken    = "krop-token"
)

// Server is a running kube-apiserver.
type Server struct {
	// Admin may do everything.
	Admin *rest.Config
	// Krop is the user "krop", who may do what a test grants.
	Krop *rest.Config

	etcd    *embed.Etcd
	process *process.Process
	dir     string
}

// Run starts a server for the tests of a package, and returns their exit code.
func Run(tests func(*Server) int) int {
	server, err := Start(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer server.Stop()
	return tests(server)
}

// Start starts etcd and kube-apiserver. Call Stop when done with them, also from TestMain.
func Start(ctx context.Context) (*Server, error) {
	dir, err := os.MkdirTemp("", "planetest-")
	if err != nil {
		return nil, err
	}
	server := &Server{dir: dir}
	if err := server.start(ctx); err != nil {
		server.Stop()
		return nil, err
	}
	return server, nil
}

func (s *Server) start(ctx context.Context) (err error) {
	checkout, err := process.Checkout()
	if err != nil {
		return err
	}
	if s.etcd, err = etcdtest.Start(ctx, filepath.Join(s.dir, "etcd")); err != nil {
		return err
	}
	address, err := freeAddress()
	if err != nil {
		return err
	}
	args, err := s.args(address)
	if err != nil {
		return err
	}
	s.process, err = process.Start(process.Spec{
		Name: serverName, Path: filepath.Join(checkout, "bin", serverName), Args: args,
		Dir: s.dir, LogFile: filepath.Join(s.dir, serverName+".log"),
		Env: []string{"GOGC=400"}, // memory instead of processor time
	})
	if err != nil {
		return fmt.Errorf("%w (make testbed-binaries builds it)", err)
	}
	s.Admin, s.Krop = user(address, adminToken), user(address, kropToken)
	return s.process.AwaitReady(ctx, startTimeout, s.ready)
}

// Stop ends both and removes their data.
func (s *Server) Stop() {
	if s.process != nil {
		s.process.Kill()
	}
	if s.etcd != nil {
		s.etcd.Close()
	}
	_ = os.RemoveAll(s.dir)
}

func (s *Server) args(address string) ([]string, error) {
	tokens := filepath.Join(s.dir, "tokens.csv")
	content := fmt.Sprintf("%s,admin,admin,system:masters\n%s,krop,krop\n", adminToken, kropToken)
	if err := os.WriteFile(tokens, []byte(content), 0o600); err != nil {
		return nil, err
	}
	keys, err := pki.Open(filepath.Join(s.dir, "pki"))
	if err != nil {
		return nil, err
	}
	key, err := keys.SigningKey("service-account") // the server wants one, although no test uses it
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	return []string{
		"--etcd-servers=" + etcdtest.URL(s.etcd),
		"--bind-address=" + host, "--secure-port=" + port, "--cert-dir=" + filepath.Join(s.dir, "certs"),
		"--token-auth-file=" + tokens, "--authorization-mode=RBAC", "--service-cluster-ip-range=10.0.0.0/24",
		"--service-account-issuer=https://localhost", "--service-account-key-file=" + key, "--service-account-signing-key-file=" + key,
		"--disable-admission-plugins=ServiceAccount", "--enable-priority-and-fairness=false",
	}, nil
}

func user(address, token string) *rest.Config {
	return &rest.Config{
		Host: "https://" + address, BearerToken: token, QPS: -1,
		TLSClientConfig: rest.TLSClientConfig{Insecure: true}, // the certificate is made at start
	}
}

// ready says what is wrong unless the server is ready.
func (s *Server) ready(ctx context.Context) error {
	client, err := rest.HTTPClientFor(s.Admin)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.Admin.Host+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = errors.New(response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

func freeAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return listener.Addr().String(), listener.Close()
}
