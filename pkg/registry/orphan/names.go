package orphan

import (
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// The record of a name only shows a reservation, which pkg/compose/reservation keeps. No controller of objects sees it.

// SubscribeToNames is Subscribe for the records of names.
func (l *Ledger) SubscribeToNames(changed func(reservation string)) { l.nameChanged = changed }

// NamesOf returns the records that show a reservation.
func (l *Ledger) NamesOf(reservation string) (found []*v1alpha1.Orphan) {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	for id := range l.indexes.byReservation[reservation] {
		found = append(found, l.records[id])
	}
	return found
}

// CountNames counts the names that stay with a consumer of an export.
func (l *Ledger) CountNames(export v1alpha1.ExportKey, consumer logicalcluster.Name) int {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	return len(l.indexes.names[consumerKey{export, consumer}])
}

// SetNames makes these the only records of a reservation. One that exists stays as it is.
func (l *Ledger) SetNames(ctx context.Context, reservation string, specs []v1alpha1.OrphanSpec) error {
	wanted := sets.New[ID]()
	for _, spec := range specs {
		wanted.Insert(IDOf(spec))
		if l.Get(IDOf(spec)) != nil {
			continue
		}
		spec.Cause, spec.Kept, spec.Since = v1alpha1.CauseDataLeft, v1alpha1.KeptData, metav1.Now().Rfc3339Copy()
		spec.Name = new(*spec.Name)
		spec.Name.Value, spec.Name.Within = engine.Truncated(spec.Name.Value), engine.Truncated(spec.Name.Within)
		if err := l.write(ctx, nil, spec); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("recording a name: %w", err)
		}
	}
	var errs []error
	for _, record := range l.NamesOf(reservation) {
		if id := IDOf(record.Spec); !wanted.Has(id) {
			errs = append(errs, l.Forget(ctx, id))
		}
	}
	return errors.Join(errs...)
}
