package rollout

import (
	"fmt"
	"path"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// NoticesOf describes the conditions that providers see whether or not the instance is ready. A message begins with its condition's type.
func NoticesOf(instance *unstructured.Unstructured) (notices []v1alpha1.NotReadyInstance) {
	conditions, _ := engine.StatusConditions(instance) // krop has written them
	for _, condition := range conditions {
		if !reasons.IsNotice(condition) || !reasons.Of(condition.Reason).ProvidersSee {
			continue
		}
		notices = append(notices, v1alpha1.NotReadyInstance{
			Workspace: logicalcluster.From(instance).String(), Namespace: instance.GetNamespace(), Name: instance.GetName(),
			State: readiness.StateOf(instance), Reason: condition.Reason, Message: withinBytes(condition.Type + ": " + condition.Message),
			Since: &condition.LastTransitionTime,
		})
	}
	return notices
}

// WithoutFailures words the condition InstancesHealthy of a blueprint none of whose instances has failed. It quotes the oldest notice.
func WithoutFailures(notices []v1alpha1.NotReadyInstance) (reason, message string) {
	const noFailure = "no instance has failed"
	if len(notices) == 0 {
		return v1alpha1.ReasonComplete, noFailure
	}
	first := slices.MinFunc(notices, CompareNotReady)
	return first.Reason, fmt.Sprintf("%s, but instances have %s, for example %s in workspace %s: %s",
		noFailure, v1alpha1.Count(len(notices), "warning"), path.Join(first.Namespace, first.Name), first.Workspace, first.Message)
}
