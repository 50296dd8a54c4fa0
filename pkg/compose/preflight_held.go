package compose

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
)

// admitHeld lets a write be stored with the hold. As in a pause, the inventory stays, and only learns what the user has asked for.
func (p *preflight) admitHeld(result *Result, rows []v1alpha1.ComposedResource, held *hold) (*Result, error) {
	composition, err := engine.CompositionOf(result.Instance)
	if err != nil {
		return nil, err
	}
	if len(composition.Resources) == 0 { // a new instance needs its revision and its host, and the sweep spares what it lists
		composition = p.report.composition(result.Plan, asUnwritten(rows))
	}
	copyCauses(composition.Resources, rows)
	result.Warnings = append(result.Warnings, held.message())
	return result, setStatus(result.Instance, held.status(p.scope.request, composition))
}

// asUnwritten takes the results of dry runs out of rows.
func asUnwritten(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	rows = slices.Clone(rows)
	for i := range rows {
		if row := &rows[i]; row.Name != "" {
			row.State, row.WaitingFor = v1alpha1.StatePending, ""
			pass.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: engine.Describe(*row) + " " + engine.NotWrittenYet}.PutInto(row)
		}
	}
	return rows
}

// onlyIfConfirmed turns the changes of a held instance into those of its confirmation. None of them happens without that.
func onlyIfConfirmed(changes *v1alpha1.Changes, rows []v1alpha1.ComposedResource) *v1alpha1.Changes {
	for i := range changes.Children {
		child := &changes.Children[i]
		if child.Action == v1alpha1.ActionWait {
			continue
		}
		child.Anyway, child.Message = false, "only if you confirm the restore, since the instance is held"
		if slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool {
			return row.ID == child.ID && row.HoldsData != v1alpha1.DataNone
		}) {
			child.Message += ". This child holds data"
		}
		for j := range child.Fields {
			child.Fields[j].Anyway = false
		}
	}
	return changes
}
