package compose

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// markAnyway marks what krop would also do for the stored instance: revert what somebody else has changed, create what somebody has
// deleted, follow an object that the instance reads.
func (p *preflight) markAnyway(ctx context.Context, changed []compared) {
	if !p.scope.mode.isUpdate || len(changed) == 0 {
		return
	}
	anyway := map[child]compared{}
	for _, each := range p.changesAnyway(ctx) {
		anyway[each.child] = each
	}
	for _, each := range changed {
		before, is := anyway[each.child]
		if !is || each.Action == v1alpha1.ActionWait || each.Action != before.Action {
			continue
		}
		edited := editedFields(before.after, each.after)
		each.Anyway = len(edited) == 0
		for i := range each.Fields {
			each.Fields[i].Anyway = !each.Anyway && !edited[each.Fields[i].Path]
		}
	}
}

// changesAnyway is what krop would do for the stored instance.
func (p *preflight) changesAnyway(ctx context.Context) []compared {
	stored, plan := p.work.trial(ctx, p.scope.request.stored(), false)
	if stored == nil {
		return nil // its inventory can't be read, which the caller has noticed
	}
	changed, _ := newPreflight(stored).compare(plan, stored.report.describeRows(plan))
	return changed
}

// editedFields are the paths in which a child would differ because of the write. Either is nil if the child would be deleted.
func editedFields(before, after *unstructured.Unstructured) map[string]bool {
	edited := map[string]bool{}
	if before == nil || after == nil {
		return edited
	}
	for _, field := range engine.Diff(before, after) {
		edited[field.Path] = true
	}
	return edited
}
