package histories

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/histories/judge"
)

const provider, consumer logicalcluster.Name = "provider", "consumer"

var (
	instanceKey = key{place: inStore, resource: stores, name: "shop"}
	profileKey  = key{atProvider, configMaps, metav1.NamespaceDefault, "profile"}

	hostNamespaceKey = key{place: onHost, resource: namespaces, name: metav1.NamespaceDefault}
)

func exportOf(resource string) v1alpha1.ExportKey {
	return v1alpha1.ExportKey{Cluster: provider, Name: resource + ".example.org"}
}

// world is a krop with its planes, for one shape. It is put into a state, and then one event happens.
type world struct {
	ctx     context.Context
	shape   shape
	newLoop func(*gc.InstanceController) Loop

	// memory has the planes, the instances and the Orphans. published has the blueprints and their revisions.
	memory, published memory
	// began is what memory had before the writes in its log.
	began  objects
	offer  *offer
	offers map[string]*offer

	catalog    registry.Catalog
	compiler   *blueprint.Compiler
	builder    *instance.Builder
	blueprints client

	// outage is only set while an event happens during one.
	outage outage
	// isNamespaceEnding is only set while kcp empties the consumer's namespace.
	isNamespaceEnding bool
	// cache is only set while an event happens during a lag.
	cache laggingCache
	// These count the reads that the cache has answered with an outdated object.
	staleChildren, staleProfiles atomic.Int64

	// Each start replaces these.
	composer, previews struct{ *compose.Composer }
	ledger             *orphan.Ledger
	loop               Loop
	warnings           *warnings
}

// newWorld has the shape's blueprint, and no instance. The backend only keeps the schemas of revisions.
func newWorld(ctx context.Context, of shape, backend *etcd.Backend, newLoop func(*gc.InstanceController) Loop) *world {
	w := &world{ctx: ctx, shape: of, newLoop: newLoop, offers: map[string]*offer{}, compiler: newCompiler()}
	w.catalog.MarkListed()
	w.catalog.MarkSynced()
	spaces := instance.NewPlaneNamespaces(w)
	w.builder = &instance.Builder{
		Composer: &w.composer, Catalog: &w.catalog, Locks: &registry.Locks{}, Timeout: time.Hour, Namespaces: spaces, NamespaceUID: spaces.UID,
		Uses: w.parentOf,
		NewStore: func(of *kind.Kind, export v1alpha1.ExportKey) (*kind.Store, error) {
			allowed := append(engine.MarkKeys(), v1alpha1.OwnAnnotations()...)
			return openStore(of, kind.StoreOptions{Backend: backend, ExportCluster: export.Cluster, Allowed: allowed}, &w.memory)
		},
	}
	w.openBlueprints(backend)
	w.furnishPlanes()
	w.start(w.memory.objects, w.firstOffer(judge.Edition{}, epoch))
	return w
}

func (w *world) furnishPlanes() {
	w.memory.load(nil)
	for _, in := range []place{onHost, atProvider, atConsumer} {
		at := key{place: in, resource: namespaces, name: metav1.NamespaceDefault}
		w.memory.put(byOthers, at, w.newObject(at, "Namespace"))
	}
	staging := key{place: atConsumer, resource: namespaces, name: homes[judge.Staging].namespace}
	w.memory.put(byOthers, staging, w.newObject(staging, "Namespace"))
	w.memory.put(byOthers, profileKey, w.newObject(profileKey, "ConfigMap"))
	w.change(atProvider, configMaps, listing("true"))
}

// start assembles a krop as internal/server does, which remembers nothing but what is stored or cached. Orphans have no grace period.
func (w *world) start(all objects, offered *offer) {
	w.began, w.warnings = all, &warnings{}
	w.memory.load(all)
	w.serve(offered)
	w.loadLedger()
	composer, previews := compose.New(w, nil), compose.New(plane.ForPreview(w), nil)
	controller := gc.NewInstanceController(gc.InstanceConfig{
		Composer: composer, Safeguards: composer, Planes: w, Orphans: w.ledger, CheckNamespaces: true, Cache: w.cache.Cache,
		Stored: w.catalog.StoredChild, Height: w.catalog.Height, StorageSince: offered.storageSince, Installation: offered.installation(),
	})
	w.ledger.Subscribe(w.storeOrphan) // in place of the controller, whose sweeps look at all records here
	composer.Cache = w.cache.Cache
	composer.Nested, composer.Neighbours = &w.catalog, controller.Neighbours()
	composer.Functions, previews.Functions = function{&w.memory}, function{&w.memory}
	if w.shape.isOutside {
		names := reservations{&w.memory, w.memory.version}
		composer.Reservations, previews.Reservations = names, names
	}
	w.composer.Composer, w.previews.Composer = composer, previews
	w.builder.Orphans, w.builder.Reads, w.builder.Composed = w.ledger.Unlisted, controller.WillCompose, controller.Composed
	w.loop = w.newLoop(controller)
	for _, served := range offered.served {
		controller.Serve(served.Export, served.Programs, served.Records)
	}
	w.showInstances()
}

// withStorageOf returns the present planes with the instances and Orphans of a backup.
func (o objects) withStorageOf(backup objects) objects {
	mixed := objects{}
	for at, e := range o {
		if at.place.isStorage() {
			e = newEntry(at, nil, e.births)
		}
		mixed[at] = e
	}
	for at, e := range backup {
		if at.place.isStorage() {
			mixed[at] = newEntry(at, e.object, o[at].births)
		}
	}
	return mixed
}

// parentOf only answers while the namespace is emptied. At other times, only its parent deletes a nested instance.
func (w *world) parentOf(_ context.Context, _ v1alpha1.ExportKey, nested *unstructured.Unstructured) ([]protection.User, error) {
	parent := w.memory.objects[instanceKey].object
	if _, uid := protection.ParentOf(nested); !w.isNamespaceEnding || parent == nil || parent.GetUID() != uid {
		return nil, nil
	}
	return []protection.User{{Instance: parent, IsParent: true}}, nil
}
