package footprint

import (
	"context"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// KeptRevisions is how many revisions of a blueprint are stored if no instance has an earlier one.
	KeptRevisions = 14
	// maxRevisions bounds the revisions that a blueprint can reach without room. Those beyond KeptRevisions are for instances that stay behind.
	maxRevisions = 20
	// revisionsShare lets a full workspace add revisions until all of them take half of its budget.
	revisionsShare = 2
	// spareEdits are the revisions that each blueprint gets beyond that share, so that it can still be repaired. After these, one more may
	// undo a bad repair.
	spareEdits = 2
)

// Blueprint is what only the admission of a blueprint knows about its write.
type Blueprint interface {
	// Program is the one that the write is going to publish; nil if there is none.
	Program() *engine.Program
	// Rollbacks returns the stored revisions, the oldest first, each with the graph that a rollback would give the blueprint.
	Rollbacks(ctx context.Context, stored *v1alpha1.ResourceGraphDefinition) ([]v1alpha1.GraphRevisionSpec, error)
}

type blueprintKey struct{}

// WithBlueprint returns the context for a create or an update of a blueprint. Without it, each new graph needs room.
func WithBlueprint(ctx context.Context, write Blueprint) context.Context {
	return context.WithValue(ctx, blueprintKey{}, write)
}

// blueprintIn is nil for the write of another kind.
func blueprintIn(ctx context.Context) Blueprint {
	write, _ := ctx.Value(blueprintKey{}).(Blueprint)
	return write
}

// changeOfBlueprint compares a blueprint with all that it can go back to. So a repair needs no room.
func changeOfBlueprint(ctx context.Context, object, old *unstructured.Unstructured, served Programs) (change, error) {
	whole, content := graphHashes(object)
	oldWhole, oldContent := graphHashes(old)
	edit, err := changeOfObject(object, old)
	if err != nil {
		return change{}, err
	}
	if whole != oldWhole {
		edit.growth += policyRevisionBytes
	}
	write := blueprintIn(ctx)
	before, errBefore := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](old)
	after, errAfter := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
	if write == nil || errBefore != nil || errAfter != nil {
		edit.addsContent = edit.addsContent || content != oldContent
		return edit, nil
	}
	if whole == oldWhole && write.Program() == nil {
		return edit, nil
	}
	var stored history
	if stored, err = write.Rollbacks(ctx, before); err != nil {
		return change{}, err
	}
	if content != oldContent {
		edit = stored.changeOfGraph(before.Spec, after.Spec)
		// kubectl's copy and managedFields grow with the spec.
		edit.growth += max(0, sizeOfMetadata(object)-max(sizeOfMetadata(old), 2*sizeOfSpec(after.Spec)))
	}
	if whole != oldWhole {
		edit.revision = stored.growthBy(after.Spec)
		edit.isRollback = stored.has(after.Spec, rollbackHash)
	}
	schemas := stored.growthOfSchemas(after.Spec, write.Program(), served)
	edit.growth += schemas
	edit.ofGraph += schemas
	return edit, nil
}

// history is the result of Blueprint.Rollbacks.
type history []v1alpha1.GraphRevisionSpec

// changeOfGraph is the growth beyond the largest graph that the blueprint has had.
func (h history) changeOfGraph(before, after v1alpha1.ResourceGraphDefinitionSpec) change {
	growth := max(0, sizeOfSpec(after)-max(sizeOfSpec(before), h.largest()))
	return change{growth: growth, ofGraph: growth, changesSpec: true, addsContent: len(h) >= maxRevisions}
}

func (h history) largest() (size int64) {
	for _, revision := range h {
		size = max(size, sizeOfSpec(revision.Graph))
	}
	return size
}

// growthBy is what one more revision adds to the stored ones. That is nothing if it takes the place of one that is as large.
func (h history) growthBy(next v1alpha1.ResourceGraphDefinitionSpec) int64 {
	if len(h) < KeptRevisions {
		return sizeOfText(next)
	}
	replaced := h[len(h)-KeptRevisions].Graph
	if sizeOfSpec(replaced)+allowanceBytes >= h.largest() { // the allowance bounds how far the next one exceeds the largest
		return 0
	}
	return max(0, sizeOfText(next)-sizeOfText(replaced))
}

// growthOfSchemas leaves out the kinds and the API that a revision has had, however large they are now. After an operator's upgrade, the
// blueprint may not compile until it is edited.
func (h history) growthOfSchemas(spec v1alpha1.ResourceGraphDefinitionSpec, next *engine.Program, served Programs) int64 {
	if next == nil {
		return 0
	}
	used := sets.New[schema.GroupKind]()
	for _, revision := range h {
		for _, kind := range revision.Kinds {
			used.Insert(schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind).GroupKind())
		}
	}
	growth := served.growthOfKinds(next, used)
	failsToLoad := len(h) > 0 && served.currentOf(next.Blueprint) == nil
	if failsToLoad || h.has(spec, apiHash) {
		return growth
	}
	return growth + served.growthOfAPI(next)
}

func (h history) has(spec v1alpha1.ResourceGraphDefinitionSpec, hash func(v1alpha1.ResourceGraphDefinitionSpec) string) bool {
	wanted := hash(spec)
	return slices.ContainsFunc(h, func(revision v1alpha1.GraphRevisionSpec) bool { return hash(revision.Graph) == wanted })
}

// rollbackHash lacks what a rollback keeps, and the data policy, which is as urgent to change.
func rollbackHash(spec v1alpha1.ResourceGraphDefinitionSpec) string {
	var none v1alpha1.ResourceGraphDefinitionSpec
	spec.Rollout = none.Rollout
	spec.DefaultInstance = none.DefaultInstance
	spec.DefaultClaims = none.DefaultClaims
	spec.DataPolicy = none.DataPolicy
	return engine.SpecHash(spec)
}

// apiHash is the same for graphs that ask for the same fields.
func apiHash(spec v1alpha1.ResourceGraphDefinitionSpec) string {
	api := spec.Schema.DeepCopy()
	if api != nil && api.From != nil {
		api.From.Checksum = ""
	}
	return engine.SpecHash(v1alpha1.ResourceGraphDefinitionSpec{Schema: api})
}

// sizeOfText is what a revision takes while it is only stored.
func sizeOfText(spec v1alpha1.ResourceGraphDefinitionSpec) int64 {
	text, _ := json.Marshal(engine.GraphOf(spec)) // it was JSON before
	return estimate(text)
}

func sizeOfSpec(spec v1alpha1.ResourceGraphDefinitionSpec) int64 {
	text, _ := json.Marshal(engine.GraphOf(spec)) // it was JSON before
	return estimate(text) + ofExpressions(text)
}

func sizeOfMetadata(object *unstructured.Unstructured) int64 {
	text, _ := json.Marshal(object.Object["metadata"]) // it was JSON before
	return estimate(text)
}
