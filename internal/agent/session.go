package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// workers is how many instances of one API are synced at a time.
const workers = 8

// session syncs the instances of one API until it is stopped, or one of its watches fails. It begins with a pass over each instance, so
// no event is lost between two sessions.
type session struct {
	key     sessionKey
	kind    *instance.Kind
	queue   *queue
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	// denied has the problem of each namespace in which the agent lacks its rights.
	denied *board[api.Problem]

	following sync.Mutex
	// followed are the resources of nested instances that are watched.
	followed sets.Set[schema.GroupVersionResource]

	forgotten forgotten
}

func newSession(ctx context.Context, key sessionKey, kind *instance.Kind, changed *concurrent.Signal) *session {
	s := &session{key: key, kind: kind, queue: newQueue(kind.Resource.GroupResource().String()), followed: sets.New[schema.GroupVersionResource]()}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.denied = &board[api.Problem]{changed: changed}
	kind.ProblemIn = s.denied.get
	kind.Follow = s.follow
	return s
}

// open lists the instances in the cluster, and opens all watches.
func (s *session) open(cluster *client, installed *apiextensionsv1.CustomResourceDefinition) error {
	sources := []source{{
		side: instance.InCluster, resource: s.kind.Resource,
		listed:  func(object metav1.Object) { s.queue.addLater(keyOf(object)) },
		changed: func(object metav1.Object) { s.queue.add(keyOf(object), instance.InCluster, object) },
		deleted: s.queue.noteDeletion,
	}}
	if s.key.workspace != nil {
		sources = append(sources, source{side: instance.InWorkspace, resource: s.kind.RemoteResource(), listed: s.remoteListed, changed: s.remoteInstanceChanged})
		switch {
		case len(s.kind.Bindings) == 0:
		case installed.Spec.Scope == apiextensionsv1.NamespaceScoped:
			sources = slices.Concat(sources, s.sourcesOfCopies(installed), s.sourcesOfRelated())
		case s.kind.Bindings[0].Namespace == "": // a ClusterBinding
			sources = append(sources, s.sourcesOfCopies(installed)...)
		}
	}
	byNamespace := map[string][]source{}
	for _, from := range sources {
		if from.client = cluster; from.side == instance.InWorkspace {
			from.client = s.key.workspace
		}
		if from.side == instance.InCluster && from.namespace != metav1.NamespaceAll {
			byNamespace[from.namespace] = append(byNamespace[from.namespace], from)
		} else if err := s.watch(from); err != nil {
			return err
		}
	}
	for namespace, sources := range byNamespace {
		if err := s.watchNamespace(namespace, sources); err != nil {
			return err
		}
	}
	return nil
}

// watch opens a source, whose end is that of the session.
func (s *session) watch(from source) error {
	follow, err := from.open(s.ctx)
	if err != nil {
		return err
	}
	s.running.Go(func() {
		if err := follow(); s.ctx.Err() == nil {
			klog.FromContext(s.ctx).V(1).Info("a watch has ended", "err", err)
		}
		s.cancel()
	})
	return nil
}

// follow watches the kind of a nested instance from its first use on. Only inventories tell which kinds are nested.
func (s *session) follow(local instance.Key, nested krop.ComposedResource) error {
	s.queue.setParent(nested.UID, local)
	s.following.Lock()
	defer s.following.Unlock()
	if s.followed.Has(nested.GVR()) {
		return nil
	}
	err := s.watch(source{client: s.key.workspace, side: instance.InWorkspace, resource: nested.GVR(), changed: func(object metav1.Object) {
		s.queue.addParent(object.GetUID(), object)
	}})
	if err == nil {
		s.followed.Insert(nested.GVR())
	}
	return err
}

