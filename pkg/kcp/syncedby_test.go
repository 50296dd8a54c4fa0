package kcp

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/plane"
)

// oneBinding is a workspace that answers each list with one object.
type oneBinding struct {
	plane.Plane
	content map[string]any
}

func (o oneBinding) List(context.Context, schema.GroupVersionResource, string, plane.ListOptions) ([]*unstructured.Unstructured, error) {
	return []*unstructured.Unstructured{{Object: o.content}}, nil
}

func TestABindingThatTheWatchHasNotSeenIsWorthAWait(t *testing.T) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(apiBinding("team", "1"))
	if err != nil {
		t.Fatal(err)
	}
	b, _ := newTracked()
	reads := &completeReads{Plane: oneBinding{content: content}, bindings: &AcceptedClaims{b.bindingStore}, export: testExport, consumer: "team"}
	if by, err := reads.syncedBy(t.Context(), schema.GroupResource{Resource: "secrets"}, shows); by != "" || !errors.Is(err, errWatchBehind) {
		t.Errorf("got %q and %v, want that the watch is behind", by, err)
	}
}
