package blueprint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/compat"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/engine/variables"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// checkCompatible rejects an edit of old (nil if there is none) that breaks consumers: stored instances that would become invalid
// or lose fields, and clients that read or write them. Until somebody has bound the export, every edit is allowed. kro always
// rejects such edits, and allows them by the same annotation.
func (w *write) checkCompatible(ctx context.Context, old, object *unstructured.Unstructured, after *v1alpha1.ResourceGraphDefinition, edited versionFields) error {
	if old == nil {
		return nil
	}
	before, err := decode(old)
	if err != nil || before.Spec.Schema == nil {
		return nil // what can't be read can't be compared
	}
	if before.Spec.Schema.From == nil && equality.Semantic.DeepEqual(old.Object["spec"], object.Object["spec"]) {
		return nil // types of status may differ all the same, since kinds have changed: that is no edit
	}
	breaks, err := w.checkVersions(ctx, before, after)
	if err != nil {
		return err
	}
	published := w.publishedFields(before)
	breaks = slices.Concat(breaksOf(after, published, edited), uncomparedChoice(before.Spec.Schema, after.Spec.Schema, published), breaks)
	renaming := composite.Renaming(variables.Expanded(&before.Spec), variables.Expanded(&after.Spec))
	if renaming != nil {
		breaks = append(breaks, renaming)
	}
	if len(breaks) == 0 {
		return nil
	}
	use, err := w.stores.use(ctx, before)
	switch {
	case err != nil, !use.isCertain() && use.doubt == nil:
		return err
	case renaming != nil && use.instances > 0: // a consent to break clients is none to lose data
		renaming.Detail += fmt.Sprintf(" (%s): undo this change, or publish it as a new blueprint with another group or kind", use)
		if composite.Of(&before.Spec) == nil {
			renaming.Detail += ". A blueprint without this field keeps running: edit it by hand, and do not import it again"
		}
		return invalid(before.Name, field.ErrorList{renaming})
	case mayBreak(w.consent, after):
		warning.AddWarning(ctx, "", allowed(breaks, use.String()))
		return nil
	case !use.isCertain():
		return registry.Unavailable(fmt.Sprintf("the change of %s would break clients (%s): try again, or %s",
			breaks[0].Field, use, howToBreak(w.consent, after)), fmt.Errorf("%w: %w", plane.ErrNotReachable, use.doubt))
	}
	return invalid(before.Name, append(breaks, field.Forbidden(consent.Breaking.Field(),
		fmt.Sprintf("the change breaks existing instances or clients (%s): keep these fields and add new ones, or %s", use, howToBreak(w.consent, after)))))
}

// breaksOf are the breaking changes of each version, compared with what the same version was before, by the field of the blueprint that they
// are in.
func breaksOf(blueprint *v1alpha1.ResourceGraphDefinition, before, after versionFields) field.ErrorList {
	var breaks field.ErrorList
	for _, version := range slices.Sorted(maps.Keys(before)) {
		was, is := before[version], after[version]
		if was["spec"] != nil && is["spec"] != nil {
			breaks = append(breaks, compat.Breaking(was["spec"], is["spec"], engine.VersionPath(blueprint.Spec.Schema, version).Child("spec"))...)
		}
		if was["status"] != nil && is["status"] != nil {
			if readiness.StatusDeclaresState(was["status"]) != readiness.StatusDeclaresState(is["status"]) {
				breaks = append(breaks, field.Forbidden(field.NewPath("spec", "schema", "status", "state"),
					"the field changes between krop's words, such as ACTIVE, and the blueprint's"))
			}
			forgetKept(was["status"], is["status"])
			breaks = append(breaks, compat.Breaking(was["status"], is["status"], field.NewPath("spec", "schema", "status"))...)
		}
	}
	slices.SortStableFunc(breaks, func(a, b *field.Error) int { return cmp.Compare(a.Error(), b.Error()) })
	return slices.CompactFunc(breaks, func(a, b *field.Error) bool { return a.Error() == b.Error() }) // all versions have one status
}

// forgetKept removes the fields from an earlier status that a rollback keeps, or has kept. They have no type to compare.
func forgetKept(before, after *apiextensionsv1.JSONSchemaProps) {
	if before.Items != nil && after.Items != nil {
		forgetKept(before.Items.Schema, after.Items.Schema)
	}
	for name, was := range before.Properties {
		is := after.Properties[name]
		if was.Description == v1alpha1.KeptStatusDescription || is.Description == v1alpha1.KeptStatusDescription {
			delete(before.Properties, name)
		} else {
			forgetKept(&was, &is)
		}
	}
}

