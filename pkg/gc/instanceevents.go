package gc

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// instanceEvents is the informer.Index for one storage of a kind's instances. It updates the kind's index, and enqueues.
type instanceEvents struct {
	kind *servedKind
	// unlisted were in the index before the present list began, and have not been listed yet. Requests add to the index too, so it may have
	// instances that no watch has seen, and some that are newer than the list.
	unlisted map[types.UID]v1alpha1.InstanceKey
}

func (k *servedKind) newInstanceEvents() *instanceEvents {
	return &instanceEvents{kind: k, unlisted: k.index.all()}
}

func (e *instanceEvents) Added(instance *unstructured.Unstructured) {
	delete(e.unlisted, instance.GetUID())
	if e.kind.listed.Load() {
		e.kind.controller.orders.begin(registry.KeyOf(e.kind.export, instance), instance)
	}
	e.put(instance)
}

func (e *instanceEvents) Modified(instance *unstructured.Unstructured) {
	e.kind.controller.orders.end(registry.KeyOf(e.kind.export, instance))
	e.put(instance)
}

func (e *instanceEvents) put(instance *unstructured.Unstructured) {
	k := e.kind
	k.controller.config.Owners.Put(k.export, instance)
	k.controller.config.Usages.Put(instance)
	why := changed(versionOf(instance))
	why.background = !k.listed.Load() // a start is no event
	if why.background {
		k.postpone(instance)
	}
	k.controller.enqueue(k.put(instance), why)
}

func (e *instanceEvents) Deleted(last *unstructured.Unstructured) { e.kind.instanceDeleted(last) }

func (e *instanceEvents) Interrupted() {
	e.unlisted = e.kind.index.all()
	e.kind.controller.config.Owners.Listed(e.kind.export, false)
}

// Listed only forgets the instances that are missing. Nobody is known to have asked for their deletion, so nothing goes with them.
func (e *instanceEvents) Listed() {
	k := e.kind
	k.forgetAll(e.unlisted)
	e.unlisted = nil
	k.listed.Store(true)
	k.controller.config.Owners.Listed(k.export, true)
	k.watches.update.ask()
	k.checkAllBindings()
}