// sourcesOfCopies are the Secrets and ConfigMaps of instances on both sides. In the cluster, only bound namespaces are watched.
func (s *session) sourcesOfCopies(installed *apiextensionsv1.CustomResourceDefinition) (sources []source) {
	namespaces := sets.New[string]()
	for _, binding := range s.kind.Bindings {
		namespaces.Insert(binding.Namespace)
	}
	if namespaces.Has(metav1.NamespaceAll) {
		namespaces = sets.New(metav1.NamespaceAll)
	}
	copyChanged := func(object metav1.Object) {
		if owner := metav1.GetControllerOfNoCopy(object); owner == nil {
			s.unownedCopyChanged(object)
		} else if owner.Kind == installed.Spec.Names.Kind {
			key := instance.Key{Name: owner.Name}
			if installed.Spec.Scope == apiextensionsv1.NamespaceScoped {
				key.Namespace = object.GetNamespace()
			}
			s.queue.addKnown(key, instance.InCluster, object)
		}
	}
	for _, resource := range instance.Copied {
		sources = append(sources, source{side: instance.InWorkspace, resource: resource, labels: krop.LabelInstanceUID, changed: s.childChanged})
		for _, namespace := range sets.List(namespaces) {
			sources = append(sources, source{side: instance.InCluster, resource: resource, namespace: namespace, labels: api.LabelCopyOf, changed: copyChanged})
		}
	}
	return sources
}

// sourcesOfRelated are the objects that bindings send to the workspace.
func (s *session) sourcesOfRelated() (sources []source) {
	for _, binding := range s.kind.Bindings {
		for _, related := range binding.Spec.RelatedResources {
			sources = append(sources, source{
				side: instance.InCluster, resource: corev1.SchemeGroupVersion.WithResource(related.Resource), namespace: binding.Namespace,
				fields:  fields.OneTermEqualSelector(metav1.ObjectNameField, related.Name).String(),
				changed: s.queue.addNeighbours,
			})
		}
	}
	return sources
}

// remoteChanged ignores instances that the cluster doesn't have. One that has another owner counts, since that conflict may have ended.
func (s *session) remoteChanged(remote instance.Key, changed metav1.Object) {
	if key, isMapped := s.kind.Mapper.ToCluster(s.kind.Resource.GroupResource(), remote); isMapped {
		s.queue.addKnown(key, instance.InWorkspace, changed)
	}
}

// childChanged reads the child's mark. An export has the name of its API.
func (s *session) childChanged(child metav1.Object) {
	s.queue.addParent(types.UID(child.GetLabels()[krop.LabelInstanceUID]), child)
	key := krop.ParseInstanceKey(child.GetAnnotations()[krop.AnnotationInstance])
	if schema.ParseGroupResource(key.Export.Name) == s.kind.Resource.GroupResource() {
		s.remoteChanged(instance.Key{Namespace: key.Namespace, Name: key.Name}, child)
	}
}

func keyOf(object metav1.Object) instance.Key {
	return instance.Key{Namespace: object.GetNamespace(), Name: object.GetName()}
}

func (s *session) start() {
	for range workers {
		s.running.Go(func() {
			for s.ctx.Err() == nil && s.queue.work(s.sync) {
			}
		})
	}
}

func (s *session) sync(key instance.Key, memory *instance.Memory, observe instance.Observer) instance.Outcome {
	began := time.Now()
	outcome := s.syncAndWarn(key, memory, observe)
	passDuration.Observe(time.Since(began).Seconds())
	outcome = s.noteForgotten(key, outcome)
	passes.WithLabelValues(resultOf(outcome)).Inc()
	// Other messages may quote what users have written.
	if outcome.Problem.Reason == api.ReasonSyncFailed && outcome.Problem != s.key.problem && !outcome.Gone && s.ctx.Err() == nil {
		klog.FromContext(s.ctx).Error(outcome.Problem, "an instance is not synced", "instance", key.String())
	}
	return outcome
}

// ended is closed when a watch has failed. It is nil without a session.
func (s *session) ended() <-chan struct{} {
	if s == nil {
		return nil
	}
	return s.ctx.Done()
}

// stop returns when no request of the session runs any more.
func (s *session) stop() {
	s.cancel()
	s.queue.keys.ShutDown()
	s.running.Wait()
	s.queue.forgetAll()
}
