package server

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apiserver/pkg/server/healthz"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionimage"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/internal/kinds/hosts"
	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/internal/kinds/hosts/moves"
	"go.opendefense.cloud/krop/internal/kinds/released"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/compose/respite"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/controllers/defaultinstances"
	"go.opendefense.cloud/krop/pkg/controllers/owners"
	"go.opendefense.cloud/krop/pkg/controllers/usages"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/pkg/registry/policy"
	"go.opendefense.cloud/krop/pkg/sharedhost"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
	"go.opendefense.cloud/krop/pkg/storage/fence"
	"go.opendefense.cloud/krop/pkg/storage/leases"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
	"go.opendefense.cloud/krop/pkg/workload/jobs"
	"go.opendefense.cloud/krop/pkg/workload/podlog"
	"go.opendefense.cloud/krop/pkg/workload/session"
)

// krop is the parts of a server that exist before kcp answers. No field changes after assemble.
type krop struct {
	config    *apiserver.Config
	storage   *Storage
	memory    *footprint.Budget
	kcp       *connections
	catalog   *registry.Catalog
	index     *protection.Index
	locks     *registry.Locks
	leases    *leases.Leases // nil if there can be no other replica
	events    *events.Recorder
	orphans   *orphan.Ledger
	released  *released.Controller
	paths     *consumerpaths.Directory
	addresses *addresses.Gate
	names     *reservation.Keeper
	// followRecords tells names of the writes of all replicas, until its context ends.
	followRecords func(context.Context)
	policies      *policy.Enforcer
	sharedHost    *sharedhost.Gate
	runtime       *kinds.Runtime
	hosts         *hosts.Controller
	functions     *functions.Controller
	pipelines     *functionclient.Runner
	blueprints    *blueprintloop.Queue
	instances     *gc.InstanceController
	builder       *instance.Builder
	owners        *owners.Collector
	defaults      *defaultinstances.Controller
}

