package histories

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Loop is a controller of instances that only acts when it is called.
type Loop interface {
	// ShowInstances and ShowChild stand in for the watches.
	ShowInstances(export v1alpha1.ExportKey, all []*unstructured.Unstructured)
	ShowChild(export v1alpha1.ExportKey, target v1alpha1.Target, gvr schema.GroupVersionResource, child *unstructured.Unstructured)
	Pass(ctx context.Context, key v1alpha1.InstanceKey) error
	Sweep(ctx context.Context) error
}

// round gives each instance a pass, sweeps, and runs the host's controllers. The errors are those that krop would retry.
func (w *world) round() error {
	var errs []error
	for _, at := range w.memory.keys(inStore, "") {
		if instance := w.memory.entry(at).object; instance != nil {
			errs = append(errs, w.loop.Pass(w.ctx, registry.KeyOf(exportOf(at.resource), instance)))
		}
	}
	w.showInstances()
	w.showChildren(v1alpha1.TargetHost, w.memory.keys(onHost, ""))
	w.showChildren(v1alpha1.TargetConsumer, w.memory.keys(inStore, vaults))
	errs = append(errs, w.loop.Sweep(w.ctx))
	w.runHost()
	return errors.Join(errs...)
}

func (w *world) showInstances() {
	for _, served := range w.offer.served {
		var all []*unstructured.Unstructured
		for _, at := range w.memory.keys(inStore, served.Kind.GVR().Resource) {
			all = append(all, w.memory.entry(at).object)
		}
		w.loop.ShowInstances(served.Export, all)
	}
}

// showChildren selects by the label that krop's watches select by.
func (w *world) showChildren(target v1alpha1.Target, keys []key) {
	for _, at := range keys {
		object := w.memory.entry(at).object
		if blueprint := text(object, "metadata", "labels", v1alpha1.LabelBlueprint); blueprint != "" {
			w.loop.ShowChild(exportOf(blueprint), target, object.GroupVersionKind().GroupVersion().WithResource(at.resource), object)
		}
	}
}
