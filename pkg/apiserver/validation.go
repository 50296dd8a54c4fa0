package apiserver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Validate checks all options, and reads the files that they name. It neither listens nor connects.
func (o *Options) Validate() []error {
	var problems []error
	for _, check := range []func() []error{
		o.validateServing, o.validateTrust, o.validateNames, o.validateClients, o.Etcd.Validate, o.validateLimits, o.Audit.Validate, o.Tracing.Validate,
		o.validateBackups,
	} {
		problems = append(problems, check()...)
	}
	return slices.DeleteFunc(problems, func(err error) bool { return err == nil })
}

func (o *Options) validateServing() []error {
	problems := []error{}
	if o.SecureServing.Listener == nil {
		problems = o.SecureServing.Validate()
	}
	pair := o.SecureServing.ServerCert.CertKey
	return append(problems,
		required("tls-cert-file", pair.CertFile),
		required("tls-private-key-file", pair.KeyFile),
		keyPair("tls-cert-file", "tls-private-key-file", pair.CertFile, pair.KeyFile),
		validateWatchRedirect(o.WatchRedirect),
		address("external-url", o.ExternalURL))
}

func (o *Options) validateTrust() []error {
	problems := append(o.RequestHeader.Validate(),
		required("client-ca-file", o.ClientCAFile),
		authorities("client-ca-file", o.ClientCAFile),
		authorities("requestheader-client-ca-file", o.RequestHeader.ClientCAFile))
	if _, err := dialer.Parse(o.AllowedPlaintextAddresses); err != nil {
		problems = append(problems, fmt.Errorf("--allowed-plaintext-addresses has an invalid entry: %w", err))
	}
	if _, err := dialer.Parse(o.AllowedAddresses); err != nil {
		problems = append(problems, fmt.Errorf("--allowed-addresses has an invalid entry: %w", err))
	}
	if _, err := dialer.ParseProxy(o.RegistryProxy, o.RegistryProxyLoginFile, o.RegistryNoProxy); err != nil {
		problems = append(problems, err)
	}
	proxied := o.RequestHeader.ClientCAFile != ""
	names := len(o.RequestHeader.AllowedNames) + len(o.ShardRouterNames)
	if proxied && names == 0 && !o.AllowNamelessProxy {
		problems = append(problems, errors.New("--requestheader-allowed-names or --shard-router-names is required with --requestheader-client-ca-file: they name the proxies that krop believes. For a proxy without a common name, set --requestheader-allow-nameless"))
	}
	if !proxied && names > 0 {
		problems = append(problems, errors.New("--requestheader-client-ca-file is required with --requestheader-allowed-names or --shard-router-names: proxies are verified with it"))
	}
	if !proxied && o.AllowNamelessProxy {
		problems = append(problems, errors.New("--requestheader-client-ca-file is required with --requestheader-allow-nameless: the proxy is verified with it"))
	}
	if proxied && len(o.RequestHeader.UsernameHeaders) == 0 {
		problems = append(problems, errors.New("--requestheader-username-headers must not be empty with --requestheader-client-ca-file"))
	}
	return problems
}

