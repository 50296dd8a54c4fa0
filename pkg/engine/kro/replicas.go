package kro

import (
	"slices"
	"strings"

	"github.com/google/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

var replicasPath = strings.Join(workloads.ReplicasPath, ".")

// Replicas implements engine.Evaluation.
func (ev *evaluation) Replicas(id v1alpha1.NodeID) map[types.NamespacedName]int64 {
	n := ev.graph.nodes[id]
	at := slices.IndexFunc(n.template.fields, func(field templateField) bool { return field.path == replicasPath })
	if at < 0 || !ev.readsOnlyInstance(n, n.template.fields[at]) {
		return nil
	}
	names, err := ev.Names(id)
	if err != nil {
		return nil
	}
	replicas := map[types.NamespacedName]int64{}
	_ = ev.step(id, func() error { // the template reports a failure once it is rendered
		scopes, err := ev.combinations(n)
		for i, scope := range scopes {
			value, _ := ev.fieldValue(n, n.template.fields[at], scope, map[string]ref.Val{})
			if number, isNumber := value.(int64); isNumber {
				replicas[names[i]] = number
			}
		}
		return err
	})
	return replicas
}

func (ev *evaluation) readsOnlyInstance(n *node, field templateField) bool {
	readsNode := func(e *expression) bool {
		return slices.ContainsFunc(e.references, func(name string) bool { return ev.graph.nodes[v1alpha1.NodeID(name)] != nil })
	}
	if field.readsOwnName || readsNode(field.expression) {
		return false
	}
	return !field.perItem || !slices.ContainsFunc(n.axes, func(a axis) bool { return readsNode(a.list) })
}
