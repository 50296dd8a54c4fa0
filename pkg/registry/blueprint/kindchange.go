package blueprint

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
)

// followsKind says whether a blueprint's API may differ from the served program's although nobody has edited it.
func followsKind(blueprint *v1alpha1.ResourceGraphDefinition, served *engine.Program) bool {
	return served != nil && served.SpecHash == engine.SpecHash(blueprint.Spec) && blueprint.Spec.Schema.From != nil
}

// checkKindChange is the check of edits for a program that no write has examined. The kind that the schema takes fields from may have
// changed, also since an edit that is not published yet.
func (s *stores) checkKindChange(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, served, next *engine.Program) error {
	if served == nil || blueprint.Spec.Schema.From == nil || mayBreak(consent.Stored(blueprint), blueprint) {
		return nil
	}
	breaks := breaksOf(blueprint, fieldsOf(served.CRD), fieldsOf(next.CRD))
	if len(breaks) == 0 {
		return nil
	}
	use, err := s.use(ctx, blueprint)
	if err != nil {
		return err
	}
	if !use.isCertain() && use.doubt == nil {
		return nil
	}
	return invalid(blueprint.Name, append(breaks, field.Forbidden(consent.Breaking.Field(),
		fmt.Sprintf("with the present kind of resource %q, the API changes in a way that breaks existing instances or clients: to publish the change, %s",
			blueprint.Spec.Schema.From.Resource, howToBreak(consent.Stored(blueprint), blueprint)))))
}

// uncomparedChoice counts any change of a schema as breaking if the fields that it has taken from a kind are not known.
func uncomparedChoice(before, after *v1alpha1.Schema, published versionFields) field.ErrorList {
	if before.From == nil || published[before.APIVersion]["spec"] != nil || equality.Semantic.DeepEqual(before, after) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec", "schema"), "the API is not served now, so krop cannot tell whether fields are lost")}
}

// withNewSubfields adds to a rejection which fields a new checksum would publish. The compiler does not know the served ones.
func (c *Compiler) withNewSubfields(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, served *engine.Program, rejection error) error {
	if !followsKind(blueprint, served) || !isRejection(rejection) {
		return rejection
	}
	path := field.NewPath("spec", "schema", "from")
	kind, err := c.sourceKind(ctx, blueprint, served)
	if err != nil {
		return rejection
	}
	taken, errs := kind.Take(blueprint.Spec.Schema.From, path)
	if len(errs) > 0 {
		return rejection
	}
	fields := fieldsOf(served.CRD)[blueprint.Spec.Schema.APIVersion]
	known := kindfields.Taken{Spec: *fields["spec"], Status: *fields["status"]}
	added := outermost(sets.List(taken.Paths().Difference(known.Paths())))
	if len(added) == 0 {
		return rejection
	}
	message := "new subfields: " + engine.Truncated(strings.Join(added, ", "))
	return joinRejections(blueprint.Name, []error{rejection, invalid(blueprint.Name, field.ErrorList{field.Forbidden(path, message)})})
}

// sourceKind is the kind that the served program takes fields from, as it is now.
func (c *Compiler) sourceKind(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, served *engine.Program) (*kindfields.Kind, error) {
	schemas, err := c.schemasOf(ctx, served.Export.Cluster, blueprint)
	if err != nil {
		return nil, err
	}
	node := served.Nodes[slices.IndexFunc(served.Nodes, func(n engine.Node) bool { return string(n.ID) == blueprint.Spec.Schema.From.Resource })]
	kind, err := schemas.Resolve(node.Target, node.GVK)
	if err != nil {
		return nil, err
	}
	return kindfields.Of(kind.Schema)
}

// outermost drops the sorted paths that lead into an earlier one.
func outermost(paths []string) (kept []string) {
	for _, path := range paths {
		if !slices.ContainsFunc(kept, func(outer string) bool {
			return strings.HasPrefix(path, outer+".") || strings.HasPrefix(path, outer+"[")
		}) {
			kept = append(kept, path)
		}
	}
	return kept
}