// validateNames rejects proxies with a shard's name: they would be trusted as shards whenever they name no user.
func (o *Options) validateNames() []error {
	problems := emptyNames("shard-names", o.ShardNames)
	if len(o.ShardNames) == 0 {
		problems = append(problems, errors.New("--shard-names is required: set it to the common name in each shard's --shard-client-cert-file"))
	}
	problems = append(problems, emptyNames("shard-router-names", o.ShardRouterNames)...)
	problems = append(problems, emptyNames("monitoring-names", o.MonitoringNames)...)
	for flag, names := range map[string][]string{"shard-router-names": o.ShardRouterNames, "requestheader-allowed-names": o.RequestHeader.AllowedNames} {
		for _, name := range names {
			if slices.Contains(o.ShardNames, name) || name == wire.ForwarderName {
				problems = append(problems, fmt.Errorf("--%s: %q is also in --shard-names, but shards and proxies need different names", flag, name))
			}
		}
	}
	slices.SortFunc(problems, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return problems
}

func emptyNames(flag string, names []string) []error {
	if slices.ContainsFunc(names, func(name string) bool { return strings.TrimSpace(name) == "" }) {
		return []error{fmt.Errorf("--%s contains an empty name", flag)}
	}
	return nil
}

func (o *Options) validateClients() []error {
	workspaces := o.VirtualWorkspaces
	problems := []error{
		required("kubeconfig", o.Kubeconfig),
		kubeconfig("kubeconfig", o.Kubeconfig),
		o.validateHost(),
		address("virtual-workspaces-url", workspaces.URL),
		keyPair("proxy-client-cert-file", "proxy-client-key-file", workspaces.ProxyCertFile, workspaces.ProxyKeyFile),
	}
	if workspaces.ProxyCertFile != "" && workspaces.URL == "" {
		problems = append(problems, errors.New("--virtual-workspaces-url is required with --proxy-client-cert-file: it says where to forward to"))
	}
	return problems
}

func (o *Options) validateHost() error {
	if o.HostInCluster && o.HostKubeconfig != "" {
		return errors.New("--host-in-cluster and --host-kubeconfig exclude each other: there is one host")
	}
	for _, namespace := range o.HostNamespaces {
		if len(content.IsDNS1123Label(namespace)) > 0 {
			return fmt.Errorf("--host-namespaces: %q is not the name of a namespace", namespace)
		}
	}
	if err := o.validateFunctionNamespace(); err != nil {
		return err
	}
	_, err := o.host()
	return err
}

func (o *Options) validateFunctionNamespace() error {
	switch namespace := o.FunctionNamespace; {
	case namespace == "" && len(o.FunctionEgress)+len(o.FunctionMaxRequests)+len(o.FunctionMaxLimits) > 0:
		return errors.New("--function-egress, --function-max-requests and --function-max-limits need --function-namespace")
	case namespace == "":
		return nil
	case len(content.IsDNS1123Label(namespace)) > 0:
		return fmt.Errorf("--function-namespace: %q is not the name of a namespace", namespace)
	case !o.HostInCluster && o.HostKubeconfig == "":
		return errors.New("--function-namespace needs --host-in-cluster or --host-kubeconfig: without them there is no host")
	case len(o.HostNamespaces) > 0 && !slices.Contains(o.HostNamespaces, namespace):
		return fmt.Errorf("--function-namespace: add %q to --host-namespaces", namespace)
	default:
		return nil
	}
}

// etcdPrefix is a path without empty segments, . or .., which would put keys somewhere else than the flag says.
var etcdPrefix = regexp.MustCompile(`^/?\w[\w.-]*(/\w[\w.-]*)*/?$`)

// Validate checks the options that say where the data is.
func (e Etcd) Validate() []error {
	var problems []error
	if len(e.Servers) == 0 {
		problems = append(problems, required("data-dir", e.DataDir))
	}
	for _, server := range e.Servers {
		parsed, err := url.Parse(server)
		if err != nil || parsed.Host == "" || (parsed.Scheme != "http" && parsed.Scheme != "https") {
			problems = append(problems, fmt.Errorf("--etcd-servers: %q is not a URL like https://host:2379", server))
		}
	}
	if e.Prefix != "" && !etcdPrefix.MatchString(e.Prefix) {
		problems = append(problems, fmt.Errorf("--etcd-prefix: %q is not a path like /krop", e.Prefix))
	}
	problems = append(problems,
		authorities("etcd-cafile", e.CAFile),
		keyPair("etcd-certfile", "etcd-keyfile", e.CertFile, e.KeyFile))
	return slices.DeleteFunc(problems, func(err error) bool { return err == nil })
}

func (o *Options) validateLimits() []error {
	var problems []error
	if o.ChildCacheBytes < 0 {
		problems = append(problems, errors.New("--child-cache-bytes must not be negative"))
	}
	if o.MaxMemoryPerWorkspace != 0 && o.MaxMemoryPerWorkspace < 1<<20 {
		problems = append(problems, errors.New("--max-memory-per-workspace must be 0 or at least 1Mi"))
	}
	for _, id := range slices.Sorted(maps.Keys(o.MaxMemoryOfWorkspace)) {
		if etcd.ValidateCluster(logicalcluster.Name(id)) != nil {
			problems = append(problems, fmt.Errorf("--max-memory-of-workspace needs the id of a logical cluster, not %q: a Workspace has it in spec.cluster", id))
		} else if o.MaxMemoryOfWorkspace[id] < 1<<20 {
			problems = append(problems, fmt.Errorf("--max-memory-of-workspace must be at least 1Mi for %s", id))
		}
	}
	if o.Resync <= 0 {
		problems = append(problems, errors.New("--resync must be positive"))
	}
	if o.ComposeTimeout <= 0 || o.ComposeTimeout > maxComposeTimeout {
		problems = append(problems, fmt.Errorf("--compose-timeout must be positive and at most %s: requests end at %s", maxComposeTimeout, handlerLimit))
	}
	problems = append(problems, notNegative("orphan-grace-period", o.OrphanGracePeriod), notNegative("provider-grace-period", o.ProviderGracePeriod))
	return append(problems, o.Limits.Validate()...)
}

func notNegative(flag string, value time.Duration) error {
	if value < 0 {
		return fmt.Errorf("--%s must not be negative", flag)
	}
	return nil
}

func required(flag, value string) error {
	if value == "" {
		return fmt.Errorf("--%s is required", flag)
	}
	return nil
}

func keyPair(certFlag, keyFlag, certFile, keyFile string) error {
	switch {
	case certFile == "" && keyFile == "":
		return nil
	case certFile == "" || keyFile == "":
		return fmt.Errorf("--%s and --%s go together", certFlag, keyFlag)
	}
	if _, err := tls.LoadX509KeyPair(certFile, keyFile); err != nil {
		return fmt.Errorf("--%s, --%s: %w", certFlag, keyFlag, err)
	}
	return nil
}

func authorities(flag, file string) error {
	if file == "" {
		return nil
	}
	if _, err := cert.CertsFromFile(file); err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	return nil
}

func kubeconfig(flag, file string) error {
	if file == "" {
		return nil
	}
	if _, err := clientcmd.BuildConfigFromFlags("", file); err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	return nil
}

// address must have no path: krop and kcp append their own.
func address(flag, value string) error {
	if value == "" {
		return nil
	}
	parsed, err := url.Parse(value)
	if err != nil || parsed.Scheme != "https" || parsed.Host == "" || parsed.User != nil ||
		strings.Trim(parsed.Path, "/") != "" || parsed.RawQuery != "" || parsed.Fragment != "" {
		return fmt.Errorf("--%s: %q is not an address like https://host:port", flag, value)
	}
	return nil
}
