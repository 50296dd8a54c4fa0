package crossplane

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// With mode: Resources, Crossplane creates and patches objects, and the API server drops the fields that their kinds lack. krop
// uses server-side apply, which rejects such fields. Kubernetes' own pruning needs a structural schema, and knows no patches.

// discardedField takes the value of a patch that is only kept for its policy. krop writes no status of a child.
const discardedField = "status.pruned"

// prunedInput returns the input of a step without what the API server has dropped, and names those fields in one note.
func (b *builder) prunedInput(c *composition, s step) (*runtime.RawExtension, error) {
	in, valid := inputOf[patchingInput](s)
	if !valid || !s.converted || len(in.Resources) == 0 {
		return s.Input, nil
	}
	composite, dropped := b.definedSchema(), map[string]sets.Set[string]{}
	for i := range in.Resources {
		r, p := &in.Resources[i], pruner{composite: composite, dropped: sets.New[string]()}
		var of typeRef
		if utiljson.Unmarshal(r.Base, &of) != nil || utiljson.Unmarshal(r.Base, &p.base) != nil {
			continue // convertResource has reported it
		}
		p.schema = withObjectFields(b.schemaOf(of.gvk()))
		if err := p.pruneResource(in, r); err != nil {
			return nil, err
		}
		if len(p.dropped) > 0 {
			dropped[of.Kind] = p.dropped.Union(dropped[of.Kind])
		}
	}
	b.notePruned(c, dropped)
	raw, err := json.Marshal(in)
	return &runtime.RawExtension{Raw: raw}, err
}

func (b *builder) notePruned(c *composition, fieldsByKind map[string]sets.Set[string]) {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(fieldsByKind)) {
		parts = append(parts, fmt.Sprintf("%s (%s)", kind, strings.Join(sets.List(fieldsByKind[kind]), ", ")))
	}
	if len(parts) > 0 {
		b.note(c.object, "spec.resources", "unknown fields are left out, as the API server dropped them under Crossplane: "+
			strings.Join(parts, ", ")+". If you need one, check its spelling and the version of its CRD")
	}
}

// withObjectFields adds what every kind has. Without a schema, all other fields are allowed.
func withObjectFields(kind *spec.Schema) *spec.Schema {
	root, metadata := &spec.Schema{}, &spec.Schema{}
	if kind == nil || len(kind.Properties) == 0 {
		root.AdditionalProperties = &spec.SchemaOrBool{Schema: &spec.Schema{}}
	} else {
		*root = *kind
		root.Properties = maps.Clone(kind.Properties)
	}
	for name := range (metav1.ObjectMeta{}).SwaggerDoc() {
		metadata.SetProperty(name, spec.Schema{})
	}
	return root.SetProperty("apiVersion", spec.Schema{}).SetProperty("kind", spec.Schema{}).SetProperty("metadata", *metadata)
}

// pruner prunes one resource.
type pruner struct {
	// schema is that of the resource's kind. composite is nil if the definition has no schema.
	schema, composite *spec.Schema
	base              map[string]any
	// dropped are the paths of the unknown fields.
	dropped sets.Set[string]
}

// pruneResource replaces a patch set by its patches if it has to prune one: other kinds may have the field.
func (p pruner) pruneResource(in patchingInput, r *patchedResource) (err error) {
	p.pruneValue(p.base, p.schema, "")
	var kept []patch
	for _, written := range r.Patches {
		if pruned, isChanged := p.prunePatches(in.expand([]patch{written})); isChanged {
			kept = append(kept, pruned...)
		} else {
			kept = append(kept, written)
		}
	}
	r.Patches = kept
	r.Base, err = json.Marshal(p.base)
	return err
}

// pruneValue keeps a null where the schema allows any content. In the values of a Helm release, it has a meaning.
func (p pruner) pruneValue(value any, of *spec.Schema, prefix string) {
	if of == nil {
		return
	}
	if items, isList := value.([]any); isList && of.Items != nil {
		for i, item := range items {
			p.pruneValue(item, of.Items.Schema, fmt.Sprintf("%s%d.", prefix, i))
		}
	}
	fields, _ := value.(map[string]any)
	for name, content := range fields {
		switch below, isKnown := schemaBelow(of, name); {
		case !isKnown:
			p.dropped.Insert(prefix + name)
			delete(fields, name)
		case content == nil && below != nil && !below.Nullable:
			delete(fields, name)
		default:
			p.pruneValue(content, below, prefix+name+".")
		}
	}
}

// prunePatches replaces a patch by its parts only if one of those is pruned.
func (p pruner) prunePatches(patches []patch) (kept []patch, isChanged bool) {
	for _, each := range patches {
		if pruned, isPruned := p.prunePatch(each); isPruned {
			kept, isChanged = append(kept, pruned...), true
		} else {
			kept = append(kept, each)
		}
	}
	return kept, isChanged
}

func (p pruner) prunePatch(written patch) (kept []patch, isChanged bool) {
	unknown := firstUnknown(p.schema, written.targetPath())
	if unknown == "" || !written.writesResource() {
		return p.prunePatches(p.splitCopy(written))
	}
	p.dropped.Insert(unknown)
	p.addRequiredParents(written.targetPath())
	if written.Policy.FromFieldPath != "Required" {
		return nil, true
	}
	written.ToFieldPath, written.Policy.ToFieldPath = discardedField, "" // the resource still has to wait for the value
	return []patch{written}, true
}

// addRequiredParents adds the objects that a patch has made on its way, such as spec.forProvider, if the kind requires them.
func (p pruner) addRequiredParents(path []string) {
	fields, of := p.base, *p.schema
	for _, name := range path {
		if fields == nil {
			return
		}
		below := of.Properties[name]
		if fields[name] == nil && slices.Contains(of.Required, name) && below.Type.Contains("object") {
			fields[name] = map[string]any{}
		}
		fields, _ = fields[name].(map[string]any)
		of = below
	}
}
