package blueprint

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// origin is the revision that an instance has, compared with the edit.
type origin struct {
	program *engine.Program
	// risks is nil if the comparison is not possible.
	risks map[v1alpha1.NodeID]engine.Risk
	// awaited are the risks of the present revision, which the instance may not have yet.
	awaited map[v1alpha1.NodeID]engine.Risk
}

// risk is what the edit may do to a child.
func (o origin) risk(row v1alpha1.ComposedResource) engine.Risk {
	if o.risks == nil {
		return engine.RiskReplaced
	}
	return o.risks[o.program.CurrentID(v1alpha1.NodeID(row.ID))]
}

// isAllowed says whether the present revision takes a child with a consent. An instance that skips revisions, as a protected one may, must
// not make each later edit ask again. A consent ends if its change is rolled back.
func (p *preview) isAllowed(from origin, row v1alpha1.ComposedResource) bool {
	hasConsent := p.revisions.newest().AllowDataLoss[row.ID] > max(from.program.Revision, 1)
	return hasConsent && from.awaited[from.program.CurrentID(v1alpha1.NodeID(row.ID))] != engine.RiskNone
}

// originOf compares each revision only once. It is not safe for concurrent use.
func (p *preview) originOf(ctx context.Context, instance *unstructured.Unstructured, composition v1alpha1.Composition) origin {
	if p.served.TeardownOnly {
		return origin{program: engine.Uncompiled(p.resources, composition.Resources)}
	}
	if composition.PendingRevision != 0 { // its children may be of either revision
		return origin{program: p.programOf(ctx, instance)}
	}
	found, isKnown := p.origins[composition.GraphRevision]
	if isKnown {
		return found
	}
	found.program = p.programOf(ctx, instance)
	// The resources are the revision's: the stored blueprint may be ahead of all revisions, for example while it is paused.
	if found.program.Revision == composition.GraphRevision {
		own := engine.Edition{Program: found.program, Resources: p.revisions.resourcesOf(composition.GraphRevision)}
		found.risks = engine.Risks(own, engine.Edition{Program: p.edited, Resources: p.editedResources})
		if present := p.served.Program; present.Revision != composition.GraphRevision {
			found.awaited = engine.Risks(own, engine.Edition{Program: present, Resources: p.revisions.resourcesOf(present.Revision)})
		}
	}
	p.origins[composition.GraphRevision] = found
	return found
}

// programOf is the served program if the instance's own can't be loaded.
func (p *preview) programOf(ctx context.Context, instance *unstructured.Unstructured) *engine.Program {
	choice, err := p.served.Programs.For(ctx, instance, false)
	if err != nil {
		return p.served.Program
	}
	return choice.Program
}

// renaming returns, by resource, a change of an outside name that the edit causes.
func (p *preview) renaming(ctx context.Context, result *compose.Result, of candidate) map[string]*nameguard.Rename {
	renamed := map[string]*nameguard.Rename{}
	unedited := sync.OnceValue(func() *compose.Result { return p.planUnedited(ctx, of) })
	for _, row := range of.data {
		live := result.Seen[row.Key()]
		rename := nameguard.RenameIn(p.edited, result.Plan, row.Key(), live)
		if rename == nil || fate.AllowsNames(row, rename.Hash) {
			continue
		}
		// The same change without the edit has another cause, even if the instance's status does not say so yet.
		if unedited() != nil {
			before := nameguard.RenameIn(of.origin.program, unedited().Plan, row.Key(), live)
			if before != nil && before.Hash == rename.Hash {
				continue
			}
		}
		renamed[row.ID] = rename
	}
	return renamed
}

// planUnedited plans an instance with its own revision. It returns nil if there is no plan.
func (p *preview) planUnedited(ctx context.Context, of candidate) *compose.Result {
	if p.served.TeardownOnly {
		return nil
	}
	result, _ := p.planWith(ctx, of.origin.program, of.instance) // a rejection has a plan too
	return result
}
