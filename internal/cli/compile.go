package cli

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// blueprint is one that was read from a file, and what came of compiling it.
type blueprint struct {
	*document
	// program and kind are nil if it doesn't compile.
	program *engine.Program
	kind    *kind.Kind
	errs    field.ErrorList
}

// offlineCluster stands for the provider's workspace where there is none. Names of children on other planes depend on it.
const offlineCluster = "offline"

// isBlueprint ignores apiVersion, so that a wrong one is an error and no reason to skip the object.
func isBlueprint(object *unstructured.Unstructured) bool {
	return object.GetKind() == "ResourceGraphDefinition"
}

// compileAll compiles the blueprints among the documents. All other documents can define kinds for them, and they can use each
// other's kinds, in whatever order they come.
func compileAll(documents []*document, set *builtin.Set) ([]*blueprint, error) {
	var blueprints []*blueprint
	for _, d := range documents {
		if isBlueprint(d.Object) {
			blueprints = append(blueprints, &blueprint{document: d})
		} else if err := set.Define(d.Object); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", d.File, d.Line(""), err)
		}
	}
	for progress := true; progress; {
		progress = false
		for _, b := range blueprints {
			if b.program != nil {
				continue
			}
			if b.compile(set); b.program != nil {
				progress = true
				if err := set.Add(b.program.CRD); err != nil {
					return nil, err
				}
			}
		}
	}
	return blueprints, nil
}

// compile makes the checks that krop makes when a blueprint is applied, as far as they need no server.
func (b *blueprint) compile(set *builtin.Set) {
	var typed *v1alpha1.ResourceGraphDefinition
	if typed, b.errs = decodeBlueprint(b.Object); len(b.errs) > 0 {
		return
	}
	if b.errs = rollout.Validate(typed.Spec.Rollout, field.NewPath("spec", "rollout")); len(b.errs) > 0 {
		return
	}
	program, errs := kro.Compile(typed, v1alpha1.ExportKey{Cluster: offlineCluster}, set, kro.Limits{})
	if b.errs = errs; len(errs) > 0 {
		return
	}
	of, err := kind.Of(program)
	if err != nil {
		b.errs = invalidAt(field.NewPath("spec", "schema"), err)
		return
	}
	b.program, b.kind = program, of
	b.errs, _ = kind.CheckRoundTrips(context.Background(), typed.Spec.Schema, program, nil)
	b.errs = append(b.errs, engine.CheckDefaultInstance(context.Background(), program, of)...)
}

var kindOfBlueprints = sync.OnceValues(func() (*kind.Kind, error) {
	crd, err := manifests.Blueprint()
	if err != nil {
		return nil, err
	}
	return kind.New(crd)
})

// decodeBlueprint compares a blueprint with the schema of its kind, and fills in defaults.
func decodeBlueprint(sent *unstructured.Unstructured) (*v1alpha1.ResourceGraphDefinition, field.ErrorList) {
	if own := v1alpha1.GroupVersion.String(); sent.GetAPIVersion() != own {
		return nil, field.ErrorList{field.NotSupported(field.NewPath("apiVersion"), sent.GetAPIVersion(), []string{own, kroVersion})}
	}
	of, err := kindOfBlueprints()
	if err != nil {
		return nil, field.ErrorList{field.InternalError(nil, err)}
	}
	object, errs := admit(of, sent, budget.BlueprintBytes)
	if len(errs) > 0 {
		addFieldHints(errs)
		return nil, errs
	}
	typed, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
	if err != nil {
		return nil, invalidAt(field.NewPath("spec"), err)
	}
	return typed, nil
}

// defines is the kind of the blueprint's instances, also if it doesn't compile.
func (b *blueprint) defines() schema.GroupKind {
	group, _, _ := unstructured.NestedString(b.Object.Object, "spec", "schema", "group")
	name, _, _ := unstructured.NestedString(b.Object.Object, "spec", "schema", "kind")
	return schema.GroupKind{Group: cmp.Or(group, engine.DefaultGroup), Kind: name}
}

// problemsOf are a blueprint's errors and warnings.
func (in *inputs) problemsOf(b *blueprint) []problem {
	problems := append(b.problems(b.errs), b.unservedKinds()...)
	if b.program == nil {
		return problems
	}
	for _, about := range b.program.AllWarnings() {
		found := b.problem(about.Field, about.Message)
		found.Warning = about.Fault == nil
		problems = append(problems, found)
	}
	if first := in.blueprintFor(b.kind.GVK()); first != b { // no error: the files may be for different workspaces
		problems = append(problems, b.warning("spec.schema.kind", fmt.Sprintf(
			"%s:%d defines this kind too, and is used for its instances: a workspace can only have one of them", first.File, first.Line(""))))
	}
	return problems
}
