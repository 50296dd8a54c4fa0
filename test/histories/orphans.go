package histories

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// A ledger on etcd follows a watch. This one has its records in memory, and they are copied to and from the world's objects.

func (w *world) storeOrphan(spec v1alpha1.OrphanSpec) {
	id := orphan.IDOf(spec)
	at, record := key{place: inLedger, name: string(id.UID)}, w.ledger.Get(id)
	if record == nil {
		w.memory.put(deleted, at, nil)
		return
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(record)
	must(err)
	w.memory.put(updated, at, &unstructured.Unstructured{Object: fields})
}

func (w *world) loadLedger() {
	w.ledger = orphan.NewLedger()
	for _, record := range w.memory.objects.orphans() {
		// Only Review adds a record. It is completed before anybody else can read it.
		_, _, err := w.ledger.Review(w.ctx, record.Spec, deletion.Facts{Cause: record.Spec.Cause, Data: v1alpha1.DataHeld, NotEmpty: true}, 0)
		must(err)
		*w.ledger.Get(orphan.IDOf(record.Spec)) = record
	}
}

func (o objects) orphans() (records []v1alpha1.Orphan) {
	for _, at := range o.keys(inLedger, "") {
		var record v1alpha1.Orphan
		must(runtime.DefaultUnstructuredConverter.FromUnstructured(o[at].object.Object, &record))
		records = append(records, record)
	}
	return records
}

// deleteOrphans is one request for all that the API lets go: no crash comes in between.
func (w *world) deleteOrphans() {
	for _, record := range w.memory.objects.orphans() {
		if orphan.IsDeletable(record.Spec) {
			must(w.ledger.Request(w.ctx, orphan.IDOf(record.Spec)))
		}
	}
	w.start(w.memory.objects, w.offer)
}
