package check

import (
	"context"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// checkHold reports an instance that is held, or that krop would hold when it starts, and says whether this is one.
func (l *look) checkHold(ctx context.Context, i *instance) bool {
	composition := i.Status.Composition
	if composition.Hold != "" {
		l.add(Held, i.at, nil, "it is older than its children, so krop changes none of them")
		return true
	}
	key := v1alpha1.InstanceKey{Export: i.export, Cluster: i.at.cluster, Namespace: i.Namespace, Name: i.Name}
	for _, row := range composition.Resources {
		found, isLabelled := l.labelled[i.child(row)]
		if !isLabelled && row.UID != "" { // it may have been released
			found, _ = l.find(ctx, i, row) // checkRow reports the error
		}
		if found == nil {
			continue
		}
		hasOtherWriter := row.UID != "" && deletion.OtherWriterOfData(found, i, key, row) != ""
		if hasOtherWriter || deletion.CounterOn(found, i.UID) > composition.Counter {
			l.add(Held, i.at, nil, "it is older than "+engine.Describe(row)+", so krop will hold it instead of turning that back")
			return true
		}
	}
	return false
}
