package instance

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Copied are the resources whose objects the agent copies.
var Copied = []schema.GroupVersionResource{api.Secrets, api.ConfigMaps}

// payload are the fields of Secrets and ConfigMaps.
var payload = []string{"data", "binaryData", "type", "immutable"}

// isCredentialOfCluster says whether a Secret would make an API server issue or accept a token.
func isCredentialOfCluster(object *unstructured.Unstructured) bool {
	kind := object.Object["type"]
	return kind == string(corev1.SecretTypeServiceAccountToken) || kind == string(corev1.SecretTypeBootstrapToken)
}

// copies is a place for copies. Objects there that are not the agent's are never changed.
type copies struct {
	in      dynamic.ResourceInterface
	side    Side
	observe Observer
	isOwn   func(metav1.Object) bool
	// takesBack says whether write may have an object that isOwn rejects.
	takesBack func(context.Context, metav1.Object) (bool, error)
}

func takesNothing(context.Context, metav1.Object) (bool, error) { return false, nil }

func (c copies) write(ctx context.Context, wanted *unstructured.Unstructured) error {
	live, err := readIfPresent(ctx, c.in, wanted.GetName())
	if err != nil {
		return err
	}
	return c.writeOver(ctx, live, wanted)
}

// writeOver keeps labels and annotations that others have added. live is nil if there is no copy yet.
func (c copies) writeOver(ctx context.Context, live, wanted *unstructured.Unstructured) error {
	noteKeys(wanted)
	switch {
	case live == nil:
		return c.create(ctx, wanted)
	case !c.isOwn(live):
		if takes, err := c.takesBack(ctx, live); !takes {
			return cmp.Or(err, api.Problemf(api.ReasonCopyFailed, "another object of this name exists"))
		}
	}
	updated := live.DeepCopy()
	setController(updated, metav1.GetControllerOf(wanted))
	noted := live.GetAnnotations()[api.AnnotationCopiedKeys]
	updated.SetLabels(merged(without(live.GetLabels(), noted), wanted.GetLabels()))
	updated.SetAnnotations(merged(without(live.GetAnnotations(), noted), wanted.GetAnnotations()))
	for _, field := range payload {
		if updated.Object[field] = wanted.Object[field]; updated.Object[field] == nil {
			delete(updated.Object, field)
		}
	}
	switch {
	case equality.Semantic.DeepEqual(updated, live):
		return c.got(live, nil)
	case live.Object["immutable"] == true && !hasSamePayload(live, updated) || live.Object["type"] != updated.Object["type"]:
		if err := c.delete(ctx, live); err != nil {
			return err
		}
		return c.create(ctx, wanted)
	default:
		return c.got(c.in.Update(ctx, updated, metav1.UpdateOptions{FieldManager: api.Name}))
	}
}

func hasSamePayload(a, b *unstructured.Unstructured) bool {
	return !slices.ContainsFunc(payload, func(field string) bool { return !equality.Semantic.DeepEqual(a.Object[field], b.Object[field]) })
}

// setController also follows the owner's version, since the garbage collector can't resolve one that is removed.
func setController(object metav1.Object, controller *metav1.OwnerReference) {
	if controller == nil {
		return
	}
	owners := object.GetOwnerReferences()
	if i := slices.IndexFunc(owners, func(owner metav1.OwnerReference) bool { return owner.UID == controller.UID }); i >= 0 {
		owners[i] = *controller
	} else {
		owners = append(owners, *controller)
	}
	object.SetOwnerReferences(owners)
}

// create accepts that another instance of the namespace was faster with the same copy.
func (c copies) create(ctx context.Context, wanted *unstructured.Unstructured) error {
	err := c.got(c.in.Create(ctx, wanted, metav1.CreateOptions{FieldManager: api.Name}))
	if apierrors.IsAlreadyExists(err) {
		return c.write(ctx, wanted)
	}
	return err
}

func (c copies) got(object *unstructured.Unstructured, err error) error {
	if err == nil {
		c.observe(c.side, object)
	}
	return err
}

func (c copies) drop(ctx context.Context, name string) error {
	live, err := c.in.Get(ctx, name, metav1.GetOptions{})
	if err == nil && c.isOwn(live) {
		err = c.delete(ctx, live)
	}
	if plane.IsGone(err) {
		return nil
	}
	return err
}

func (c copies) delete(ctx context.Context, live metav1.Object) error {
	unchanged := &metav1.Preconditions{UID: new(live.GetUID()), ResourceVersion: new(live.GetResourceVersion())}
	return c.in.Delete(ctx, live.GetName(), metav1.DeleteOptions{Preconditions: unchanged})
}

// noteKeys records which labels and annotations come from the source, so that they can go when the source loses them.
func noteKeys(wanted *unstructured.Unstructured) {
	if keys := slices.Sorted(maps.Keys(travelling(merged(wanted.GetLabels(), wanted.GetAnnotations())))); len(keys) > 0 {
		krop.Annotate(wanted, api.AnnotationCopiedKeys, strings.Join(keys, ","))
	}
}

func without(values map[string]string, noted string) map[string]string {
	for key := range strings.SplitSeq(noted, ",") {
		delete(values, key)
	}
	delete(values, api.AnnotationCopiedKeys)
	return values
}

func merged(base, more map[string]string) map[string]string {
	if len(base) == 0 {
		return more
	}
	maps.Copy(base, more)
	return base
}
