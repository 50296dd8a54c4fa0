package kcp

import (
	"errors"
	"slices"
	"testing"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestAHiddenObjectIsAConflictOnlyUnderASyncedSelector(t *testing.T) {
	claim := configMaps("get")
	own := apisv1alpha2.PermissionClaimSelector{LabelSelector: claimscope.Own("provider", "caches")}
	some := apisv1alpha2.PermissionClaimSelector{LabelSelector: metav1.LabelSelector{MatchLabels: map[string]string{"a": "b"}}}
	for name, test := range map[string]struct {
		binding *apisv1alpha2.APIBinding
		want    error
		isGone  bool
	}{
		"own objects":      {apiBinding("consumer1", "1", accepts(claim, own), synced(claim, own)), claimscope.ErrHidden, true},
		"another selector": {apiBinding("consumer1", "1", accepts(claim, some), synced(claim, some)), claimscope.ErrHidden, false},
		"not synced":       {apiBinding("consumer1", "1", accepts(claim, own)), plane.ErrIncomplete, false},
		"being widened":    {apiBinding("consumer1", "1", accepts(claim, everything), synced(claim, own)), plane.ErrIncomplete, false},
		"all objects":      {apiBinding("consumer1", "1", accepts(claim, everything), synced(claim, everything)), plane.ErrIncomplete, false},
	} {
		b, store := newTracked()
		at := b.Complete(&answers{
			store: store, bindings: slices.Repeat([]*apisv1alpha2.APIBinding{test.binding}, 4),
			created: apierrors.NewAlreadyExists(configMapsV1.GroupResource(), "c"),
		}, testExport, "consumer1")
		object := &unstructured.Unstructured{}
		object.SetKind("ConfigMap")
		object.SetName("c")
		if _, err := at.Create(t.Context(), configMapsV1, object, plane.WriteOptions{DryRun: true}); !errors.Is(err, test.want) {
			t.Errorf("%s: a create fails with %v, want %v", name, err, test.want)
		}
		if _, _, err := at.Find(t.Context(), plane.Object{GVR: configMapsV1, Kind: "ConfigMap", Name: "c"}); plane.IsGone(err) != test.isGone {
			t.Errorf("%s: the child should be gone: %t, got %v", name, test.isGone, err)
		}
	}
}
