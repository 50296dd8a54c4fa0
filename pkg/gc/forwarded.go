package gc

import (
	"cmp"
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/internal/concurrent/informer"
	"go.opendefense.cloud/krop/internal/controllers/blueprintloop"
	"go.opendefense.cloud/krop/internal/controllers/kindwatch"
	"go.opendefense.cloud/krop/internal/storage/storageid"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Releases have exported these names, and krop no longer uses them. They are defined types, since apidiff reports an alias as a changed type.

// CustomResourceDefinitions define kinds, on every plane.
//
// Deprecated: The controller of blueprints is internal to krop serve.
var CustomResourceDefinitions = kindwatch.CustomResourceDefinitions

// KindSources is how kinds are followed. *plane.Set is one.
//
// Deprecated: The controller of blueprints is internal to krop serve.
type KindSources kindwatch.Sources

// KindWatcher watches the objects that define kinds, in the workspaces of providers and on the host. Safe for concurrent use.
//
// Deprecated: The controller of blueprints is internal to krop serve.
type KindWatcher kindwatch.Watcher

// NewKindWatcher makes one that watches nothing yet. resources are, for each plane, the objects that its kinds come from.
//
// Deprecated: The controller of blueprints is internal to krop serve.
func NewKindWatcher(sources KindSources, resources map[v1alpha1.Target][]schema.GroupVersionResource) *KindWatcher {
	return (*KindWatcher)(kindwatch.New(sources, resources))
}

// Changed says how long ago one of the kinds has changed. recently is false once all API servers should serve the new schema.
func (k *KindWatcher) Changed(workspace logicalcluster.Name, kinds engine.UsedKinds) (ago time.Duration, recently bool) {
	return k.watcher().Changed(workspace, kinds)
}

func (k *KindWatcher) watcher() *kindwatch.Watcher { return (*kindwatch.Watcher)(k) }

// StorageSince is when the storage of instances was used for the first time. It is stored in etcd under key.
//
// Deprecated: krop serve reads this itself when it opens its storage.
func StorageSince(ctx context.Context, client *clientv3.Client, key string) (time.Time, error) {
	return storageid.Since(ctx, client, key)
}

// Installation identifies the storage of instances. It is stored in etcd under key.
//
// Deprecated: krop serve reads this itself when it opens its storage.
func Installation(ctx context.Context, client *clientv3.Client, key string) (string, error) {
	return storageid.Installation(ctx, client, key)
}

// StoredBlueprints watches the stored blueprints of all providers. registry.Records implements it.
//
// Deprecated: The controller of blueprints is internal to krop serve.
type StoredBlueprints interface {
	// Watch is like that of Instances.
	Watch(ctx context.Context, handle func(watch.EventType, *unstructured.Unstructured)) error
}

// BlueprintConfig is what a BlueprintController is made from. The functions are the methods of blueprint.Reconciler; Ensure is its
// Reconcile. Stored, KeyOf, Ensure and Loaded are required, and Uses with Kinds.
//
// Deprecated: The controller of blueprints is internal to krop serve.
type BlueprintConfig struct {
	Stored   StoredBlueprints
	KeyOf    func(*unstructured.Unstructured) v1alpha1.InstanceKey
	Expect   func(*unstructured.Unstructured)
	Ensure   func(ctx context.Context, key v1alpha1.InstanceKey) (exists bool, err error)
	Listed   func()
	Load     func(ctx context.Context, key v1alpha1.InstanceKey) error
	Loaded   func()
	Kinds    *KindWatcher
	Uses     func(key v1alpha1.InstanceKey, target v1alpha1.Target, group string) bool
	RollOut  func(context.Context, v1alpha1.InstanceKey) error
	StepEnds func(v1alpha1.InstanceKey) (after time.Duration, ok bool)
	Resync   time.Duration
}

// BlueprintController serves and publishes the stored blueprints.
//
// Deprecated: The controller of blueprints is internal to krop serve.
type BlueprintController struct {
	config BlueprintConfig
	queue  *blueprintloop.Queue
}

// NewBlueprintController makes the controller. Run starts it.
//
// Deprecated: The controller of blueprints is internal to krop serve.
func NewBlueprintController(config BlueprintConfig) *BlueprintController {
	return &BlueprintController{config: config, queue: blueprintloop.NewQueue(&registry.Catalog{})}
}

// Enqueue asks to reconcile a blueprint soon.
func (b *BlueprintController) Enqueue(key v1alpha1.InstanceKey) { b.queue.Enqueue(key) }

// RollOutAfter asks to move the rollout of a blueprint on after a pause.
func (b *BlueprintController) RollOutAfter(key v1alpha1.InstanceKey, pause time.Duration) {
	b.queue.RollOutAfter(key, pause)
}

// Run works until ctx ends, and returns when its workers have ended. It runs once.
func (b *BlueprintController) Run(ctx context.Context) error {
	kinds := cmp.Or(b.config.Kinds.watcher(), kindwatch.New(nil, nil))
	controller := blueprintloop.New(blueprintloop.Config{Queue: b.queue, Reconciler: blueprintFuncs{b.config}, Kinds: kinds, Resync: b.config.Resync})
	return controller.RunWith(ctx, func(handler informer.Handler[blueprintloop.Stored]) error {
		return b.config.Stored.Watch(ctx, func(event watch.EventType, object *unstructured.Unstructured) {
			switch event {
			case watch.Added, watch.Modified:
				handler.Put(blueprintloop.Stored{Key: b.config.KeyOf(object), Object: object})
			case watch.Deleted:
				handler.Gone(blueprintloop.Stored{Key: b.config.KeyOf(object), Object: object})
			case watch.Bookmark:
				handler.Synced()
			}
		})
	})
}

// blueprintFuncs is a BlueprintConfig as a blueprintloop.Reconciler.
type blueprintFuncs struct{ of BlueprintConfig }

func (f blueprintFuncs) Expect(stored *unstructured.Unstructured) {
	if f.of.Expect != nil {
		f.of.Expect(stored)
	}
}

func (f blueprintFuncs) Listed() {
	if f.of.Listed != nil {
		f.of.Listed()
	}
}

func (f blueprintFuncs) Load(ctx context.Context, key v1alpha1.InstanceKey) error {
	if f.of.Load != nil {
		return f.of.Load(ctx, key)
	}
	_, err := f.of.Ensure(ctx, key)
	return err
}

func (f blueprintFuncs) Loaded() { f.of.Loaded() }

func (f blueprintFuncs) Reconcile(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) {
	return f.of.Ensure(ctx, key)
}

func (f blueprintFuncs) RollOut(ctx context.Context, key v1alpha1.InstanceKey) error {
	if f.of.RollOut == nil {
		return nil
	}
	return f.of.RollOut(ctx, key)
}

func (f blueprintFuncs) FollowRollout(ctx context.Context, key v1alpha1.InstanceKey) error {
	return f.RollOut(ctx, key)
}

func (f blueprintFuncs) StepEnds(key v1alpha1.InstanceKey) (time.Duration, bool) {
	if f.of.StepEnds == nil {
		return 0, false
	}
	return f.of.StepEnds(key)
}

func (f blueprintFuncs) Uses(key v1alpha1.InstanceKey, target v1alpha1.Target, group string) bool {
	return f.of.Uses(key, target, group)
}

// forwardEvents is the handler for Instances that only have Watch.
func forwardEvents(to informer.Index) func(watch.EventType, *unstructured.Unstructured) {
	return func(event watch.EventType, instance *unstructured.Unstructured) {
		switch event {
		case watch.Added:
			to.Added(instance)
		case watch.Modified:
			to.Modified(instance)
		case watch.Deleted:
			to.Deleted(instance)
		case watch.Error:
			to.Interrupted()
		case watch.Bookmark:
			to.Listed()
		}
	}
}
