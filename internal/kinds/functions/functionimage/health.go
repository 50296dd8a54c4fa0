package functionimage

import (
	"cmp"
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/workload"
)

// checkHealth fails while no pod is ready, or the next one can't start. Only the provider reads the message, so it quotes the host.
func (r *Runner) checkHealth(ctx context.Context, s *site, live *unstructured.Unstructured) error {
	deployment, err := as[appsv1.Deployment](live, nil)
	if err != nil {
		return err
	}
	status := deployment.Status
	stall, isStalled := stallOf(status)
	works := status.AvailableReplicas > 0 && !isStalled
	if works && status.UpdatedReplicas == status.Replicas {
		r.causes.Delete(s.name)
		return nil
	}
	cause, err := r.diagnose(ctx, s, live)
	if works && !cause.IsFailure() {
		return nil
	}
	message := "the Deployment " + s.String() + " can't start a pod"
	if status.AvailableReplicas == 0 {
		message = "the Deployment " + s.String() + " has no ready pod"
	}
	if cause.Summary != "" {
		message = cause.Summary + ", so " + message
	}
	if said := cmp.Or(cause.Said, stall); said != "" {
		message += ": " + quote.Text(said)
	}
	problem := problemf(v1alpha1.ReasonPodsNotReady, "%s", message)
	problem.Cause = err
	return problem
}

func (r *Runner) diagnose(ctx context.Context, s *site, deployment *unstructured.Unstructured) (workload.Cause, error) {
	stored, _ := r.causes.Load(s.name)
	earlier, _ := stored.(workload.Cause)
	cause, err := workload.DiagnoseOwn(ctx, s.host, deployment, earlier)
	r.causes.Store(s.name, cause)
	return cause, err
}

// stallOf returns the words with which a Deployment says that it does not advance.
func stallOf(status appsv1.DeploymentStatus) (said string, isStalled bool) {
	for _, c := range status.Conditions {
		isRejected := c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue
		isOverdue := c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionFalse
		if isRejected || isOverdue {
			return c.Message, true
		}
	}
	return "", false
}