// assemble creates the parts of the server, each from earlier ones. What concerns a blueprint goes into their queue, whose controller
// comes last, in openBlueprints. assemble starts nothing. ctx ends with the server.
func assemble(ctx context.Context, config *apiserver.Config, storage *Storage, to *connections) (*krop, error) {
	options, bindings := config.Options, to.bindings
	allowed, err := dialer.Parse(options.AllowedAddresses)
	if err != nil {
		return nil, err
	}
	functionPolicy, err := functionspec.ParsePolicy(options.FunctionEgress, options.FunctionMaxRequests, options.FunctionMaxLimits)
	if err != nil {
		return nil, err
	}
	allowedPlaintext, err := dialer.Parse(options.AllowedPlaintextAddresses)
	if err != nil {
		return nil, err
	}
	now, err := storage.Client().KV.Get(ctx, storage.Prefix()+installationKey)
	if err != nil {
		return nil, fmt.Errorf("reading the revision of etcd: %w", err)
	}
	paths, err := consumerpaths.Load(ctx, bindings, storage.Values(consumerpaths.Folder))
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	to.children.Start(uint64(now.Header.Revision))
	fences, leases, recorder := fencesOf(storage), leasesOf(storage), events.New(to.planes, bindings)
	gate := to.publisher.KeepAddresses(storage.Values(addresses.Folder), leases)
	runtime := runtimeOf(options, to, leases, recorder)
	providerHosts := hosts.New(hosts.Config{
		Runtime: runtime, Connector: &hostaccess.Connector{Planes: to.planes, Allowed: allowed}, GivenUp: storage.Values(givenUpHostsFolder),
	})
	planes := to.planes.WithHosts(providerHosts)
	to.planes = planes
	functions := functions.New(functions.Config{
		Runtime: runtime, Planes: planes, Allowed: allowed, AllowedPlaintext: allowedPlaintext,
		Images: &functionimage.Runner{Planes: planes, Namespace: options.FunctionNamespace, Allowed: allowed, Policy: functionPolicy, Hosts: providerHosts},
	})
	pipelines := &functionclient.Runner{Functions: functions, Limits: options.Limits, Cache: functionclient.NewCache(options.Limits)}
	index := protection.NewIndex(storage.Backend)
	catalog, locks, orphans := &registry.Catalog{Index: index}, &registry.Locks{}, orphan.NewLedger()
	orphans.Paths = paths
	releasedData := released.New(released.Config{Runtime: runtime, Planes: planes, Paths: paths})
	blueprints := blueprintloop.NewQueue(catalog)
	users := protection.NewFinder(catalog.Instances(), bindings)
	namespaces := instance.NewPlaneNamespaces(planes)
	composer := compose.New(planes, bindings)
	composer.Events, composer.Nested, composer.Functions = recorder, catalog, pipelines
	records, followRecords := reservationsOf(storage)
	names := reservation.NewKeeper(records, planes, orphans)
	composer.Reservations = names
	composer.Paths = paths
	composer.Cache, composer.SharedHost = to.children, sharedhost.NewGate(planes)
	collector := owners.New(owners.Config{Catalog: catalog, Planes: planes, Bindings: bindings, Events: recorder, IsOurs: leases.Owns})
	marker := usages.New(catalog, planes, bindings)
	defaults := defaultinstances.New(defaultinstances.Config{
		Instances: defaultinstances.Served{Catalog: catalog, Workspaces: planes}, Bindings: bindings, Events: recorder,
		Workspaces: respite.Workspaces{Planes: planes, Claims: bindings}, IsOurs: leases.Owns, Changed: blueprints.ExportChanged,
	})
	leases.Subscribe(defaults.Gained)
	instancesChanged := func(export v1alpha1.ExportKey, pause time.Duration) {
		blueprints.InstancesChanged(export, pause)
		defaults.Survey(export)
	}

	since, err := enforcingSince(ctx, storage.Values(admissionFolder))
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	policies := policy.New(ctx, policy.Config{
		Planes: planes, Namespaces: namespaces, Allowed: allowed, Limits: options.Limits,
		Since: since, NamesUsers: to.publisher.NamesUsers, Changed: blueprints.ExportChanged,
	})

	instances := gc.NewInstanceController(gc.InstanceConfig{
		Composer: composer, Planes: planes, Sources: planes, Cache: to.children, Bindings: bindings, Leases: leases, Owners: collector,
		StorageSince: storage.Since, Installation: storage.Installation, Resync: options.Resync,
		UsageChanged: blueprints.ExportChanged, InstancesChanged: instancesChanged, Uses: users.Awaited, Index: index,
		IsPaused: catalog.IsPaused, Height: catalog.Height, IsLoading: catalog.Loading, HasLoaded: catalog.Synced, IsNamespaceEnding: namespaces.IsEnding,
		Unbindings: storage.Values(unbindingsFolder), Kcp: to.publisher, CheckNamespaces: true, Stored: catalog.StoredChild,
		Orphans: orphans, OrphanGracePeriod: options.OrphanGracePeriod, ProviderGracePeriod: options.ProviderGracePeriod,
		Tracing: config.Generic.TracerProvider, Safeguards: composer, Usages: marker, Released: releasedData,
	})
	composer.Neighbours = instances.Neighbours()
	composer.Fleet = fleet{providerHosts, catalog, instances}
	providerHosts.Mover = &moves.Mover{Catalog: catalog, Planes: planes, Composer: composer}
	notePath := func(event kcp.Event) { paths.Note(event.Cluster) }
	bindings.Subscribe(kcp.ToAll(notePath, instances.Handle, blueprints.Handle, marker.Handle, defaults.Handle))
	providerHosts.Subscribe(instances.HostChanged)
	providerHosts.Subscribe(blueprints.HostChanged)

	memory := footprint.New(footprint.Config{
		Backend: storage.Backend, Encryption: storage.encryption.Transformers(),
		PerWorkspace: options.MaxMemoryPerWorkspace, OfWorkspace: options.MaxMemoryOfWorkspace, Programs: programsIn(catalog),
	})
	builder := &instance.Builder{
		NewStore: instanceStores(storage, memory, bindings), Composer: composer, Cache: to.children, Catalog: catalog, Locks: locks, Fences: fences,
		Timeout: options.ComposeTimeout, Limits: options.Limits, Namespaces: namespaces, NamespaceUID: namespaces.UID,
		Quotas:  instance.NewPlaneQuotas(planes, bindings),
		Exposed: exposedBy(catalog, planes, recorder), Bindings: bindings,
		Uses: users.Users, Orphans: orphans.Unlisted, Owners: collector, Reads: instances.WillCompose, Composed: instances.Composed,
	}
	return &krop{
		config: config, storage: storage, kcp: to, catalog: catalog, index: index, locks: locks, leases: leases, events: recorder,
		orphans: orphans, names: names, policies: policies, sharedHost: composer.SharedHost, hosts: providerHosts, blueprints: blueprints, instances: instances, builder: builder,
		runtime: runtime, functions: functions, pipelines: pipelines, owners: collector, memory: memory, defaults: defaults, followRecords: followRecords,
		addresses: gate, released: releasedData, paths: paths,
	}, nil
}

// exposedBy serves logs, sessions and runs.
func exposedBy(catalog *registry.Catalog, planes *plane.Set, recorder *events.Recorder) *instance.Exposed {
	stored := registry.Exposing{Catalog: catalog}
	finder := exposed.Finder{Store: stored, Planes: planes}
	return &instance.Exposed{
		Logs: podlog.NewReader(finder, planes), Sessions: session.NewOpener(finder, planes, recorder),
		Jobs: &jobs.Starter{Finder: finder, Statuses: stored, Events: recorder},
	}
}

