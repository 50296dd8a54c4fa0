package gc

import (
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// paths are those on bindings. A workspace with an empty one has a binding that does not tell it.
type paths struct {
	unknownBindings
	of map[logicalcluster.Name]string
}

func (p paths) PathOf(cluster logicalcluster.Name) (logicalcluster.Path, bool) {
	path, isBound := p.of[cluster]
	return logicalcluster.NewPath(path), path != "" || !isBound
}

func TestAWorkspaceIsOccupiedByWhatStaysInItOrBelow(t *testing.T) {
	space := v1alpha1.ComposedResource{ID: "space", Target: v1alpha1.TargetConsumer, APIVersion: "tenancy.kcp.io/v1alpha1", Resource: "workspaces", Name: "shop"}
	protected := func() *unstructured.Unstructured {
		return annotated(instance("d", "b", "2"), v1alpha1.AnnotationProtected, "true")
	}
	keeping := func(kept v1alpha1.ComposedResource, target v1alpha1.Target) *unstructured.Unstructured {
		kept.Target, kept.DeletionPolicy = target, v1alpha1.DeletionOrphan
		return instance("d", "b", "2", kept)
	}
	for name, test := range map[string]struct {
		inner                  string
		resident               *unstructured.Unstructured
		isOccupied, isDoubtful bool
	}{
		"a protected instance":       {inner: "root:org:shop", resident: protected(), isOccupied: true},
		"one in a workspace below":   {inner: "root:org:shop:test", resident: protected(), isOccupied: true},
		"one beside it":              {inner: "root:org:shop2", resident: protected()},
		"one at an unknown path":     {resident: protected(), isDoubtful: true},
		"an ordinary instance":       {inner: "root:org:shop", resident: instance("d", "b", "2", dataRow("x"))},
		"a kept child":               {inner: "root:org:shop", resident: keeping(dataRow("x"), v1alpha1.TargetConsumer), isOccupied: true},
		"a child kept on the host":   {inner: "root:org:shop", resident: keeping(dataRow("x"), v1alpha1.TargetHost)},
		"a kept Namespace by itself": {inner: "root:org:shop", resident: keeping(namespaceRow, v1alpha1.TargetConsumer)},
	} {
		t.Run(name, func(t *testing.T) {
			s, owner := newStepped(t), instance("c", "a", "1", space)
			s.config.Bindings = paths{of: map[logicalcluster.Name]string{"c": "root:org", "d": test.inner}}
			s.store(owner)
			s.store(test.resident)
			occupied, err := s.Neighbours().IsOccupied(t.Context(), childOf(steppedKey, owner, space.Key()))
			if test.isDoubtful != apierrors.IsServiceUnavailable(err) || (!test.isDoubtful && (err != nil || occupied != test.isOccupied)) {
				t.Errorf("got %t, %v", occupied, err)
			}
		})
	}
}
