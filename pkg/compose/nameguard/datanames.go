package nameguard

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// DataNamesOf returns the rules that identify the data of a child. Its node may be nil. Callers must not change the result.
func DataNamesOf(node *engine.Node, kind schema.GroupVersionKind) []knownkinds.Rule {
	if node == nil {
		return knownkinds.DataNames(kind)
	}
	return node.DataNames
}

// Lasting returns the rules whose names may stay reserved when a child is gone. Its node may be nil.
func Lasting(node *engine.Node, kind schema.GroupVersionKind) (rules []knownkinds.Rule) {
	if node == nil {
		return knownkinds.Rules(kind, v1alpha1.CategoryManaged)
	}
	for _, reserved := range slices.Concat(node.Reserved, node.AlsoReserved) {
		if !reserved.IsList() {
			rules = append(rules, reserved.Rule)
		}
	}
	return rules
}

// Rename is a write after which a child names other data.
type Rename struct {
	reservation.Change
	// Hash identifies the new names.
	Hash string
	// Uninstalls says that a release loses its objects.
	Uninstalls bool
}

// String is for the instance's user.
func (r Rename) String() string {
	if r.Uninstalls {
		return fmt.Sprintf("its %s from %q to %q, which uninstalls the release", r.Part, engine.Truncated(r.From), engine.Truncated(r.To))
	}
	return fmt.Sprintf("the %s of its data from %q to %q", r.Part, engine.Truncated(r.From), engine.Truncated(r.To))
}

// Consequence is a sentence about the present data.
func (r Rename) Consequence() string {
	if r.Uninstalls {
		return "The present data is lost, except on volume claims that the chart leaves"
	}
	return "krop neither moves nor deletes the present data"
}

// MayRename says whether RenameOf can find anything for the children of a node.
func MayRename(node *engine.Node) bool {
	return len(node.DataNames) > 0 || len(identityOf(node)) > 0
}

// RenameOf compares a planned child with the existing object, which may be nil. It returns nil if the child keeps its data.
func RenameOf(node *engine.NodePlan, child engine.Child, live *unstructured.Unstructured) (rename *Rename) {
	g := childGuard{node: node, child: child, live: live}
	rename = g.reinstallation()
	for _, rule := range node.DataNames {
		change, differs := g.changeOf(rule)
		if !differs || reservation.OnlyObserves(g.written(rule), rule) {
			continue
		}
		rename = cmp.Or(rename, &Rename{Change: change})
		rename.Hash = engine.HashOf(fmt.Sprintf("%s%q", rename.Hash, change))
	}
	return rename
}

// leaves says whether the next write leaves the child's data behind. To only observe it does so too.
func (g childGuard) leaves(rule knownkinds.Rule) bool {
	_, differs := g.changeOf(rule)
	return differs
}

// changesTemplate is false for a write that only reverts what somebody else has done to the child.
func (g childGuard) changesTemplate() bool {
	return g.live != nil && g.live.GetDeletionTimestamp() == nil && pass.DesiredHash(g.live) != pass.DesiredHash(g.child.Object)
}

func (g childGuard) changeOf(rule knownkinds.Rule) (_ reservation.Change, differs bool) {
	if !g.changesTemplate() {
		return reservation.Change{}, false
	}
	present, _ := reservation.ExternalsOf(g.live, rule)
	if len(present) == 0 || !reservation.Exists(g.live, rule) {
		return reservation.Change{}, false
	}
	planned, _ := reservation.ExternalsOf(g.written(rule), rule)
	if len(planned) == 0 {
		return present[0].ChangeTo(reservation.External{})
	}
	return present[0].ChangeTo(planned[0])
}

// RenameIn is RenameOf for the child of a plan that has a key. It is also nil if the plan lacks that child.
func RenameIn(program *engine.Program, plan *engine.Plan, key v1alpha1.ObjectKey, live *unstructured.Unstructured) *Rename {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if child.Key == key {
				return RenameOf(&plan.Nodes[i], child, live)
			}
		}
	}
	return nil
}
