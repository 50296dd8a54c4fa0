package apiserver

import (
	"github.com/spf13/pflag"
	cliflag "k8s.io/component-base/cli/flag"
	logsapi "k8s.io/component-base/logs/api/v1"
)

// AddFlags adds the flags in groups, in the order of what one needs to decide first.
func (o *Options) AddFlags(sets *cliflag.NamedFlagSets) {
	o.addServing(sets.FlagSet("serving"))
	o.addTrust(sets.FlagSet("trust"))
	o.addClients(sets.FlagSet("kcp and host"))
	o.addStorage(sets.FlagSet("storage"))
	o.addBackups(sets.FlagSet("scheduled backups"))
	o.addComposition(sets.FlagSet("composition and limits"))
	o.Audit.AddFlags(sets.FlagSet("audit"))
	addIgnored(sets.FlagSet("kcp-operator"))
	o.addMonitoring(sets.FlagSet("monitoring"))
	logsapi.AddFlags(o.Logs, sets.FlagSet("logs"))
}

func (o *Options) addMonitoring(flags *pflag.FlagSet) {
	flags.StringSliceVar(&o.MonitoringNames, "monitoring-names", o.MonitoringNames,
		"Names of users that may read /metrics, /debug/pprof and single probes, such as /readyz/kcp. Shards may.")
	flags.BoolVar(&o.Profiling, "profiling", o.Profiling, "Serve profiles at /debug/pprof/.")
	flags.BoolVar(&o.ContentionProfiling, "contention-profiling", o.ContentionProfiling,
		"With --profiling, also measure where goroutines wait for locks.")
	o.Tracing.AddFlags(flags)
	flags.Lookup("tracing-config-file").Usage = "File with a TracingConfiguration, as kube-apiserver takes it. Without it, there are no traces."
}

func (o *Options) addServing(flags *pflag.FlagSet) {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.SecureServing.AddFlags(all)
	all.Lookup("secure-port").Usage = "Port to serve HTTPS on."
	all.Lookup("tls-cert-file").Usage = "Required. Certificate to serve with, followed by its intermediates if there are any. Reloaded when it changes."
	all.Lookup("tls-private-key-file").Usage = "Required. Private key of --tls-cert-file."
	all.VisitAll(func(flag *pflag.Flag) {
		if flag.Name != "cert-dir" { // krop generates no certificates
			flags.AddFlag(flag)
		}
	})
	flags.StringVar(&o.ExternalURL, "external-url", o.ExternalURL,
		"https://host:port at which shards reach krop. Shards of kcp v0.32 use it only if it begins with their --shard-virtual-workspace-url. By default, the address that krop bootstrap was given.")
	flags.StringVar(&o.WatchRedirect, "watch-redirect", o.WatchRedirect,
		"Redirect watches to krop after kcp has authorized them, so that they do not count against a shard's requests. Either same-origin, if the users' front-proxy maps /services/krop/ to krop, or the https://host:port at which all users reach krop. Clients send their credentials for kcp there. It has no effect after kcp v0.32, whose shards pass no redirects on. Off by default.")
}

// addIgnored adds flags of kcp's own server of virtual workspaces. kcp-operator passes them to every such server, and a server
// that doesn't know a flag exits.
func addIgnored(flags *pflag.FlagSet) {
	_ = flags.String("shard-external-url", "", "Ignored: krop needs no address of users. kcp-operator passes it.")
	_ = flags.String("cache-kubeconfig", "", "Ignored: krop reaches kcp's cache server through kcp. kcp-operator passes it.")
}

