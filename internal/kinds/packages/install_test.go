package packages

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

func TestABlueprintThatIsReplacedDuringAnUpgradeIsNotOverwritten(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2", calling("render")), function("render", "1"))
	s.install("db", "^1")
	s.must(s.apply("db", "^2"))
	s.reject = func(written *unstructured.Unstructured) error {
		if written.GetKind() == kindFunction { // the pass has read the blueprint, and writes it next
			s.must(s.controller.Installable[kindBlueprint].Records.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "db"}))
			s.editBlueprint("db")
		}
		return nil
	}
	for range 2 {
		s.pass()
		s.has("db=0 render")
	}
}

func TestAnUpgradeThatTurnsOutToDeleteDataWaitsForConsent(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"), blueprint("dropped", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1")
	s.must(s.apply("db", "^2"))
	s.reject = func(*unstructured.Unstructured) error {
		return invalidAt(annotationPath(v1alpha1.AnnotationAllowDataLoss), "the change deletes data")
	}
	s.pass()
	s.says("db", v1alpha1.ReasonBlocked, v1alpha1.ReasonNeedsConsent)
	s.has("db=1 dropped=1")
}

func TestOnlyAnAllowedRegistryIsCalled(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0")
	s.controller.Allowed = dialer.AllowList{}
	s.rejects(s.apply("db", "^1"), apierrors.IsInvalid, "not allowed")
}
