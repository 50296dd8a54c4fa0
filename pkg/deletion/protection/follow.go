package protection

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/klog/v2"
)

const (
	// usagesPause is how often krop looks for the kind Usage if an earlier release has set up its workspace.
	usagesPause = time.Minute
	// usagesRetry is the pause after a failed look. Deletions may be answered with 503 until the next one.
	usagesRetry = 2 * time.Second
)

// UsageTracker follows the bindings of the kind Usage. *kcp.Bindings is one.
type UsageTracker interface {
	// TrackUsages has to be called again if it fails, or if the export does not exist.
	TrackUsages(ctx context.Context, home logicalcluster.Name) (exists bool, err error)
}

// FollowUsages begins to follow who has bound the kind Usage. It returns after the first try, and retries until ctx ends.
func FollowUsages(ctx context.Context, tracker UsageTracker, home logicalcluster.Name) {
	exists, err := tracker.TrackUsages(ctx, home)
	if err != nil {
		klog.FromContext(ctx).Info("the export of the kind Usage can't be read; trying again", "err", err)
	} else if !exists {
		klog.FromContext(ctx).Info("the kind Usage is not published: run krop bootstrap again")
	}
	go func() {
		for !exists || err != nil {
			pause := usagesPause
			if err != nil {
				pause = usagesRetry
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
				exists, err = tracker.TrackUsages(ctx, home)
			}
		}
	}()
}
