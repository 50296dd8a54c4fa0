package migrate

import (
	"context"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// checkOutdated says whether an API may have begun to move although the file says otherwise, as an older copy does. Then the saved
// instances have to stay: a survey would find neither the removed ones nor the children that were handed over.
func (m *migration) checkOutdated(ctx context.Context, a *api, program *engine.Program) (bool, error) {
	if m.replacesKind {
		return false, nil // nothing moves before the kind is deleted
	}
	handed, err := m.findHandedOver(ctx, a, program)
	if err != nil {
		return false, err
	}
	stored, err := m.isStoredByKcp(ctx, a)
	if err != nil {
		return false, err
	}
	a.Begun = !stored
	present, err := m.readInstances(ctx, a)
	if err != nil {
		return false, err
	}
	absent := slices.DeleteFunc(a.pending(), sets.New(present...).Has)
	if stored && len(absent)+len(handed) == 0 {
		return false, nil
	}
	m.changes.add("%s is behind the state of blueprint %s. If there is a newer file, name it by --file.", m.File, a.Blueprint.GetName())
	for _, i := range absent {
		m.changes.add(`kcp no longer stores %s. Unless krop has it, it is created as it was saved. To give it up, set its "done": true.`, i)
	}
	m.reportUnsaved(a, handed)
	return true, nil
}

// handedChildren have the key of the instance that may take them.
type handedChildren map[string][]location

func (m *migration) reportUnsaved(a *api, handed handedChildren) {
	for _, i := range a.Instances {
		if len(i.Children) > 0 {
			delete(handed, a.keyOf(i.Object).String())
		}
	}
	for _, key := range slices.Sorted(maps.Keys(handed)) {
		for _, at := range handed[key] {
			m.changes.add("%s was handed over to the instance %s, but is not in the file. It stays, and nobody manages it.", at, key)
		}
	}
}

// findHandedOver looks at all objects of the children's kinds: those that were handed over have no label to select.
func (m *migration) findHandedOver(ctx context.Context, a *api, program *engine.Program) (handedChildren, error) {
	bindings, err := m.kcp.BindingsTo(ctx, a.exportKey())
	if err != nil {
		return nil, err
	}
	handed, listed := handedChildren{}, sets.New[location]()
	for _, node := range program.Nodes {
		at := location{Target: node.Target, Resource: node.GVR}
		if node.External || listed.Has(at) {
			continue
		}
		if listed.Insert(at); at.Target != v1alpha1.TargetConsumer {
			if err := m.addHandedOver(ctx, handed, v1alpha1.InstanceKey{Export: a.exportKey()}, at); err != nil {
				return nil, err
			}
			continue
		}
		for _, binding := range bindings {
			err := m.addHandedOver(ctx, handed, v1alpha1.InstanceKey{Export: a.exportKey(), Cluster: binding.Cluster}, at)
			if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) { // the consumer may lack the claim or the kind
				return nil, err
			}
		}
	}
	return handed, nil
}

func (m *migration) addHandedOver(ctx context.Context, to handedChildren, of v1alpha1.InstanceKey, at location) error {
	objects, err := m.list(ctx, of, at, "!"+v1alpha1.LabelInstanceUID)
	for _, object := range objects {
		if key := object.GetAnnotations()[v1alpha1.AnnotationReleasedBy]; strings.HasPrefix(key, of.Export.String()+"|"+of.Cluster.String()) {
			to[key] = append(to[key], location{at.Target, at.Resource, object.GetNamespace(), object.GetName()})
		}
	}
	return err
}

// checkDeleted finds instances that were moved with a newer copy of the file, and deleted since.
func (m *migration) checkDeleted(ctx context.Context, a *api) {
	for _, i := range a.pending() {
		mayExist := func(c child) bool {
			live, _, err := m.get(ctx, a.keyOf(i.Object), c.location)
			return live != nil || err != nil // the steps report errors, after they have waited for kcp
		}
		if len(i.Children) > 0 && !slices.ContainsFunc(i.Children, mayExist) {
			m.changes.add(`All children of %s are gone, and it gets new ones. If it was deleted on purpose, set its "done": true.`, i)
		}
	}
}