func (o *Options) addTrust(flags *pflag.FlagSet) {
	flags.StringSliceVar(&o.ShardNames, "shard-names", o.ShardNames,
		"Common names of the client certificates that shards of kcp present. They, and nobody else, may do what kcp forwards. The name system:kcp:virtual-resource-forwarder, which newer shards present, always counts too. Required.")
	flags.StringSliceVar(&o.ShardRouterNames, "shard-router-names", o.ShardRouterNames,
		"Common names of proxies, verified by --requestheader-client-ca-file, that may name a shard in the request headers. They need not be in --requestheader-allowed-names. Never list a proxy that users reach.")
	flags.StringVar(&o.ClientCAFile, "client-ca-file", o.ClientCAFile,
		"Required. Authorities that client certificates of shards and users are verified with. All authorities below them count too, so do not name a root that kcp itself does not trust. Reloaded when it changes.")
	flags.StringSliceVar(&o.AllowedAddresses, "allowed-addresses", o.AllowedAddresses,
		"Addresses that providers may make krop call, as those of admission webhooks, Hosts, Functions and the registries of Packages: [WORKSPACE=]HOST[:PORT], where HOST is a name, *.suffix, * for all public addresses, an IP address or a network. None by default.")
	flags.StringSliceVar(&o.AllowedPlaintextAddresses, "allowed-plaintext-addresses", o.AllowedPlaintextAddresses,
		"Addresses of Functions that krop may call without TLS, in the form of --allowed-addresses. Calls carry instances and credentials. None by default.")
	flags.StringVar(&o.RegistryProxy, "registry-proxy", o.RegistryProxy,
		"HTTP proxy through which krop calls the registries of Packages, as http://HOST:PORT or https://HOST:PORT. They still have to be in --allowed-addresses.")
	flags.StringVar(&o.RegistryProxyLoginFile, "registry-proxy-login-file", o.RegistryProxyLoginFile,
		"File with USER:PASSWORD for --registry-proxy. It is read for each connection.")
	flags.StringSliceVar(&o.RegistryNoProxy, "registry-no-proxy", o.RegistryNoProxy,
		"Addresses that krop calls without --registry-proxy, in the form of --allowed-addresses.")
	flags.BoolVar(&o.AllowNamelessProxy, "requestheader-allow-nameless", o.AllowNamelessProxy,
		"Accept a proxy whose certificate has no common name, such as the front-proxy of kcp's chart. An authority in --requestheader-client-ca-file must have signed it directly, and --client-ca-file must not verify it. Its users are never shards.")
	o.RequestHeader.AddFlags(flags)
	flags.Lookup("requestheader-client-ca-file").Usage =
		"Authorities that certificates of proxies are verified with. Only then are the users believed that they name in request headers."
	flags.Lookup("requestheader-allowed-names").Usage =
		"Common names of proxies that name users in request headers. Their users are never shards, whatever their names, unless the proxy is in --shard-router-names."
}

func (o *Options) addClients(flags *pflag.FlagSet) {
	flags.StringVar(&o.Kubeconfig, "kubeconfig", o.Kubeconfig,
		"Required. Kubeconfig of krop's own user in kcp. A /clusters/... at the end of its server is ignored.")
	flags.StringVar(&o.Workspace, "workspace", o.Workspace,
		"Path of krop's own workspace, as krop bootstrap was given it. By default, root:krop.")
	flags.StringVar(&o.HostKubeconfig, "host-kubeconfig", o.HostKubeconfig,
		"Kubeconfig of krop's own user in the host cluster, any Kubernetes, where resources with target host are. Without a host, blueprints that have such resources are rejected.")
	flags.BoolVar(&o.HostInCluster, "host-in-cluster", o.HostInCluster,
		"The cluster that krop runs in is the host, and its pod's service account is krop's user there. Excludes --host-kubeconfig.")
	flags.StringVar(&o.HostIdentity, "host-identity", o.HostIdentity,
		"Accept another cluster as the host: the UID of its namespace kube-system. Without it, any cluster but the first one counts as unreachable.")
	flags.StringSliceVar(&o.HostNamespaces, "host-namespaces", o.HostNamespaces,
		"Confine krop to these namespaces of the host, so that it needs no rights in others. By default, it uses all.")
	flags.StringVar(&o.FunctionNamespace, "function-namespace", o.FunctionNamespace,
		"Existing namespace of the host in which krop runs the images of all providers' Functions. krop has to reach its Services. If you change it, delete the old one. By default, no image runs there.")
	flags.StringSliceVar(&o.FunctionEgress, "function-egress", o.FunctionEgress,
		"What Functions with spec.runtime.egress may connect to from --function-namespace, in the form of --allowed-addresses but without host names. None by default.")
	flags.StringToStringVar(&o.FunctionMaxRequests, "function-max-requests", o.FunctionMaxRequests,
		"The highest requests of a Function in --function-namespace. By default, cpu=50m,memory=64Mi.")
	flags.StringToStringVar(&o.FunctionMaxLimits, "function-max-limits", o.FunctionMaxLimits,
		"The highest limits of a Function in --function-namespace. By default, cpu=2,memory=1Gi.")
	flags.StringVar(&o.VirtualWorkspaces.URL, "virtual-workspaces-url", o.VirtualWorkspaces.URL,
		"https://host:port at which kcp itself serves virtual workspaces. Set it if the shard's --shard-virtual-workspace-url points at krop.")
	flags.StringVar(&o.VirtualWorkspaces.ProxyCertFile, "proxy-client-cert-file", o.VirtualWorkspaces.ProxyCertFile,
		"Client certificate that kcp accepts for naming callers in request headers. With it, requests for other virtual workspaces are forwarded to --virtual-workspaces-url.")
	flags.StringVar(&o.VirtualWorkspaces.ProxyKeyFile, "proxy-client-key-file", o.VirtualWorkspaces.ProxyKeyFile,
		"Private key of --proxy-client-cert-file.")
}

