package operations

import (
	"context"
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// sweep deletes the records of objects that are no longer observed, after their deletion has got its run. All observed ones are tracked.
func (p *pass) sweep(ctx context.Context, observed map[types.UID]observation) error {
	if p.isSwept && len(p.tracked) == len(observed) || p.op.Spec.Suspend && p.op.watchesAlso(v1alpha1.WatchedDeleted) {
		return nil
	}
	maps.DeleteFunc(p.tracked, func(uid types.UID, _ *tracked) bool {
		_, exists := observed[uid]
		return !exists
	})
	err := p.forgetChanges(ctx, func(uid types.UID) (bool, error) {
		if p.tracked[uid] != nil || uid == startRecord {
			return true, nil
		}
		return false, p.triggerByDeletion(ctx, uid)
	})
	p.isSwept = err == nil
	return err
}

// triggerByDeletion starts no run for an object that still exists, or that an earlier spec has watched.
func (p *pass) triggerByDeletion(ctx context.Context, uid types.UID) error {
	if !p.op.watchesAlso(v1alpha1.WatchedDeleted) {
		return nil
	}
	last, err := p.readRecord(ctx, uid)
	if err != nil || last.Name == "" || !strings.HasPrefix(last.Value, p.op.trigger()+":") {
		return err
	}
	object := v1alpha1.RunObject{Namespace: last.Namespace, Name: last.Name, UID: uid}
	if live, err := p.readWatched(ctx, object); err != nil || live != nil && live.GetUID() == uid {
		return err
	}
	run := newRun(p.op.Operation, p.op.RunName(v1alpha1.TriggerChange, string(uid), string(v1alpha1.WatchedDeleted)), v1alpha1.TriggerChange, p.now)
	run.Spec.Change, run.Spec.Watched, run.Spec.WatchedDeleted = last.Change+1, &object, true
	return p.create(ctx, run)
}
