package gc

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// HasHandled says whether the controller is done with a version of a child.
func (l *InstanceController) HasHandled(key v1alpha1.InstanceKey, child metav1.Object) bool {
	return l.observed.has(key, versionOf(child)) && l.queue.IsIdle()
}

// SetChanges replaces the count of a child's recent changes.
func (l *InstanceController) SetChanges(key v1alpha1.InstanceKey, child v1alpha1.ObjectKey, changes int) {
	counts := &l.kind(key.Export).index.throttle
	counts.reset(key)
	for ago := changes; ago > 0; ago-- {
		counts.count(key, changeSource{object: child}, child, time.Now().Add(-time.Duration(ago)*changeGap))
	}
}
