// Package kubeconfig makes client configurations for krop's own users that follow a renewed file. client-go only reloads
// certificates and tokens that a kubeconfig names as files, and not those that it embeds.
package kubeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
)

// readInterval is the least time between two reads of the file. Requests read it, so nothing has to be started or stopped.
const readInterval = time.Second

// Load returns the configuration of a kubeconfig's user. All clients that are made from it use the credentials and authorities that
// the file has at the time of a request. A file that can't be used, or names another server, is logged and ignored. Instead of 401,
// requests fail with ErrRejected.
func Load(file string) (*rest.Config, error) {
	transport, err := newReloading(file, rest.TransportFor)
	if err != nil {
		return nil, err
	}
	return withTransport(transport.config, transport)
}

// Transport returns what build makes of the kubeconfig, and follows the file as Load does.
func Transport(file string, build func(*rest.Config) (http.RoundTripper, error)) (http.RoundTripper, error) {
	return newReloading(file, build)
}

// TLS returns the certificates that a kubeconfig has or names now. There are none if the file's name is empty.
func TLS(file string) (rest.TLSClientConfig, error) {
	if file == "" {
		return rest.TLSClientConfig{}, nil
	}
	config, err := parse(file)
	if err != nil {
		return rest.TLSClientConfig{}, err
	}
	return config.TLSClientConfig, nil
}

// InCluster is Load for the service account of krop's pod, whose files client-go reloads.
func InCluster() (*rest.Config, error) {
	config, err := rest.InClusterConfig()
	if err != nil {
		return nil, err
	}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	return withTransport(config, transport)
}

// withTransport keeps only the address of config, whose scheme may depend on the certificates.
func withTransport(config *rest.Config, transport http.RoundTripper) (*rest.Config, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	return &rest.Config{Host: server.String(), Transport: WithoutUnauthorized(transport)}, nil
}

// reloading sends requests by the last usable version of a file.
type reloading struct {
	file  string
	build func(*rest.Config) (http.RoundTripper, error)

	mutex     sync.Mutex
	readAt    time.Time
	content   []byte // from which config and transport were made
	config    *rest.Config
	transport http.RoundTripper
	problem   string // that was logged last
}

func newReloading(file string, build func(*rest.Config) (http.RoundTripper, error)) (*reloading, error) {
	r := &reloading{file: file, build: build, readAt: time.Now()}
	if _, err := r.read(); err != nil {
		return nil, err
	}
	return r, nil
}

// RoundTrip implements http.RoundTripper. Watches that are open keep their connection: servers authenticate a request only once.
func (r *reloading) RoundTrip(request *http.Request) (*http.Response, error) {
	return r.current().RoundTrip(request)
}

func (r *reloading) current() http.RoundTripper {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if time.Since(r.readAt) < readInterval {
		return r.transport
	}
	r.readAt = time.Now()
	before := r.transport
	changed, err := r.read()
	if changed {
		klog.Background().Info("kubeconfig reloaded", "path", r.file)
		utilnet.CloseIdleConnectionsFor(before)
	}
	if err != nil && err.Error() != r.problem {
		klog.Background().Error(err, "the changed kubeconfig is ignored; krop keeps the last good one", "path", r.file)
	}
	r.problem = fmt.Sprint(err)
	return r.transport
}

// read takes over the file if it has changed, and can be used.
func (r *reloading) read() (changed bool, err error) {
	content, err := os.ReadFile(r.file)
	if err != nil || r.config != nil && bytes.Equal(content, r.content) {
		return false, err
	}
	config, err := parse(r.file)
	if err == nil && r.config != nil {
		err = checkRenewal(r.config, config)
	}
	if err != nil {
		return false, err
	}
	transport, err := r.build(config)
	if err != nil {
		return false, err
	}
	r.content, r.config, r.transport = content, config, transport
	return true, nil
}

// parse never takes the pod's service account for an empty file, as clientcmd.BuildConfigFromFlags does.
func parse(file string) (*rest.Config, error) {
	rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: file}
	loaded, err := rules.Load()
	if err != nil { // it may quote the file, with its secrets
		return nil, fmt.Errorf("%s is not a valid kubeconfig; kubectl config view says why", file)
	}
	return clientcmd.NewNonInteractiveClientConfig(*loaded, "", &clientcmd.ConfigOverrides{}, rules).ClientConfig()
}

func checkRenewal(before, after *rest.Config) error {
	switch {
	case after.Host != before.Host: // clients keep their address, and must not send another server's credentials there
		return errors.New("it names another server: restart krop to use it")
	case hasCredentials(before) && !hasCredentials(after): // users come last in a file that is half written
		return errors.New("it has no credentials")
	default:
		return nil
	}
}

func hasCredentials(config *rest.Config) bool {
	return len(config.CertData) > 0 || config.CertFile != "" || config.BearerToken != "" || config.BearerTokenFile != "" ||
		config.Username != "" || config.ExecProvider != nil || config.AuthProvider != nil
}
