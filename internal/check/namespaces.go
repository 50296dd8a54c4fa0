package check

import (
	"context"
	"maps"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// byNamespace groups the instances of each API by their namespace, so that it is read once.
func byNamespace(instances []*instance) [][]*instance {
	groups := map[v1alpha1.InstanceKey][]*instance{}
	for _, i := range instances {
		key := v1alpha1.InstanceKey{Export: i.export, Cluster: i.at.cluster, Namespace: i.at.namespace}
		groups[key] = append(groups[key], i)
	}
	return slices.Collect(maps.Values(groups))
}

// checkNamespace reports instances of one namespace if that is known not to exist.
func (l *look) checkNamespace(ctx context.Context, instances []*instance) {
	first := instances[0]
	if first.at.namespace == "" || !l.bindings[first.export][first.at.cluster].Bound {
		return
	}
	found, err := l.find(ctx, first, v1alpha1.ComposedResource{
		Target: v1alpha1.TargetConsumer, APIVersion: "v1", Kind: "Namespace", Resource: "namespaces", Name: first.at.namespace,
	})
	if err != nil {
		l.notChecked("namespaces on plane "+l.planeOf(first.at)+" of "+first.export.String(), err)
		return
	}
	for _, i := range instances {
		if found == nil && i.DeletionTimestamp == nil {
			l.add(NoNamespace, i.at, nil, "its namespace doesn't exist")
		}
		if found != nil && i.DeletionTimestamp == nil && deletion.CheckNamespace(i, i.Status.Composition.NamespaceUID, found.GetUID()) != nil {
			l.add(NoNamespace, i.at, nil, "its namespace was deleted and created again")
		}
	}
}
