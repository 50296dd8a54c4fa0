package apiserver

import (
	"fmt"
	"net/http"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	"k8s.io/client-go/rest"
	"k8s.io/component-base/tracing"

	credentials "go.opendefense.cloud/krop/pkg/transport/kubeconfig"
)

// requestTimeout is below the 60 s after which kcp's proxy gives up, so that the answer is krop's.
const requestTimeout = 50 * time.Second

// watchDrainPeriod is how long a server that stops may take to end its watches. Redirected ones all return to the shards for tickets,
// and should not do so at once. A single replica serves nothing meanwhile.
const watchDrainPeriod = 5 * time.Second

// Config is made from Options. Files have been read and the port is open, but nothing is served yet.
type Config struct {
	// Generic configures the server of k8s.io/apiserver.
	Generic *genericapiserver.Config
	// Kcp is krop's own user in kcp; its host may end in /clusters/...
	Kcp *rest.Config
	// Host is the host cluster; nil if there is none.
	Host *rest.Config
	// VirtualWorkspaces is where kcp serves its own virtual workspaces; nil if at the URLs in endpoint slices.
	VirtualWorkspaces *url.URL
	// Options that the config was made from.
	Options *Options

	forwarder *forwarder // nil: nothing is forwarded
	// watchLifetime is that of redirected watches; zero for minWatch. kubectl get --watch does not resume, so it is not shorter.
	watchLifetime time.Duration
}

// Config reads the files that the options name, and opens the port.
func (o *Options) Config() (*Config, error) {
	boundMetrics()
	config := &Config{Options: o, Generic: genericapiserver.NewConfig(codecs)}
	if err := config.loadClients(); err != nil {
		return nil, err
	}
	configureGeneric(config.Generic, o.ExternalURL)
	if o.WatchRedirect != "" {
		config.Generic.ShutdownWatchTerminationGracePeriod = watchDrainPeriod
	}
	if err := o.Audit.ApplyTo(config.Generic); err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	if err := config.trace(); err != nil {
		return nil, err
	}
	config.Generic.EnableProfiling, config.Generic.EnableContentionProfiling = o.Profiling, o.Profiling && o.ContentionProfiling
	if err := o.SecureServing.ApplyTo(&config.Generic.SecureServing); err != nil {
		return nil, fmt.Errorf("serving: %w", err)
	}
	if err := o.applyTrust(config.Generic); err != nil {
		return nil, err
	}
	return config, nil
}

// trace makes spans of requests, and of krop's own requests to kcp and the host, whose servers may add theirs.
func (c *Config) trace() error {
	if err := c.Options.Tracing.ApplyTo(nil, c.Generic); err != nil {
		return fmt.Errorf("--tracing-config-file: %w", err)
	}
	if c.Options.Tracing.ConfigFile == "" {
		return nil
	}
	for _, client := range []*rest.Config{c.Kcp, c.Host} {
		if client != nil {
			client.Wrap(tracing.WrapperFor(c.Generic.TracerProvider))
		}
	}
	return nil
}

func configureGeneric(generic *genericapiserver.Config, externalURL string) {
	generic.EffectiveVersion = newVersion()
	generic.ExternalAddress = "localhost" // only discovery names it
	if external, err := url.Parse(externalURL); err == nil && external.Host != "" {
		generic.ExternalAddress = external.Host
	}
	// Nothing in krop calls its own server, so there is no credential.
	generic.LoopbackClientConfig = &rest.Config{}
	// Each export has discovery and OpenAPI of its own.
	generic.EnableDiscovery = false
	generic.SkipOpenAPIInstallation = true
	generic.EnableIndex = false
	// fairness limits the requests.
	generic.MaxRequestsInFlight, generic.MaxMutatingRequestsInFlight = 0, 0
	generic.RequestTimeout = requestTimeout
	generic.LongRunningFunc = longRunning()
	generic.ShutdownSendRetryAfter = true
}