func (o *Options) addStorage(flags *pflag.FlagSet) {
	flags.StringVar(&o.Etcd.DataDir, "data-dir", o.Etcd.DataDir,
		"Directory of the embedded etcd, which is used unless --etcd-servers is given.")
	flags.StringSliceVar(&o.Etcd.Servers, "etcd-servers", o.Etcd.Servers,
		"URLs of an etcd cluster. Needed for more than one replica.")
	flags.StringVar(&o.Etcd.CAFile, "etcd-cafile", o.Etcd.CAFile, "Authorities that the etcd servers are verified with.")
	flags.StringVar(&o.Etcd.CertFile, "etcd-certfile", o.Etcd.CertFile, "Client certificate for etcd.")
	flags.StringVar(&o.Etcd.KeyFile, "etcd-keyfile", o.Etcd.KeyFile, "Private key of --etcd-certfile.")
	flags.StringVar(&o.Etcd.Prefix, "etcd-prefix", o.Etcd.Prefix,
		"Prefix of krop's keys in etcd; /krop by default. Installations that share an etcd need different ones.")
	flags.StringVar(&o.Etcd.EncryptionConfig, "encryption-provider-config", o.Etcd.EncryptionConfig,
		"File with an EncryptionConfiguration, as kube-apiserver takes it. Without it, objects are stored unencrypted.")
}

func (o *Options) addComposition(flags *pflag.FlagSet) {
	flags.DurationVar(&o.Resync, "resync", o.Resync,
		"How often every instance is looked at, although no event asks for it. Only the repair of namespaceObjects and of lost events waits for it. If an API has many instances, cached children are only read again every sixth time.")
	flags.IntVar(&o.ChildCacheBytes, "child-cache-bytes", o.ChildCacheBytes,
		"Most bytes of children that a replica keeps in memory. Others are read from their API servers. 0 turns the cache off.")
	flags.Var((*bytesFlag)(&o.MaxMemoryPerWorkspace), "max-memory-per-workspace",
		"Most memory for all objects that one workspace stores in krop, such as 512Mi. Growth beyond it gets HTTP 403. By default 15% of the container's or the machine's memory, or a sixth of GOMEMLIMIT.")
	flags.Var((*bytesByIDFlag)(&o.MaxMemoryOfWorkspace), "max-memory-of-workspace",
		"Gives single workspaces a larger or smaller budget than --max-memory-per-workspace, as ID=SIZE. The id is that of the logical cluster. May be repeated.")
	flags.DurationVar(&o.OrphanGracePeriod, "orphan-grace-period", o.OrphanGracePeriod,
		"How long instances and children are kept after krop has first seen that their binding, namespace or instance is absent. Data and protected instances are kept until somebody deletes them.")
	flags.DurationVar(&o.ProviderGracePeriod, "provider-grace-period", o.ProviderGracePeriod,
		"The same period for a provider's blueprints and instances, if krop has lost access to the provider's workspace, and the workspace its binding to krop's API.")
	flags.DurationVar(&o.ComposeTimeout, "compose-timeout", o.ComposeTimeout,
		"How long one write may take: waiting for its turn, checking, storing and composing. Children that aren't written by then are written in the background.")
	o.Limits.AddFlags(flags)
}
