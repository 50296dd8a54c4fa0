package cli

import (
	"errors"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

// listedReads is where the compiler cuts off Node.Reads. A node with that many may read more.
const listedReads = 10

// knownValues says which fields of a simulation's objects a server would have too. An expression that needs a missing field waits.
// But one with a fallback, such as service.spec.?clusterIP.orValue(""), goes on, and may fail only because there is no server.
type knownValues struct {
	observed engine.Observed
	// nodes are those that read only known values.
	nodes map[v1alpha1.NodeID]engine.NodePlan
}

// knownPart returns the nodes and the status error of a simulated plan that follow from known values alone.
func knownPart(plan *engine.Plan, observed engine.Observed) *engine.Plan {
	known := knownValues{observed: observed, nodes: map[v1alpha1.NodeID]engine.NodePlan{}}
	part := &engine.Plan{}
	for _, node := range plan.Nodes { // each comes after those that it reads
		if len(node.Reads) >= listedReads || !known.hasAll(node.Reads) {
			continue
		}
		known.nodes[node.ID] = node
		isOfReadyWhen := node.Outcome == engine.Desired
		if isOfReadyWhen && !known.explains(plan, node.Err) {
			node.Err = nil
		}
		part.Nodes = append(part.Nodes, node)
	}
	if failure, _ := errors.AsType[*engine.ExpressionError](plan.StatusError); known.explains(plan, failure) {
		part.StatusError = plan.StatusError
	}
	return part
}

// explains says that a failed expression of the status or of a readyWhen reads only known values. failure may be nil.
func (k knownValues) explains(plan *engine.Plan, failure *engine.ExpressionError) bool {
	if failure == nil || failure.Expression == "" {
		return false
	}
	// kro.Reads takes resources, so the expression becomes one without an ID. Variables and a collection's items count as unknown.
	resources := []v1alpha1.Resource{{IncludeWhen: []string{"${" + failure.Expression + "}"}}, {ID: variables.Root}, {ID: "each"}}
	for _, node := range plan.Nodes {
		resources = append(resources, v1alpha1.Resource{ID: string(node.ID)})
	}
	return k.hasAll(kro.Reads(resources)[""])
}

func (k knownValues) hasAll(reads []string) bool {
	return !slices.ContainsFunc(reads, func(read string) bool { return !k.has(read) })
}

// has takes a path such as settings.data.port. Maps and lists are unknown, since a server may add to them.
func (k knownValues) has(read string) bool {
	id, path, _ := strings.Cut(read, ".")
	node, isKnown := k.nodes[v1alpha1.NodeID(id)]
	if !isKnown || isStandIn(node.Node, path) {
		return false
	}
	objects := slices.Clone(node.Found)
	for _, child := range node.Children {
		objects = append(objects, k.observed[child.Key])
	}
	if len(objects) != 1 {
		return false
	}
	value, found, _ := unstructured.NestedFieldNoCopy(objects[0].Object, strings.Split(path, ".")...) // not found if it fails
	kind := reflect.ValueOf(value).Kind()
	return found && kind != reflect.Map && kind != reflect.Slice
}

func isStandIn(node *engine.Node, path string) bool {
	isGenerated := slices.ContainsFunc(node.Generated, func(key engine.GeneratedKey) bool { return path == "data."+key.Name })
	return isGenerated || path == "metadata.uid" || path == "metadata.creationTimestamp"
}
