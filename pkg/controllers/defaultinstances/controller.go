// Package defaultinstances creates the instance of spec.defaultInstance in each workspace that binds an API. It does so as a client of
// the export's virtual workspace, so that admission, claims and limits apply as to any order. It never updates or deletes one.
package defaultinstances

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/respite"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/kcp"
)

const (
	// workers is how many instances are created at a time. So many bindings take no more from people's requests than two clients would.
	workers = 2
	// workTimeout is longer than a write of an instance may take.
	workTimeout = time.Minute
	// A rejection is tried again after retryFirst, and twice as long each time up to retryMost. A change of the binding ends the pause.
	retryFirst = time.Second
	retryMost  = 2 * time.Minute
	// quietReads is how often the read of a workspace may fail before users hear of it. kcp applies a new binding's claims a moment later.
	quietReads = 3
	// surveyPause gathers the changes of many instances.
	surveyPause = time.Second
)

// Instances are those of all APIs. Implementations are safe for concurrent use.
type Instances interface {
	// Wanted returns the default instance of an export; nil if it has none, or is not served.
	Wanted(export v1alpha1.ExportKey) *unstructured.Unstructured
	// Exists asks only a cache, and no plane.
	Exists(ctx context.Context, key v1alpha1.InstanceKey) (bool, error)
	Create(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) error
}

// Bindings are those that krop has seen. kcp.Bindings implements it.
type Bindings interface {
	Clusters(export v1alpha1.ExportKey) []logicalcluster.Name
	SeenBound(export v1alpha1.ExportKey, cluster logicalcluster.Name) bool
	Owners(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) ([]metav1.OwnerReference, error)
	PathOf(cluster logicalcluster.Name) (path logicalcluster.Path, known bool)
}

// Workspaces are those of consumers. respite.Workspaces implements it.
type Workspaces interface {
	// IsDeleting is false if krop may not ask.
	IsDeleting(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) (bool, error)
}

// Config is what a Controller is made from. Only Events may be nil.
type Config struct {
	Instances  Instances
	Bindings   Bindings
	Workspaces Workspaces
	Events     *events.Recorder
	// IsOurs says whether this replica works for a provider. One replica has all of its bindings, and so knows all rejections.
	IsOurs func(provider logicalcluster.Name) bool
	// Changed asks for a call of Follow, since the condition would be another.
	Changed func(v1alpha1.ExportKey)
}

// Controller is safe for concurrent use.
type Controller struct {
	config Config
	// queue has consumers of exports. A key without a cluster stands for a look at all consumers.
	queue *fairqueue.Workqueue[v1alpha1.InstanceKey]

	mutex   sync.Mutex
	exports map[v1alpha1.ExportKey]*progress
}

// progress is that of one export's instance of one name.
type progress struct {
	name     string
	revision int64
	surveyed bool
	// lacking are the workspaces without the instance. The value is the last rejection; empty until there is one.
	lacking map[logicalcluster.Name]string
}

// New makes a controller. It creates nothing before Run.
func New(config Config) *Controller {
	return &Controller{config: config, exports: map[v1alpha1.ExportKey]*progress{}, queue: fairqueue.NewWorkqueue(fairqueue.Config[v1alpha1.InstanceKey]{
		TenantOf: func(key v1alpha1.InstanceKey) string { return key.Export.Cluster.String() }, RetryFirst: retryFirst, RetryMost: retryMost,
	})}
}

// Run works until ctx ends. It can be called once.
func (c *Controller) Run(ctx context.Context) {
	var running sync.WaitGroup
	for range workers {
		running.Go(func() { c.queue.Work(ctx, workTimeout, c.process) })
	}
	<-ctx.Done()
	c.queue.ShutDown()
	running.Wait()
}

// Follow is called for each stored version of a blueprint. It returns the blueprint's condition, which has no type if there is to be none.
// isKnown is false if the stored condition has to stay.
func (c *Controller) Follow(blueprint *v1alpha1.ResourceGraphDefinition) (_ metav1.Condition, isKnown bool) {
	export := v1alpha1.ExportKey{Cluster: logicalcluster.From(blueprint), Name: blueprint.Status.ExportedAPI}
	wanted := c.config.Instances.Wanted(export)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if wanted == nil || blueprint.DeletionTimestamp != nil || engine.WhyPaused(blueprint) != "" {
		delete(c.exports, export)
		return metav1.Condition{}, blueprint.Spec.DefaultInstance == nil || blueprint.DeletionTimestamp != nil
	}
	of := c.exports[export]
	if of == nil || of.name != wanted.GetName() {
		of = &progress{name: wanted.GetName(), lacking: map[logicalcluster.Name]string{}}
		c.exports[export] = of
	}
	if of.revision != blueprint.Status.Revision { // it may correct what was rejected
		of.revision = blueprint.Status.Revision
		c.retry(export, slices.Collect(maps.Keys(of.lacking))...)
	}
	c.queue.Add(v1alpha1.InstanceKey{Export: export})
	return c.condition(of), of.surveyed && c.config.IsOurs(export.Cluster)
}

