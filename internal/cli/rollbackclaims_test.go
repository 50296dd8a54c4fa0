package cli

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

func TestARollbackDoesNotWidenDefaultClaims(t *testing.T) {
	blueprint, revision := &v1alpha1.ResourceGraphDefinition{}, &v1alpha1.GraphRevision{}
	blueprint.Spec = v1alpha1.ResourceGraphDefinitionSpec{Schema: &v1alpha1.Schema{}, DefaultClaims: v1alpha1.DefaultClaimsOwn}
	revision.Spec.Graph = v1alpha1.ResourceGraphDefinitionSpec{Schema: &v1alpha1.Schema{}, DefaultClaims: v1alpha1.DefaultClaimsAll}
	if got := rollback.Spec(blueprint.Spec, revision.Spec.Graph).DefaultClaims; got != v1alpha1.DefaultClaimsOwn {
		t.Errorf("got %q", got)
	}
}
