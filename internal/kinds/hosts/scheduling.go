package hosts

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/api/equality"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// IsSchedulable says whether a Host takes new instances. It reads etcd, so that an edit holds at once. It fails with *plane.HostError.
func (c *Controller) IsSchedulable(ctx context.Context, key v1alpha1.HostKey) (bool, error) {
	switch host, err := c.objects.Get(ctx, kinds.Key(key)); {
	case errors.Is(err, kinds.ErrGone):
		return false, &plane.HostError{Host: key, Cause: c.whyMissing(ctx, key)}
	case err != nil:
		return false, &plane.HostError{Host: key, Cause: errUnread}
	default:
		return !host.Spec.Unschedulable, nil
	}
}

// connectsAlike says whether an edit leaves the connection as it is. A new one costs a pass over all instances on the Host.
func connectsAlike(before, after v1alpha1.HostSpec) bool {
	before.Unschedulable = after.Unschedulable
	return equality.Semantic.DeepEqual(before, after)
}
