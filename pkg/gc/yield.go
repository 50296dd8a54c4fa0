package gc

import "go.opendefense.cloud/krop/pkg/compose"

// yieldShare: passes yield for half of the resync period, or of a step's timeout if that is shorter. So resync and rollout keep up,
// however many requests tenants send.
const yieldShare = 2

// patientResync is the trigger of passes that come by the hundred and that no consumer waits for: those of a rollout and of the
// periodic resync. They yield to requests.
func (k *servedKind) patientResync() trigger {
	why := resync
	why.patience = min(k.controller.config.Resync, k.controller.config.StepTimeout(k.export)) / yieldShare
	return why
}

// isUsersWrite says whether a request has composed an instance that is no child of another.
func isUsersWrite(result *compose.Result) bool {
	return result != nil && result.Instance != nil && !compose.IsNestedInstance(result.Instance)
}
