package apiserver

import (
	"net"
	"time"

	"k8s.io/apiserver/pkg/server/options"
	logsapi "k8s.io/component-base/logs/api/v1"
	_ "k8s.io/component-base/logs/json/register" // --logging-format=json

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

const (
	defaultPort    = 7443
	defaultDataDir = "/var/lib/krop"
	defaultResync  = 10 * time.Minute
	// defaultGracePeriod is long enough to notice and repair a mistake.
	defaultGracePeriod = 24 * time.Hour
	// defaultComposeTimeout leaves room, within handlerLimit, for what a write does before and after composing.
	defaultComposeTimeout = 25 * time.Second
	// handlerLimit is when k8s.io/apiserver's handlers give up on a write.
	handlerLimit = 34 * time.Second
	// maxComposeTimeout keeps composing from being cut off by handlerLimit, with the status unsaved.
	maxComposeTimeout = handlerLimit - 5*time.Second
)

// Etcd says where data is kept.
type Etcd struct {
	// DataDir is for the embedded server, which runs if there are no Servers.
	DataDir string
	// Servers of an etcd cluster, with what it takes to reach them.
	Servers                   []string
	CAFile, CertFile, KeyFile string
	// Prefix of all keys. Empty means /krop.
	Prefix string
	// EncryptionConfig is a file with an EncryptionConfiguration. Without it, nothing is encrypted.
	EncryptionConfig string
}

// VirtualWorkspaces says where kcp serves its virtual workspaces, and how requests are forwarded there.
type VirtualWorkspaces struct {
	// URL keeps its scheme and host only.
	URL string
	// ProxyCertFile and ProxyKeyFile are the certificate that kcp lets name callers. Without them nothing is forwarded.
	ProxyCertFile, ProxyKeyFile string
}

// Options are what the flags of `krop serve` set.
type Options struct {
	SecureServing *options.SecureServingOptions
	Audit         *options.AuditOptions
	Tracing       *options.TracingOptions
	Logs          *logsapi.LoggingConfiguration
	// Profiling serves /debug/pprof; ContentionProfiling also where goroutines wait for locks.
	Profiling, ContentionProfiling bool
	ClientCAFile                   string
	RequestHeader                  options.RequestHeaderAuthenticationOptions

	// AllowNamelessProxy lets a proxy whose certificate has no common name speak for users.
	AllowNamelessProxy bool
	// ShardNames are the common names of shards' client certificates. Without any, shards are recognized by their group.
	ShardNames []string
	// ShardRouterNames are those of proxies that may speak for shards.
	ShardRouterNames []string
	// MonitoringNames are those of whoever may read metrics, profiles and single probes.
	MonitoringNames []string
	// AllowedAddresses are those that tenants may make krop call.
	AllowedAddresses []string
	// AllowedPlaintextAddresses are those of functions that krop may call without TLS.
	AllowedPlaintextAddresses []string
	// RegistryProxy is the URL of an HTTP proxy for registries, and RegistryProxyLoginFile has its USER:PASSWORD.
	RegistryProxy, RegistryProxyLoginFile string
	// RegistryNoProxy are the addresses that are called without it.
	RegistryNoProxy []string

	Kubeconfig string
	// HostKubeconfig is that of the host cluster; HostInCluster says that krop runs in it. At most one is set.
	HostKubeconfig string
	HostInCluster  bool
	// HostIdentity accepts the cluster with this identity as the host, in place of the pinned one.
	HostIdentity string
	// HostNamespaces confines krop to these namespaces of the host.
	HostNamespaces []string
	// FunctionNamespace is the namespace of the host in which the images of Functions run. If it is empty, none runs there.
	FunctionNamespace string
	// FunctionEgress are the networks that Functions there may connect to, if they ask for egress.
	FunctionEgress []string
	// FunctionMaxRequests and FunctionMaxLimits bound the cpu and memory of each of their pods.
	FunctionMaxRequests, FunctionMaxLimits map[string]string
	// Workspace is the path of krop's own workspace. Empty means root:krop.
	Workspace string
	// WatchRedirect is how users reach krop: "same-origin", or an address. If it is empty, no watch is redirected.
	WatchRedirect string
	// ExternalURL is the address that shards reach krop at. Empty means the one that krop bootstrap was given.
	ExternalURL       string
	VirtualWorkspaces VirtualWorkspaces
	Etcd              Etcd

	Resync time.Duration
	// ChildCacheBytes bounds the cache of children; 0 turns it off.
	ChildCacheBytes int
	// MaxMemoryPerWorkspace bounds what the stored objects of a workspace take, in bytes; 0 for a share of the memory limit.
	MaxMemoryPerWorkspace int64
	// MaxMemoryOfWorkspace replaces that for some workspaces, by their ids.
	MaxMemoryOfWorkspace map[string]int64
	// ProviderGracePeriod is how long the instances of a provider are kept whose workspace krop has lost.
	ProviderGracePeriod time.Duration
	// OrphanGracePeriod is how long other orphans without data are kept.
	OrphanGracePeriod time.Duration
	ComposeTimeout    time.Duration
	// Limits are the bounds that differ from their defaults.
	Limits budget.Limits

	// BackupDir gets a backup in each BackupInterval, of which the newest BackupKeep stay. If it is empty, the server takes none.
	BackupDir      string
	BackupInterval time.Duration
	BackupKeep     int
}

// NewOptions returns the defaults.
func NewOptions() *Options {
	serving := options.NewSecureServingOptions()
	serving.BindAddress = net.IPv4zero
	serving.BindPort = defaultPort
	serving.Required = true
	serving.ServerCert.CertDirectory = ""
	return &Options{
		SecureServing: serving,
		Audit:         options.NewAuditOptions(),
		Tracing:       options.NewTracingOptions(),
		Logs:          logsapi.NewLoggingConfiguration(),
		Profiling:     true,
		RequestHeader: options.RequestHeaderAuthenticationOptions{
			UsernameHeaders:     []string{"X-Remote-User"},
			GroupHeaders:        []string{"X-Remote-Group"},
			ExtraHeaderPrefixes: []string{"X-Remote-Extra-"},
		},
		Etcd:                Etcd{DataDir: defaultDataDir},
		Resync:              defaultResync,
		ChildCacheBytes:     childcache.DefaultBytes,
		ProviderGracePeriod: defaultGracePeriod,
		OrphanGracePeriod:   defaultGracePeriod,
		ComposeTimeout:      defaultComposeTimeout,
		Limits:              budget.Limits{},
		BackupInterval:      defaultBackupInterval,
		BackupKeep:          defaultBackupKeep,
	}
}
