package compose

import (
	"time"

	"go.opendefense.cloud/krop/internal/composing/respite"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// staysAbsent says whether a deleted child is not created again yet, since kcp may be deleting the whole workspace. A namespaced instance
// would go with its namespace then. A child that krop replaces was more likely deleted for that.
func (w *work) staysAbsent(state *childState, a attempt) bool {
	request, key := w.scope.request, a.child.Key
	goesBeforeBindings := key.Target == v1alpha1.TargetConsumer && key.Namespace == "" && !engine.IsCustom(key.Group)
	if !goesBeforeBindings || request.Instance.GetNamespace() != "" || a.node.UpdatePolicy.Replaces() || w.scope.mode.checksOnly {
		return false
	}
	child := respite.Child{
		Workspace: request.Consumer, Instance: request.Instance.GetUID(), Generation: request.Instance.GetGeneration(),
		Revision: request.Program.Revision, Key: key,
	}
	state.absentUntil = time.Time{}
	switch live := a.child.Observed; {
	case live == nil && a.foreign == nil:
		state.absentUntil = w.scope.composer.respites.AbsentUntil(child, time.Now())
	case live != nil && isTerminating(live):
		w.scope.composer.respites.NoteDeletion(child, live.GetDeletionTimestamp().Time)
	}
	return !state.absentUntil.IsZero()
}

func describeRespite(row v1alpha1.ComposedResource, until time.Time) string {
	return engine.Describe(row) + " was deleted. In case the workspace is being deleted, it is not created again before " +
		until.UTC().Format(time.RFC3339) + ", unless the instance's spec changes"
}
