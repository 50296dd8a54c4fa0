package kinds

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

// Admission decides on one request for a kind. Its errors should be a Status. After a conflict in etcd, it is asked again.
type Admission[T any] interface {
	// Admit checks a create or an update, after the schema.
	Admit(ctx context.Context, w *Write[T]) error
	// AdmitDeletion checks a delete.
	AdmitDeletion(ctx context.Context, d *Deletion[T]) error
}

// Request is what all requests for an object have.
type Request[T any] struct {
	// Raw is what will be stored, and may be changed. Object is a typed copy.
	Raw    *unstructured.Unstructured
	Object *T
	DryRun bool

	of *Objects[T]
}

// Write is a create or an update.
type Write[T any] struct {
	Request[T]
	// Old is what is stored now; nil for a create.
	Old *unstructured.Unstructured
	// Finish makes the answer from the result of the write. Admit may replace it. It is called once, also after a rejection.
	Finish func(ctx context.Context, stored runtime.Object, err error) (runtime.Object, error)
}

// ChangesSpec is true for a create too.
func (w *Write[T]) ChangesSpec() bool {
	return w.Old == nil || !equality.Semantic.DeepEqual(w.Raw.Object["spec"], w.Old.Object["spec"])
}

// AddFinalizer holds the object after its deletion, until a pass calls Objects.Release.
func (w *Write[T]) AddFinalizer() {
	if finalizers := w.Raw.GetFinalizers(); w.Raw.GetDeletionTimestamp() == nil && !slices.Contains(finalizers, v1alpha1.Finalizer) {
		w.Raw.SetFinalizers(append(finalizers, v1alpha1.Finalizer))
	}
}

// Planes reaches providers' workspaces, and knows the rights of their users. *plane.Set is one.
type Planes interface {
	plane.Planes
	DeniedTo(ctx context.Context, who user.Info, export v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error)
}

// CheckSecret keeps the author from using a Secret that only krop may read. secret may be nil. kcp names the user since v0.33.
func (w *Write[T]) CheckSecret(ctx context.Context, planes Planes, secret *v1alpha1.SecretReference) error {
	author, key := registry.AuthorFrom(ctx), KeyOf(w.Raw)
	if author == nil || secret == nil {
		return nil
	}
	switch denied, err := planes.DeniedTo(ctx, author, v1alpha1.ExportKey{Cluster: key.Cluster}, []plane.Right{ownkind.RightToRead(*secret)}); {
	case err != nil:
		return registry.Unavailable(fmt.Sprintf("the rights of the %s's author can't be read now", w.of.kind()), err)
	case len(denied) > 0:
		return apierrors.NewForbidden(w.of.store.Main.DefaultQualifiedResource, key.Name,
			fmt.Errorf("user %q may not get the Secret %s/%s, as the author of a %s has to", author.GetName(), secret.Namespace, secret.Name, w.of.kind()))
	default:
		return nil
	}
}

// Deletion is a delete.
type Deletion[T any] struct {
	Request[T]
	policy *metav1.DeletionPropagation
}

// StoreCascade notes --cascade=orphan on the object, for KeepsDependents.
func (d *Deletion[T]) StoreCascade() {
	if d.policy != nil && *d.policy == metav1.DeletePropagationOrphan {
		v1alpha1.Annotate(d.Raw, v1alpha1.AnnotationOrphanChildren, "true")
	}
}

// KeepsDependents says whether an object was deleted with --cascade=orphan.
func KeepsDependents(object metav1.Object) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationOrphanChildren] == "true"
}

// CheckUnused rejects the deletion while the object has users, or while they can't be read, unless it is forced. forceIf completes the
// sentence "If ..., set the annotation". overridden describes the users that a forced deletion ignores, and is empty if there are none.
func (d *Deletion[T]) CheckUnused(ctx context.Context, usersOf func(context.Context, Key) ([]string, error), forceIf string) (overridden string, _ error) {
	users, err := usersOf(ctx, KeyOf(d.Raw))
	switch {
	case IsForced(d.Raw) && err != nil:
		return strings.Join(append(users, "any users that can't be read now"), ", "), nil
	case IsForced(d.Raw):
		return strings.Join(users, ", "), nil
	case len(users) > 0:
		return "", apierrors.NewConflict(d.of.store.Main.DefaultQualifiedResource, d.Raw.GetName(), fmt.Errorf(
			"it is needed by %s. If %s, set the annotation %s=true", strings.Join(users, ", "), forceIf, v1alpha1.AnnotationForceDelete))
	case err != nil:
		return "", registry.Unavailable(fmt.Sprintf("what needs the %s can't be read now", d.of.kind()), err)
	default:
		return "", nil
	}
}