func (o *Options) applyTrust(generic *genericapiserver.Config) error {
	clientCA, err := dynamiccertificates.NewDynamicCAContentFromFile("client-ca", o.ClientCAFile)
	if err != nil {
		return fmt.Errorf("--client-ca-file: %w", err)
	}
	proxies, err := o.RequestHeader.ToAuthenticationRequestHeaderConfig()
	if err != nil {
		return fmt.Errorf("--requestheader-client-ca-file: %w", err)
	}
	if err := acceptCertificates(generic, clientCA, proxies); err != nil {
		return err
	}
	believed := identities{clientCA: clientCA, proxies: proxies, nameless: o.AllowNamelessProxy, routers: o.ShardRouterNames, shards: sets.New(o.ShardNames...)}
	generic.Authentication.Authenticator = believed.authenticator()
	generic.Authentication.RequestHeaderConfig = proxies
	generic.Authorization.Authorizer = pathAuthorizer{monitors: sets.New(o.MonitoringNames...)}
	return nil
}

// acceptCertificates makes TLS accept client certificates of both authorities.
func acceptCertificates(generic *genericapiserver.Config, clientCA dynamiccertificates.CAContentProvider, proxies *authenticatorfactory.RequestHeaderConfig) error {
	if err := generic.Authentication.ApplyClientCert(clientCA, generic.SecureServing); err != nil {
		return fmt.Errorf("--client-ca-file: %w", err)
	}
	if proxies == nil {
		return nil
	}
	if err := generic.Authentication.ApplyClientCert(proxies.CAContentProvider, generic.SecureServing); err != nil {
		return fmt.Errorf("--requestheader-client-ca-file: %w", err)
	}
	return nil
}

func (c *Config) loadClients() (err error) {
	o := c.Options
	if c.Kcp, c.Host, err = o.Clients(); err != nil {
		return err
	}
	if o.VirtualWorkspaces.URL == "" {
		return nil
	}
	if c.VirtualWorkspaces, err = url.Parse(o.VirtualWorkspaces.URL); err != nil {
		return fmt.Errorf("--virtual-workspaces-url: %w", err)
	}
	if o.VirtualWorkspaces.ProxyCertFile == "" {
		return nil
	}
	c.forwarder, err = o.VirtualWorkspaces.forwarder(c.VirtualWorkspaces, o.Kubeconfig)
	return err
}

// Clients are the configurations of krop's users in kcp and in the host cluster; host is nil if there is none. The credentials
// are in their Transport, which follows renewed files.
func (o *Options) Clients() (kcp, host *rest.Config, err error) {
	if kcp, err = credentials.Load(o.Kubeconfig); err != nil {
		return nil, nil, fmt.Errorf("--kubeconfig: %w", err)
	}
	host, err = o.host()
	return kcp, host, err
}

// host is the configuration of krop's user in the host cluster; nil if there is no host.
func (o *Options) host() (*rest.Config, error) {
	switch {
	case o.HostInCluster:
		config, err := credentials.InCluster()
		if err != nil {
			return nil, fmt.Errorf("--host-in-cluster: %w", err)
		}
		return config, nil
	case o.HostKubeconfig != "":
		config, err := credentials.Load(o.HostKubeconfig)
		if err != nil {
			return nil, fmt.Errorf("--host-kubeconfig: %w", err)
		}
		return config, nil
	default:
		return nil, nil
	}
}

// forwarder verifies kcp as krop's kubeconfig does.
func (v VirtualWorkspaces) forwarder(target *url.URL, file string) (*forwarder, error) {
	plain, err := transportFor(file, "", "")
	if err != nil {
		return nil, err
	}
	named, err := transportFor(file, v.ProxyCertFile, v.ProxyKeyFile)
	if err != nil {
		return nil, err
	}
	// With the proxy's certificate, a 401 is about that. With a token, it is the caller's.
	return newForwarder(target, credentials.WithoutUnauthorized(named), plain, maxForwardsPerPeer), nil
}

// transportFor has the authorities of a kubeconfig, and none of its credentials.
func transportFor(file, certFile, keyFile string) (http.RoundTripper, error) {
	made, err := credentials.Transport(file, func(kcp *rest.Config) (http.RoundTripper, error) {
		return rest.TransportFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{
			CAFile: kcp.CAFile, CAData: kcp.CAData, ServerName: kcp.ServerName, Insecure: kcp.Insecure, CertFile: certFile, KeyFile: keyFile,
		}})
	})
	if err != nil {
		return nil, fmt.Errorf("connections to kcp's virtual workspaces: %w", err)
	}
	return made, nil
}
