package gc

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ManualLoop implements Loop of test/histories.
type ManualLoop struct {
	controller *InstanceController
	shown      map[v1alpha1.ExportKey][]*unstructured.Unstructured
}

func NewManualLoop(controller *InstanceController) ManualLoop {
	controller.queue.ShutDown() // so that it starts no timers
	return ManualLoop{controller, map[v1alpha1.ExportKey][]*unstructured.Unstructured{}}
}

func (m ManualLoop) ShowInstances(export v1alpha1.ExportKey, all []*unstructured.Unstructured) {
	events := m.controller.kind(export).newInstanceEvents()
	before, isListed := m.shown[export]
	for _, last := range before {
		if !slices.ContainsFunc(all, func(stored *unstructured.Unstructured) bool { return stored.GetUID() == last.GetUID() }) {
			events.Deleted(last)
		}
	}
	for _, stored := range all {
		if !slices.Contains(before, stored) {
			events.Added(stored)
		}
	}
	if !isListed {
		events.Listed()
	}
	m.shown[export] = all
}

func (m ManualLoop) ShowChild(export v1alpha1.ExportKey, target v1alpha1.Target, gvr schema.GroupVersionResource, child *unstructured.Unstructured) {
	m.controller.kind(export).checkChild(resourceOn(target, gvr, ""), watch.Added, child)
}

func (m ManualLoop) Pass(ctx context.Context, key v1alpha1.InstanceKey) error {
	r := &reconciler{controller: m.controller, kind: m.controller.kind(key.Export), key: key, background: true}
	r.programs, r.instances = r.kind.serving()
	_, err := r.traced(ctx)
	return err
}

// Sweep checks all candidates in a fixed order, whenever they are due.
func (m ManualLoop) Sweep(ctx context.Context) (err error) {
	m.controller.checkRecords(allExports)
	due := m.controller.candidates.due
	found := slices.SortedFunc(maps.Keys(due), func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.uid, b.uid), cmp.Compare(a.instance, b.instance))
	})
	clear(due)
	for _, export := range slices.SortedFunc(maps.Keys(m.shown), func(a, b v1alpha1.ExportKey) int { return cmp.Compare(a.Name, b.Name) }) {
		own := slices.DeleteFunc(slices.Clone(found), func(c candidate) bool { return c.export != export })
		err = errors.Join(err, m.controller.sweepExport(ctx, export, own))
	}
	return err
}
