package kcp

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// applyObject applies a cluster-scoped object of a manifest and says what that changed.
func applyObject(ctx context.Context, w *workspace, object *unstructured.Unstructured) (string, error) {
	objects := w.dynamic.Resource(resourceOf(object))
	before, err := objects.Get(ctx, object.GetName(), metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return "", err
	}
	// Forced: the manifests decide about what they name.
	after, err := objects.Apply(ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
	switch {
	case err != nil:
		return "", err
	case before == nil:
		return outcomeCreated, nil
	case equality.Semantic.DeepEqual(contentOf(before), contentOf(after)):
		return outcomeUnchanged, nil
	default:
		return outcomeConfigured, nil
	}
}

// contentOf leaves out what kcp may change in an apply that changes nothing else.
func contentOf(object *unstructured.Unstructured) *unstructured.Unstructured {
	content := object.DeepCopy()
	content.SetResourceVersion("")
	content.SetManagedFields(nil)
	return content
}

// resourceOf is right for all kinds in the manifests.
func resourceOf(object *unstructured.Unstructured) schema.GroupVersionResource {
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	return resource
}

func kindName(object *unstructured.Unstructured) string {
	kind := object.GroupVersionKind()
	return strings.ToLower(kind.Kind) + "." + kind.Group + "/" + object.GetName()
}
