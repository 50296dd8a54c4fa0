package blueprint

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// maxUndeclared is how many instances an edit plans only for a warning. They are a random sample, and must not slow down each edit.
const maxUndeclared = 20

// undeclaredIn returns the custom resources without holdsData and without a sign of data.
func undeclaredIn(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	return slices.DeleteFunc(slices.Clone(rows), func(row v1alpha1.ComposedResource) bool {
		return !fate.IsUndeclared(row) || row.UID == "" || row.Cause != ""
	})
}

// withSigns counts undeclared children as data if their objects have a sign of state that no pass has recorded yet.
func (c candidate) withSigns(live engine.Observed) candidate {
	c.data = slices.Clone(c.data)
	for _, row := range c.undeclared {
		fate.Listed(row, nil, live[row.Key()]).Class().PutInto(&row)
		if fate.NeedsConsent(row) {
			c.data = append(c.data, row)
		}
	}
	return c
}

// worthPlanning are the instances that may lose data, and some that may lose undeclared children.
func worthPlanning(candidates []candidate) (worth []candidate) {
	left := maxUndeclared
	for _, each := range candidates {
		if len(each.data) > 0 {
			worth = append(worth, each)
		} else if len(each.undeclared) > 0 && left > 0 {
			worth, left = append(worth, each), left-1
		}
	}
	return worth
}

func warnOfDropped(ctx context.Context, sum *summary) {
	for _, id := range sets.List(sum.dropped) {
		if sum.lost[id] == nil {
			warning.AddWarning(ctx, "", fmt.Sprintf("the change drops objects of resource %q, which has no holdsData: krop may delete them with any data that they hold", id))
		}
	}
}
