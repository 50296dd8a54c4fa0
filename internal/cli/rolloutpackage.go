package cli

import (
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// packageRollout is the rollout of a Package, which is ready once all of its blueprints are rolled out.
type packageRollout struct {
	blueprint func(name string) (*v1alpha1.ResourceGraphDefinition, error)
}

// print is like printRollout.
func (r packageRollout) print(out io.Writer, installed *v1alpha1.Package, before string) (said string, err error) {
	status := installed.Status
	switch ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); {
	case installed.DeletionTimestamp != nil:
		return "", fmt.Errorf("package/%s is being deleted", installed.Name)
	case ready == nil || status.ObservedGeneration != installed.Generation:
		said = "Waiting until krop installs the Package"
	case ready.Status == metav1.ConditionTrue:
		outcome, remarks := r.describeBlueprints(status.Objects)
		_, err = fmt.Fprintf(out, "package/%s %s: %s\n%s", installed.Name, outcome, ready.Message, remarks)
		return "", err
	case ready.Reason == v1alpha1.ReasonRolloutStopped:
		return "", fmt.Errorf("the rollout of revision %d has stopped: %s\nInstall another version, or return to the one before: krop rollback package/%s\n"+
			"If the cause is gone, restart the rollout of that blueprint: krop rollout restart rgd/NAME",
			status.Revision, ready.Message, installed.Name)
	case ready.Reason == v1alpha1.ReasonBlocked, meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionStalled):
		return "", fmt.Errorf("revision %d of package/%s is blocked: %s", status.Revision, installed.Name, ready.Message)
	default:
		said = fmt.Sprintf("Rolling out revision %d: %s", status.Revision, ready.Message)
	}
	if said != before {
		_, err = fmt.Fprintln(out, said)
	}
	return said, err
}

// describeBlueprints leaves out a blueprint that can't be read: who may follow a Package need not have that right.
func (r packageRollout) describeBlueprints(objects []v1alpha1.PackageObject) (outcome, text string) {
	outcome = "successfully rolled out"
	for _, object := range objects {
		if object.Kind != "ResourceGraphDefinition" || object.State == v1alpha1.ObjectKept {
			continue
		}
		blueprint, err := r.blueprint(object.Name)
		if err != nil {
			continue
		}
		state := blueprint.Status.Rollout
		if state != nil && state.State == v1alpha1.RolloutWaiting {
			outcome = "is not rolled out to all stages yet"
			text += fmt.Sprintf("rgd/%s: %s\n%s", object.Name, state.Message, howToApprove(object.Name, state))
		}
		if state != nil && state.State == v1alpha1.RolloutComplete && state.Strategy != v1alpha1.RolloutManual {
			if skipped := describeSkipped(object.Name, state); skipped != "" {
				text += "rgd/" + object.Name + ": " + skipped
			}
		}
	}
	return outcome, text
}