func (c *Controller) retry(export v1alpha1.ExportKey, clusters ...logicalcluster.Name) {
	for _, cluster := range clusters {
		key := v1alpha1.InstanceKey{Export: export, Cluster: cluster}
		c.queue.Forget(key)
		c.queue.Add(key)
	}
}

// condition is called with the mutex.
func (c *Controller) condition(of *progress) metav1.Condition {
	condition := metav1.Condition{Type: v1alpha1.ConditionDefaultInstancesCreated}
	rejected := slices.DeleteFunc(slices.Sorted(maps.Keys(of.lacking)), func(cluster logicalcluster.Name) bool { return of.lacking[cluster] == "" })
	switch {
	case len(rejected) > 0:
		workspace := rejected[0].String()
		if path, _ := c.config.Bindings.PathOf(rejected[0]); !path.Empty() {
			workspace = path.String()
		}
		condition.Status, condition.Reason = metav1.ConditionFalse, v1alpha1.ReasonDefaultInstanceRejected
		condition.Message = fmt.Sprintf("the instance %q is rejected in %s, and krop keeps trying; for example in %s: %s",
			of.name, v1alpha1.Count(len(rejected), "workspace"), workspace, of.lacking[rejected[0]])
	case len(of.lacking) > 0:
		condition.Status, condition.Reason = metav1.ConditionUnknown, v1alpha1.ReasonPending
		condition.Message = fmt.Sprintf("krop is creating the instance %q", of.name)
	default:
		condition.Status, condition.Reason = metav1.ConditionTrue, v1alpha1.ReasonComplete
		condition.Message = fmt.Sprintf("each workspace that binds the API has the instance %q", of.name)
	}
	return condition
}

// Handle is called with the events of bindings. Any binding of a workspace may be what its instances lack, as for a nested one.
func (c *Controller) Handle(happened kcp.Event) {
	c.Survey(happened.Export)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for export, of := range c.exports {
		_, isLacking := of.lacking[happened.Cluster]
		if isLacking || (export == happened.Export && happened.Type == kcp.BindingAdded) {
			c.retry(export, happened.Cluster)
		}
	}
}

// Survey asks for a look at all bindings of an export, since one of its instances may have gone.
func (c *Controller) Survey(export v1alpha1.ExportKey) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.exports[export] != nil {
		c.queue.AddAfter(v1alpha1.InstanceKey{Export: export}, surveyPause)
	}
}

// Gained is called when providers have come to this replica.
func (c *Controller) Gained(func(logicalcluster.Name) bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for export := range c.exports {
		c.queue.Add(v1alpha1.InstanceKey{Export: export})
	}
}

// update changes the progress of an export that is followed, and asks for the condition to be stored if that changes too.
func (c *Controller) update(export v1alpha1.ExportKey, change func(*progress)) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	of := c.exports[export]
	if of == nil {
		return
	}
	before, wasSurveyed := c.condition(of), of.surveyed
	change(of)
	if c.condition(of) != before || of.surveyed != wasSurveyed {
		c.config.Changed(export)
	}
}

func (c *Controller) process(ctx context.Context, key v1alpha1.InstanceKey) error {
	wanted := c.config.Instances.Wanted(key.Export)
	if wanted == nil || !c.config.IsOurs(key.Export.Cluster) {
		c.update(key.Export, func(of *progress) { of.surveyed, of.lacking = false, map[logicalcluster.Name]string{} })
		return nil
	}
	c.mutex.Lock()
	isFollowed := c.exports[key.Export] != nil
	c.mutex.Unlock()
	switch key.Name = wanted.GetName(); {
	case !isFollowed:
		return nil
	case key.Cluster == "":
		return c.survey(ctx, key)
	default:
		return c.ensure(ctx, key, wanted)
	}
}

