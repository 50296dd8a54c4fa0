package crossplane

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// patchTarget is a field that a patch writes, in its object or in the composite.
type patchTarget struct {
	// at is the path of the patch in the Composition.
	at          string
	path        []string
	inComposite bool
}

// pathSegment matches a name, or a key or an index in brackets. A key may have dots.
var pathSegment = regexp.MustCompile(`\[[^\]]*]|[^.\[]+`)

func (p patch) targetPath() []string { return segmentsOf(cmp.Or(p.ToFieldPath, p.FromFieldPath)) }

func segmentsOf(fieldPath string) (path []string) {
	for _, segment := range pathSegment.FindAllString(fieldPath, -1) {
		path = append(path, strings.Trim(segment, `[]"'`))
	}
	return path
}

// writesResource is false for a patch to the composite or to the environment.
func (p patch) writesResource() bool { return !strings.Contains(p.Type, "To") }

// targets are those of a resource's patches. The environment has no schema, and metadata has no complete one.
func (in patchingInput) targets(at string, patches []patch) (all []patchTarget) {
	for i := range patches {
		for _, p := range in.expand(patches[i : i+1]) {
			path := p.targetPath()
			if len(path) > 0 && !strings.Contains(p.Type, "ToEnvironment") && !slices.Contains([]string{"apiVersion", "kind", "metadata"}, path[0]) {
				all = append(all, patchTarget{fmt.Sprintf("%s.patches[%d]", at, i), path, strings.Contains(p.Type, "ToComposite")})
			}
		}
	}
	return all
}

// warnOfUnknownTargets finds the patches to fields that a known schema lacks.
func (b *builder) warnOfUnknownTargets(c *composition) {
	composite := b.definedSchema()
	for _, o := range c.objects {
		if len(o.targets) == 0 {
			continue
		}
		own := b.schemaOf(o.gvk)
		for _, target := range o.targets {
			if c.hasResourcesMode() && !target.inComposite {
				continue // it is pruned
			}
			kind, root, advice := o.gvk.Kind, own, "correct the patch, or remove it"
			if target.inComposite {
				if target.path[0] != "status" {
					continue
				}
				kind, root, advice = b.definition.Spec.Names.Kind, composite, "correct the patch, or add the field to the definition"
			}
			if unknown := firstUnknown(root, target.path); unknown != "" {
				b.note(c.object, target.at, fmt.Sprintf("%s has no field %q: %s", kind, unknown, advice))
			}
		}
	}
}

// schemaOf is nil if no file defines the kind.
func (b *builder) schemaOf(gvk schema.GroupVersionKind) *spec.Schema {
	if i := slices.IndexFunc(b.APIs, func(other *API) bool { return other.GVK() == gvk }); i >= 0 {
		return b.APIs[i].definedSchema()
	}
	if known, err := b.Kinds.Resolve(v1alpha1.TargetHost, gvk); err == nil {
		return known.Schema
	}
	return nil
}

// definedSchema has the author's fields, and Crossplane's with any content. It is nil if the definition has no schema.
func (a *API) definedSchema() *spec.Schema {
	root := &spec.Schema{}
	raw, err := json.Marshal(a.version().Schema.Root)
	if err != nil || a.definition.guessed || json.Unmarshal(raw, root) != nil || len(root.Properties) == 0 {
		return nil
	}
	fields, status := root.Properties["spec"], root.Properties["status"]
	for name := range a.machineryFields() {
		fields.SetProperty(name, spec.Schema{})
	}
	for _, name := range []string{"conditions", "connectionDetails", "claimConditionTypes"} {
		status.SetProperty(name, spec.Schema{})
	}
	return root.SetProperty("spec", fields).SetProperty("status", status)
}

// firstUnknown returns the path up to a field that the schema lacks; empty if it may have all.
func firstUnknown(s *spec.Schema, path []string) string {
	for i := 0; i < len(path) && s != nil; i++ {
		below, isKnown := schemaBelow(s, path[i])
		if !isKnown {
			return strings.Join(path[:i+1], ".")
		}
		s = below
	}
	return ""
}

// schemaBelow returns the schema of a field or an item; nil if that can have any content.
func schemaBelow(s *spec.Schema, name string) (_ *spec.Schema, isKnown bool) {
	open, _ := s.Extensions.GetBool("x-kubernetes-preserve-unknown-fields")
	embedded, _ := s.Extensions.GetBool("x-kubernetes-embedded-resource")
	switch field, declared := s.Properties[name]; {
	case embedded && name == "metadata": // the API server keeps all of ObjectMeta, whatever is declared
		return nil, true
	case declared:
		return &field, true
	case s.Items != nil:
		return s.Items.Schema, true
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties.Schema, true
	default:
		return nil, open || embedded || len(s.Properties) == 0 || name == "*"
	}
}
