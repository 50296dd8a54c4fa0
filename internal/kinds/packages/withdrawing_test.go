package packages

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAnUpgradeReachesABlueprintWhoseDeletionWaits(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1")
	blueprints, live := s.controller.Installable[kindBlueprint], s.live(kindBlueprint, "db")
	live.SetFinalizers([]string{v1alpha1.Finalizer})
	_, err := blueprints.Records.Update(s.ctx, live)
	s.must(err)
	_, _, err = blueprints.Storage.Delete(s.ctx, "db", rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	s.must(err)

	s.install("db", "^2")
	s.has("db=2")
	if s.live(kindBlueprint, "db").GetDeletionTimestamp() == nil {
		t.Error("the upgrade has ended the deletion")
	}
}