// survey enqueues the workspaces that lack the instance. Those that have rejected it keep their pauses.
func (c *Controller) survey(ctx context.Context, key v1alpha1.InstanceKey) error {
	lacking := sets.New[logicalcluster.Name]()
	for _, key.Cluster = range c.config.Bindings.Clusters(key.Export) {
		exists, err := c.config.Instances.Exists(ctx, key)
		if err != nil {
			return err
		}
		if !exists {
			lacking.Insert(key.Cluster)
		}
	}
	c.update(key.Export, func(of *progress) {
		of.surveyed = true
		maps.DeleteFunc(of.lacking, func(cluster logicalcluster.Name, _ string) bool { return !lacking.Has(cluster) })
		for cluster := range lacking.Difference(sets.KeySet(of.lacking)) {
			of.lacking[cluster] = ""
			c.retry(key.Export, cluster)
		}
	})
	return nil
}

// ensure leaves an instance of that name as it is, whoever has made it.
func (c *Controller) ensure(ctx context.Context, key v1alpha1.InstanceKey, wanted *unstructured.Unstructured) error {
	var binding *unstructured.Unstructured
	exists, err := c.config.Instances.Exists(ctx, key)
	if err != nil {
		return err
	}
	if !exists {
		binding = c.lastingBinding(ctx, key)
	}
	if binding != nil {
		err = c.create(ctx, key, wanted)
	}
	if errors.Is(err, respite.ErrUnreadable) && c.queue.NumRequeues(v1alpha1.InstanceKey{Export: key.Export, Cluster: key.Cluster}) < quietReads {
		return err
	}
	if err == nil || isThere(err, key.Name, wanted) {
		c.update(key.Export, func(of *progress) { delete(of.lacking, key.Cluster) })
		return nil
	}
	why := engine.Truncated(strings.ReplaceAll(err.Error(), v1alpha1.WaitForOthersHint, "")) // nobody can annotate it
	klog.FromContext(ctx).V(2).Info("default instance is rejected", "export", key.Export.String(), "cluster", key.Cluster, "err", why)
	c.update(key.Export, func(of *progress) { of.lacking[key.Cluster] = why })
	c.config.Events.Record(events.Place{Target: v1alpha1.TargetConsumer, Export: key.Export, Consumer: key.Cluster}, binding, events.Event{
		Warning: true, Reason: v1alpha1.ReasonDefaultInstanceRejected,
		Message: fmt.Sprintf("krop can't create %s %q yet, and keeps trying: %s", wanted.GetKind(), key.Name, why),
	})
	return err
}

// create makes no instance in a workspace that is being deleted. kcp may put a maintained binding back there, and the instance would
// get new, empty children.
func (c *Controller) create(ctx context.Context, key v1alpha1.InstanceKey, wanted *unstructured.Unstructured) error {
	isDeleting, err := c.config.Workspaces.IsDeleting(ctx, key.Export, key.Cluster)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("workspace is not read", "export", key.Export.String(), "cluster", key.Cluster, "err", err)
		return respite.ErrUnreadable // the cause may have kcp's address
	}
	if isDeleting {
		return nil
	}
	return c.config.Instances.Create(ctx, key, wanted)
}

// isThere tells the instance itself from a child that is in its way.
func isThere(err error, name string, wanted *unstructured.Unstructured) bool {
	status, isStatus := errors.AsType[*apierrors.StatusError](err)
	if !isStatus || !apierrors.IsAlreadyExists(err) || status.ErrStatus.Details == nil {
		return false
	}
	details := status.ErrStatus.Details
	return details.Name == name && details.Group == wanted.GroupVersionKind().Group && len(details.Causes) == 0
}

// lastingBinding is nil if the workspace has none, or is about to have none. It has only what an event needs.
func (c *Controller) lastingBinding(ctx context.Context, key v1alpha1.InstanceKey) *unstructured.Unstructured {
	if !c.config.Bindings.SeenBound(key.Export, key.Cluster) {
		return nil
	}
	owners, err := c.config.Bindings.Owners(ctx, key.Export, key.Cluster)
	if err != nil || len(owners) == 0 {
		return nil
	}
	binding := &unstructured.Unstructured{Object: map[string]any{"apiVersion": owners[0].APIVersion, "kind": owners[0].Kind}}
	binding.SetName(owners[0].Name)
	binding.SetUID(owners[0].UID)
	return binding
}
