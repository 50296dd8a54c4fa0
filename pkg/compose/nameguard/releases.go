package nameguard

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// identityOf is empty unless the children of a node are releases with data, or say what such a release installs.
func identityOf(node *engine.Node) []knownkinds.Part {
	if node.Identity == nil {
		return nil
	}
	return node.Identity.Parts
}

// reinstallation is nil unless the child is a release with data, and the next write makes its controller uninstall it.
func (g childGuard) reinstallation() (rename *Rename) {
	identity := identityOf(g.node.Node)
	if len(identity) == 0 || !g.changesTemplate() {
		return nil
	}
	next := g.withFieldsOfOthers()
	for _, part := range identity {
		change := reservation.Change{Part: part.Of, From: part.Value.Text(g.live), To: part.Value.Text(next)}
		isKnown := change.From != "" && change.To != ""
		if !isKnown || change.From == change.To || part.HarmlessWhen.Holds(next) {
			continue
		}
		if rename == nil {
			rename = &Rename{Change: change, Uninstalls: true}
		}
		rename.Hash = engine.HashOf(fmt.Sprintf("%s%q", rename.Hash, change))
	}
	return rename
}

// withFieldsOfOthers is the planned child with the fields of the spec that its write leaves, as in a release that was adopted.
func (g childGuard) withFieldsOfOthers() *unstructured.Unstructured {
	next := g.node.WithExternal(g.child.Object, g.live).DeepCopy()
	manager := engine.FieldManager(types.UID(g.live.GetLabels()[v1alpha1.LabelInstanceUID]))
	own, _, err := managedfields.Split(g.live.GetManagedFields(), manager)
	if err != nil || own.Empty() {
		return next
	}
	present, _, _ := unstructured.NestedMap(g.live.Object, "spec")
	for name, value := range present {
		_, isPlanned, _ := unstructured.NestedFieldNoCopy(next.Object, "spec", name)
		if !isPlanned && !managedfields.OwnsAny(own, fieldpath.MakePathOrDie("spec", name)) {
			_ = unstructured.SetNestedField(next.Object, value, "spec", name) // the API server rejects a spec of another type
		}
	}
	return next
}