func runtimeOf(options *apiserver.Options, to *connections, replicas *leases.Leases, recorder *events.Recorder) *kinds.Runtime {
	return &kinds.Runtime{
		Providers: to.publisher, GracePeriod: options.ProviderGracePeriod, Leases: replicas, Events: recorder, Limits: options.Limits,
	}
}

// dependencies is what the HTTP server asks of the other parts.
func (k *krop) dependencies() apiserver.Dependencies {
	return apiserver.Dependencies{
		Catalog:          k.catalog,
		Bindings:         k.kcp.bindings,
		Addresses:        k.addresses,
		Kcp:              k.kcp.publisher,
		Reviewer:         apiserver.NewReviewer(k.reviewConfig),
		ProviderReviewer: apiserver.NewReviewer(k.providerConfig),
		Policies:         k.policies,
		Deletions:        k.owners,
		Tickets:          tickets.New(k.storage.Client().Client, k.storage.Prefix(), clock.RealClock{}),
		Seats:            k.kcp.seats,
		Storage:          k.storage.Members().WhileReachable,
		Asked:            k.kcp.bindings.Observe,
		Live: []healthz.HealthChecker{
			apiserver.Ticking("loop", gc.StalledAfter, k.instances.Tick),
			apiserver.Ticking("kinds", gc.StalledAfter, k.runtime.Tick),
		},
		Ready: []healthz.HealthChecker{
			apiserver.Probe("storage", k.storage.Check),
			apiserver.Probe("kcp", k.kcp.publisher.ProveRouting),
		},
	}
}

// instanceStores opens the stores of the kinds that blueprints define.
func instanceStores(storage *Storage, memory *footprint.Budget, bindings *kcp.Bindings) func(*kind.Kind, v1alpha1.ExportKey) (*kind.Store, error) {
	return func(of *kind.Kind, export v1alpha1.ExportKey) (*kind.Store, error) {
		return newStore(of, memory, kind.StoreOptions{
			Backend: storage.Backend, ExportCluster: export.Cluster,
			Allowed: slices.Concat(engine.MarkKeys(), v1alpha1.OwnAnnotations(), []string{v1alpha1.AnnotationDefaultInstance}), ClaimLabels: bindings.WithClaimLabels,
		})
	}
}

// programsIn is for footprint.Config.
func programsIn(catalog *registry.Catalog) func(logicalcluster.Name) footprint.Programs {
	return func(provider logicalcluster.Name) (all footprint.Programs) {
		for export := range catalog.ExportsIn(provider) {
			if served := catalog.Storage(export); served != nil && served.Programs != nil {
				current := served.Programs.Current()
				all.Current = append(all.Current, current)
				all.Earlier = append(all.Earlier, slices.DeleteFunc(served.Programs.Loaded(), func(p *engine.Program) bool { return p == current })...)
			}
		}
		return all
	}
}

// newStore opens a store whose writes are under the memory budget.
func newStore(of *kind.Kind, memory *footprint.Budget, options kind.StoreOptions) (*kind.Store, error) {
	store, err := kind.NewStore(of, options)
	if err == nil {
		memory.Cover(store.Main)
	}
	return store, err
}

func (k *krop) reviewConfig(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) (*rest.Config, error) {
	return k.kcp.planes.Config(ctx, v1alpha1.TargetConsumer, export, cluster)
}

// leasesOf returns the leases that divide the consumers among replicas. It returns nil with an embedded etcd: then there is no
// other replica, and a restarted krop must not wait until the lease of its predecessor expires.
func leasesOf(storage *Storage) *leases.Leases {
	if storage.embedded != nil {
		return nil
	}
	host, _ := os.Hostname() // the suffix tells replicas of one host apart
	return leases.New(storage.Client().Client, storage.Prefix()+"/leases", host+"-"+rand.String(replicaSuffixLength))
}

// fencesOf returns nil with an embedded etcd, where the locks of the only replica are enough.
func fencesOf(storage *Storage) *fence.Fences {
	if storage.embedded != nil {
		return nil
	}
	return fence.Install(storage.Client(), storage.Prefix())
}

// replicaSuffixLength makes two processes of one host name differ: one in 27^5 pairs would not.
const replicaSuffixLength = 5

// givenUpHostsFolder is where etcd has the Hosts that were deleted by force.
const givenUpHostsFolder = "given-up-hosts"

// unbindingsFolder is where etcd has the deletions of bindings that krop has seen.
const unbindingsFolder = "unbindings"
