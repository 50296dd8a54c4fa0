package compose_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

func TestAnExternalRefFindsNoChildOfAnotherProviderOnTheHost(t *testing.T) {
	f := newFixture(t, strings.Replace(referring, "target: provider", "target: host", 1), referringSpec("a"))
	for name, marks := range map[string]metav1.ObjectMeta{
		"unmarked":   {},
		"own":        {Labels: map[string]string{v1alpha1.LabelProviderCluster: exportKey.Cluster.String()}},
		"others":     {Labels: map[string]string{v1alpha1.LabelProviderCluster: "other"}},
		"unlabelled": {Annotations: map[string]string{v1alpha1.AnnotationInstance: "other/apps|team|default/shop"}},
		"released":   {Annotations: map[string]string{v1alpha1.AnnotationReleasedBy: "other/apps|team|default/shop"}},
	} {
		marks.Name, marks.Labels = name, labels.Merge(marks.Labels, labels.Set{"image": "yes"})
		image := &corev1.ConfigMap{ObjectMeta: marks, Data: map[string]string{"size": "1"}}
		_, err := f.client.CoreV1().ConfigMaps(f.providerNamespace).Create(t.Context(), image, metav1.CreateOptions{})
		f.succeeds(err)
	}
	f.write()
	f.expectConsumers("i-a", "m-own", "m-unmarked")
}

// narrowed are bindings that accept claims only for the blueprint's own objects.
type narrowed struct{ unaccepted }

func (narrowed) Unaccepted(_ v1alpha1.ExportKey, _ logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool) {
	return slices.DeleteFunc(slices.Clone(claims), func(claim v1alpha1.PermissionClaim) bool { return !claimscope.IsWide(claim) }), true
}

func (narrowed) ConfirmOwners(context.Context, v1alpha1.ExportKey, logicalcluster.Name, []metav1.OwnerReference) error {
	return nil
}

func TestNothingIsPrunedBecauseANarrowClaimHidesWhatIsRead(t *testing.T) {
	f := newFixture(t, strings.NewReplacer("target: provider", "target: consumer", "PROVIDER", "CONSUMER").Replace(referring), referringSpec("a"))
	f.put(f.consumerNamespace, "image", map[string]string{"image": "yes"}, map[string]string{"size": "1"})
	f.write()

	f.composer = compose.New(f.planes, narrowed{})
	f.remove(f.consumerNamespace, "image") // kcp answers as if it did not exist
	applied, err := f.composer.Apply(t.Context(), f.request(), f.store)
	f.succeeds(err)
	_, err = f.composer.Prune(t.Context(), f.request(), applied.Plan, f.store)
	f.succeeds(err)
	f.expectConsumers("i-a", "m-image")
	if applied.Err == nil {
		t.Error("the narrow claim is not reported")
	}
}