// publishedFields are the fields of the kind that consumers know. If the blueprint isn't served, since it doesn't compile any more,
// they are those that its author has written.
func (r *REST) publishedFields(before *v1alpha1.ResourceGraphDefinition) versionFields {
	if served, ok := r.Catalog.Lookup(exportOf(before)); ok && served.Blueprint() == before.Name {
		return fieldsOf(served.Program.CRD)
	}
	return r.writtenFields(before)
}

// writtenFields are those of apiVersion that the author has written, without status, whose types depend on kinds.
func (r *REST) writtenFields(blueprint *v1alpha1.ResourceGraphDefinition) versionFields {
	return versionFields{blueprint.Spec.Schema.APIVersion: {"spec": kro.SpecSchema(blueprint, r.Compiler.Limits)}}
}

// fieldsOf are the author's fields of a kind: its spec, and its status without what all kinds have.
func fieldsOf(crd *apiextensionsv1.CustomResourceDefinition) versionFields {
	versions := versionFields{}
	for _, version := range crd.Spec.Versions {
		fields := map[string]*apiextensionsv1.JSONSchemaProps{}
		for _, part := range []string{"spec", "status"} {
			if schema, ok := version.Schema.OpenAPIV3Schema.Properties[part]; ok {
				fields[part] = schema.DeepCopy()
			}
		}
		if status := fields["status"]; status != nil {
			for _, own := range kro.OwnStatusFields() {
				if own != "state" { // an author can take it over
					delete(status.Properties, own)
				}
			}
		}
		versions[version.Name] = fields
	}
	return versions
}

// maxWarned is how many changes a warning names: kubectl prints it on every apply.
const maxWarned = 10

func allowed(breaks field.ErrorList, use string) string {
	var changes []string
	for _, change := range breaks[:min(len(breaks), maxWarned)] {
		changes = append(changes, change.Field+": "+change.Detail)
	}
	if more := len(breaks) - maxWarned; more > 0 {
		changes = append(changes, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("the change breaks existing instances or clients (%s), and the annotation %s allows it: %s",
		use, v1alpha1.AnnotationAllowBreaking, strings.Join(changes, "; "))
}

// usedBy is what was found of those who rely on a blueprint's kind.
type usedBy struct {
	instances, holders int
	// doubt is why more workspaces may have bound the export. It may contain addresses, which providers must not see.
	doubt error
}

func (u usedBy) isCertain() bool { return u.instances > 0 || u.holders > 0 }

func (u usedBy) String() string {
	instances := v1alpha1.Count(u.instances, "instance")
	if u.doubt == nil {
		return fmt.Sprintf("%s, bound by %s", instances, v1alpha1.Count(u.holders, "workspace"))
	}
	if u.holders > 0 {
		return fmt.Sprintf("%s, bound by at least %s", instances, v1alpha1.Count(u.holders, "workspace"))
	}
	if shard, isNamed := errors.AsType[*kcp.ShardError](u.doubt); isNamed {
		return fmt.Sprintf("%s; who has bound it can't be found out, since %v", instances, shard)
	}
	return instances + "; kcp can't tell yet who has bound it"
}

// kcp serves the bindings of a new export a moment after it is published. An edit waits that long for them.
const (
	holdersPatience = 5 * time.Second
	holdersPoll     = 200 * time.Millisecond
)

// use finds out who uses a stored blueprint's kind. It waits for kcp only if that may change the verdict soon.
func (s *stores) use(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (usedBy, error) {
	instances, err := s.instancesOf(ctx, blueprint)
	if err != nil {
		return usedBy{}, err
	}
	use := usedBy{instances: len(instances)}
	_ = wait.PollUntilContextTimeout(ctx, holdersPoll, holdersPatience, true, func(context.Context) (bool, error) {
		holders, err := s.Consumers.ReadHolders(ctx, exportOf(blueprint))
		use.holders, use.doubt = len(holders), err
		return err == nil || use.isCertain() || errors.Is(err, kcp.ErrShardDown), nil
	})
	return use, nil
}
