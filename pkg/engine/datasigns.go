package engine

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Whether a custom resource holds data also depends on the object and on its instance. DataMarkOf only knows the blueprint.

// builtInGroups are those of kube-apiserver that end in .k8s.io. Custom resources may end so too, as volume snapshots do.
var builtInGroups = sets.New(
	"admissionregistration", "apiextensions", "apiregistration", "authentication", "authorization", "certificates", "coordination", "discovery",
	"events", "flowcontrol.apiserver", "internal.apiserver", "networking", "node", "rbac.authorization", "resource", "scheduling", "storage",
	"storagemigration",
)

// IsCustom says whether an API group is none of Kubernetes' own.
func IsCustom(group string) bool {
	name, isReserved := strings.CutSuffix(group, ".k8s.io")
	return strings.Contains(group, ".") && !(isReserved && builtInGroups.Has(name))
}

// DataFinding says whether a child holds data, and how krop knows.
type DataFinding struct {
	Mark  v1alpha1.DataMark
	Basis v1alpha1.DataBasis
}

var (
	detectedData = DataFinding{v1alpha1.DataHeld, v1alpha1.DataDetected}
	presumedData = DataFinding{v1alpha1.DataHeld, v1alpha1.DataPresumed}
)

// DataInRow is what the inventory says of a child.
func DataInRow(row v1alpha1.ComposedResource) DataFinding {
	return DataFinding{row.HoldsData, row.DataBasis}
}

func hasDataBasis(resource schema.GroupResource) bool {
	return IsCustom(resource.Group) || IsContainer(v1alpha1.ObjectKey{GroupResource: resource})
}

// dataInBlueprint is what is known without an instance.
func (n *Node) dataInBlueprint() DataFinding {
	switch {
	case !hasDataBasis(n.GVR.GroupResource()):
		return DataFinding{Mark: DataMarkOf(n)}
	case n.Data != nil:
		return DataFinding{DataMarkOf(n), v1alpha1.DataDeclared}
	default:
		return DataFinding{DataMarkOf(n), v1alpha1.DataDetected}
	}
}

// mayShowData says whether objects of the node can hold data although the blueprint doesn't show it.
func (n *Node) mayShowData() bool { return !n.External && n.dataInBlueprint().IsOpen() }

// mayBePresumedData leaves out what the author lets krop replace: otherwise a consumer could stop a rollout.
func (n *Node) mayBePresumedData() bool { return n.mayShowData() && !n.UpdatePolicy.Replaces() }

// IsOpen says whether a look at the object may still find data.
func (d DataFinding) IsOpen() bool {
	return d.Basis == v1alpha1.DataDetected && d.Mark != v1alpha1.DataHeld
}

// hasControllersFinalizer says whether a controller has something to clean up when the object goes. It may be nil.
func hasControllersFinalizer(live *unstructured.Unstructured) bool {
	return live != nil && slices.ContainsFunc(live.GetFinalizers(), func(name string) bool {
		return !strings.HasPrefix(name, v1alpha1.Prefix) && name != metav1.FinalizerDeleteDependents && name != metav1.FinalizerOrphanDependents
	})
}

// Reviewed checks a stored finding again before a deletion. It never finds less data. The "no data" of an earlier release only stands if the
// node confirms it. node and live may be nil.
func (d DataFinding) Reviewed(resource schema.GroupResource, node *Node, live *unstructured.Unstructured) DataFinding {
	switch isUnchecked := d.Basis == "" && hasDataBasis(resource); {
	case !isUnchecked, d.Mark != v1alpha1.DataNone && d.Mark != v1alpha1.DataAssumed:
	case node != nil && (d.Mark == v1alpha1.DataNone || HoldsData(node)):
		d = node.dataInBlueprint()
	case d.Mark == v1alpha1.DataNone:
		d.Mark = v1alpha1.DataHeld
	}
	if d.IsOpen() && hasControllersFinalizer(live) {
		return detectedData
	}
	return d
}

// NodeOf returns the node that writes children with this id and resource; nil if there is none.
func (p *Program) NodeOf(id string, resource schema.GroupResource) *Node {
	if node := p.node(v1alpha1.NodeID(id)); node != nil && !node.External && node.GVR.GroupResource() == resource {
		return node
	}
	return nil
}

// ReviewData brings the rows up to date that don't know yet that their children hold data, with their policies. observed may be nil.
func (p *Program) ReviewData(instance *unstructured.Unstructured, rows []v1alpha1.ComposedResource, observed Observed) {
	set := func(row *v1alpha1.ComposedResource, found DataFinding) {
		if found.Mark != row.HoldsData && !row.DeletionPolicy.Keeps() {
			row.DeletionPolicy = p.DataPolicyOf(instance)
		}
		row.HoldsData, row.DataBasis = found.Mark, found.Basis
	}
	var open []*v1alpha1.ComposedResource
	for i := range rows {
		if row, key := &rows[i], rows[i].Key(); row.Name != "" && hasDataBasis(key.GroupResource) {
			node := p.NodeOf(row.ID, key.GroupResource)
			set(row, DataInRow(*row).Reviewed(key.GroupResource, node, observed[key]))
			if DataInRow(*row).IsOpen() && !isLeaving(*row) && (node == nil || node.mayBePresumedData()) {
				open = append(open, row)
			}
		}
	}
	if len(open) > 0 && p.guardsData(instance) && !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool {
		return row.Name != "" && !isLeaving(row) && DataInRow(row).isKnownData(row.Key())
	}) {
		for _, row := range open {
			set(row, presumedData)
		}
	}
}

// guardsData says whether the instance's user has said that it has something to lose.
func (p *Program) guardsData(instance *unstructured.Unstructured) bool {
	return v1alpha1.IsProtected(instance) || instance.GetAnnotations()[v1alpha1.AnnotationInstanceProtected] == "true" || p.DataPolicyOf(instance).Keeps()
}

// isKnownData says whether this child can be what the user guards. A container only stands for what is in it.
func (d DataFinding) isKnownData(child v1alpha1.ObjectKey) bool {
	return d.Mark != v1alpha1.DataNone && d != presumedData && !IsContainer(child)
}

// DataFound says whether the node's children hold data in this instance.
func (n *NodePlan) DataFound() DataFinding { return cmp.Or(n.data, n.dataInBlueprint()) }

// showsData says whether a child has a sign of state, or has had one.
func (p *planner) showsData(node *Node, child v1alpha1.ObjectKey) bool {
	return node.mayShowData() && (hasControllersFinalizer(p.observed[child]) || DataInRow(p.storedRow(child)) == detectedData)
}

// findData is called when all nodes are visited. A sign on one child counts for all of its node.
func (p *planner) findData() {
	program, instance, hasData := p.naming.program, p.naming.instance, false
	set := func(node *NodePlan, found DataFinding) {
		if node.data = found; !node.DeletionPolicy.Keeps() {
			node.DeletionPolicy = program.DataPolicyOf(instance)
		}
	}
	for i := range p.nodes {
		node := &p.nodes[i]
		if slices.ContainsFunc(node.Children, func(child Child) bool { return p.showsData(node.Node, child.Key) }) {
			set(node, detectedData)
		}
		hasData = hasData || len(node.Children) > 0 && node.DataFound().isKnownData(node.Children[0].Key)
	}
	for i := range p.nodes {
		if node := &p.nodes[i]; !hasData && node.mayBePresumedData() && program.guardsData(instance) {
			set(node, presumedData)
		}
	}
}
