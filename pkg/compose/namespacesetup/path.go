package namespacesetup

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// pathManager owns only the annotation, so that neither labels nor a child's template remove it.
	pathManager = namespaceManager + ".path"
	// pathMemory is how long a look at the annotation counts. It can be long, since a path never changes.
	pathMemory = time.Hour
)

// annotatedNamespace is a namespace whose annotation was checked.
type annotatedNamespace struct {
	host v1alpha1.HostKey
	name string
	// child is the UID of a namespace that is a child. Its template creates it without the annotation.
	child types.UID
}

// Annotate gives the consumer's path to those of the instance's isolated namespaces that were created without it. Call it after the
// children are written. Nothing in krop reads the annotation, so a failure is only logged, and blueprints need no right for it.
func (s *Setup) Annotate(ctx context.Context, of pass.Instance, plan *engine.Plan) {
	if !of.Program.Isolates || plan.HostError != nil || s.paths.Of(of.Consumer).Empty() {
		return
	}
	for _, name := range isolatedNamespaces(of, plan) {
		key := annotatedNamespace{host: of.HostKey(), name: name, child: uidOfChild(plan, name)}
		if !of.Isolation().Has(name) || s.recent.isAnnotated(key) {
			continue
		}
		err := s.annotate(ctx, of, name)
		if err == nil || apierrors.IsForbidden(err) {
			s.recent.noteAnnotated(key)
		}
		if err != nil {
			log := of.Logger(ctx)
			log.V(2).Info("isolated namespace can't be annotated", "err", engine.Truncated(err.Error()))
		}
	}
}

// uidOfChild is empty unless the namespace is a child that exists.
func uidOfChild(plan *engine.Plan, namespace string) types.UID {
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: pass.Namespaces, Name: namespace}
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if child.Key == key && child.Observed != nil {
				return child.Observed.GetUID()
			}
		}
	}
	return ""
}

func (s *Setup) annotate(ctx context.Context, of pass.Instance, name string) error {
	at, err := of.Plane(ctx, s.planes, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	gvr, path := pass.Namespaces.WithVersion("v1"), s.paths.Of(of.Consumer).String()
	live, err := at.Get(ctx, plane.Object{GVR: gvr, Name: name})
	if apierrors.IsNotFound(err) { // it gets the annotation when it is created
		return nil
	}
	if err != nil || live.GetAnnotations()[v1alpha1.AnnotationConsumerPath] == path {
		return err
	}
	desired, same := namespaceNamed(name), &unstructured.Unstructured{}
	v1alpha1.Annotate(desired, v1alpha1.AnnotationConsumerPath, path)
	same.SetUID(live.GetUID())
	_, err = at.Apply(ctx, gvr, desired, same, plane.WriteOptions{FieldManager: pathManager})
	return err
}

func (r *Recent) isAnnotated(key annotatedNamespace) bool {
	found, _ := r.annotated.Get(key)
	at, isKnown := found.(time.Time)
	return isKnown && time.Since(at) < pathMemory
}

func (r *Recent) noteAnnotated(key annotatedNamespace) { r.annotated.Add(key, time.Now()) }
