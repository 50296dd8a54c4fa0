package owners

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The deletions that kcp may pass on are only kept in memory. A stored one would come back with a backup, and then count for a later
// instance of that name.

const (
	// deletedMemory is how long kcp's garbage collector may learn of a deletion. It asks for an owner at least every 1,000 seconds.
	deletedMemory = 24 * time.Hour
	// maxDeleted bounds that memory, at some 400 bytes each. What a forgotten instance has owned stays.
	maxDeleted = 1 << 15
)

// WasDeleted says whether this process has seen the last instance of a key being deleted, with a policy that takes its objects along.
func (c *Collector) WasDeleted(key v1alpha1.InstanceKey) bool {
	_, seen := c.deleted.Get(key)
	return seen
}

func (c *Collector) noteGone(key v1alpha1.InstanceKey, last metav1.Object) {
	if last.GetDeletionTimestamp() == nil || policyOf(last) == metav1.DeletePropagationOrphan {
		c.deleted.Remove(key)
	} else {
		c.deleted.Add(key, struct{}{}, deletedMemory)
	}
}
