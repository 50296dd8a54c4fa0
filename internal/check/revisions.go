package check

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// checkRevisions finds revisions that are left of a blueprint, and those that can't be compiled after a restart.
func (l *look) checkRevisions() {
	l.report.Checked.Revisions = len(l.revisions)
	for _, r := range l.revisions {
		if !slices.ContainsFunc(l.blueprints, func(b *blueprint) bool { return slices.Contains(b.revisions, r) }) {
			l.add(NoBlueprint, r.at, nil, "its blueprint isn't stored")
		}
		for _, kind := range r.Spec.Kinds {
			if kind.SchemaHash != "" && !l.schemas[kind.SchemaHash] {
				l.add(Unreadable, r.at, nil, "the schema of "+kind.Kind+" that it was compiled against isn't stored")
			}
		}
	}
}

func (l *look) checkNewest(b *blueprint) {
	if len(b.revisions) == 0 {
		l.add(Stale, b.at, nil, "it is published, and no revision of it is stored")
		return
	}
	l.checkFunctions(b.at, b.revisions[len(b.revisions)-1])
	newest := b.revisions[len(b.revisions)-1].Spec
	if newest.SpecHash != engine.SpecHash(b.Spec) {
		l.add(Stale, b.at, nil, "its newest revision has another spec")
	}
	if newest.Revision != b.Status.Revision {
		l.add(Stale, b.at, nil, fmt.Sprintf("its status names revision %d, and the newest is %d", b.Status.Revision, newest.Revision))
	}
}

// revisionOf is the revision that an instance's children follow; nil if it isn't stored. Instances that are older than
// revisions have the first.
func revisionOf(i *instance, stored []*revision) *revision {
	for _, r := range stored {
		if r.Spec.Revision == i.Status.Composition.GraphRevision || i.Status.Composition.GraphRevision == 0 {
			return r
		}
	}
	return nil
}

func (l *look) checkRevisionOf(i *instance, of *blueprint) {
	if len(of.revisions) == 0 {
		return // the blueprint has that difference
	}
	own := revisionOf(i, of.revisions)
	if own == nil {
		l.add(Stale, i.at, nil, "the revision that its children follow isn't stored")
		return
	}
	l.checkFunctions(i.at, own)
	state := of.Status.Rollout
	if state == nil { // by an earlier release
		state = rollout.Completed(of.Status.Revision)
	}
	state = rollout.In(state, rollout.Place{Root: rollout.RootOf(i)}) // without its path, an instance can only seem to be in a later stage
	progressing := meta.FindStatusCondition(i.Status.Conditions, v1alpha1.ConditionProgressing)
	isHeld := progressing != nil && (progressing.Reason == v1alpha1.ReasonClaimNotAccepted || progressing.Reason == v1alpha1.ReasonRevisionRejected)
	wanted, _ := rollout.ChoiceOf(i.Annotations)
	if goal := rollout.Goal(state, i.at.cluster, i.UID, wanted, own.Spec.Revision); goal != own.Spec.Revision && !isHeld {
		l.add(Stale, i.at, nil, fmt.Sprintf("its children follow revision %d, and nothing keeps it from revision %d", own.Spec.Revision, goal))
	}
}
