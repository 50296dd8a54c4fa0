package crdimport

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func (o *Offer) fix(options Options) error {
	o.fixed.Object = map[string]any{}
	for _, setting := range options.Set {
		name, text, hasValue := strings.Cut(setting, "=")
		path := knownkinds.ParsePath(name)
		if !hasValue || path == nil || slices.Contains(path, knownkinds.EachItem) {
			return fmt.Errorf("--set: expected PATH=VALUE outside of lists, such as storage.size=1Gi, found %q", setting)
		}
		if slices.ContainsFunc(options.Fields, func(chosen string) bool { return isWithin(chosen, name) }) {
			return fmt.Errorf("--set %s: --fields lets consumers set it", name)
		}
		if err := o.set(path, text); err != nil {
			return fmt.Errorf("--set %s: %w", name, err)
		}
		if strings.Contains(text, "${") {
			o.note("", fmt.Sprintf("--set %s: the value stays plain text. To compute it, write the expression into the blueprint's template", name))
		}
		o.hidden = append(o.hidden, "spec."+name)
	}
	return nil
}

// set reads the text as YAML, unless the field is a string: 16.10 and off stay as they are.
func (o *Offer) set(path knownkinds.Path, text string) error {
	declared, exists := kindfields.At(o.kind.Spec, path)
	if !exists {
		return fmt.Errorf("the spec of %s has no such field", o.crd.Spec.Names.Kind)
	}
	var value any = text
	if declared.Type != "string" {
		raw, err := yaml.YAMLToJSONStrict([]byte(text))
		if err != nil {
			return err
		}
		if err := json.Unmarshal(raw, &value); err != nil {
			return err
		}
	}
	if value == nil {
		return errors.New("the value is missing")
	}
	return unstructured.SetNestedField(o.fixed.Object, value, slices.Concat(o.kind.Root, path)...)
}

// choose writes schema.from.
func (o *Offer) choose(options Options) error {
	from := &v1alpha1.KindFields{Resource: mainID, Namespaces: v1alpha1.NamespacesIsolated}
	spec, status := options.Fields, options.Status
	if spec == nil {
		spec = o.allOf(o.kind.Spec)
		if spec == nil && isOpen(o.kind.Spec) {
			spec = []string{kindfields.All}
		}
		o.note("", "passing all fields gives consumers all that the operator can do on the host: choose some by --fields")
	}
	if status == nil {
		status = slices.DeleteFunc(o.allOf(o.kind.Status), func(name string) bool { return name == v1alpha1.FieldObservedGeneration })
		if isOpen(o.kind.Status) {
			o.note("", "status fields that the CRD does not declare only come back if --status names them")
		}
	}
	spec = namespaceChoice{offer: o, named: options.Fields}.narrow(spec)
	from.Spec = o.withoutHidden("spec", spec, from)
	from.Status = slices.DeleteFunc(o.withoutHidden("status", status, from), o.computeOwn)
	taken, errs := o.kind.Take(from, nil)
	if len(errs) > 0 {
		return inFlags(errs)
	}
	from.Checksum = taken.Checksum
	o.schema.From, o.taken = from, taken
	return o.checkRequired()
}

// allOf spells the names out, so that a field which the operator adds later does not even change the checksum.
func (o *Offer) allOf(object kindfields.Schema) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		if len(knownkinds.ParsePath(name)) == 1 {
			names = append(names, name)
		} else {
			o.note("", fmt.Sprintf("the field %q is left out, since no path can name it: the path * includes it", name))
		}
	}
	return names
}

// withoutHidden drops the chosen paths that are hidden, and adds those that are hidden inside them to the exceptions.
func (o *Offer) withoutHidden(part string, chosen []string, from *v1alpha1.KindFields) (kept []string) {
	for _, path := range chosen {
		whole := strings.TrimSuffix(part+"."+path, "."+kindfields.All)
		if slices.ContainsFunc(o.hidden, func(hidden string) bool { return isWithin(whole, hidden) }) {
			continue
		}
		kept = append(kept, path)
		for _, hidden := range o.hidden {
			if isWithin(hidden, whole) {
				from.Except = append(from.Except, hidden)
			}
		}
	}
	return kept
}

// computeOwn says whether krop has a status field too, and then copies it by an expression.
func (o *Offer) computeOwn(name string) bool {
	if !kindfields.IsOwnStatus(name) {
		return false
	}
	if declared := o.kind.Status.Properties[name]; slices.Contains([]string{"object", "array", ""}, declared.Type) {
		// An expression for the whole would also pass on later subfields.
		o.note("", fmt.Sprintf("status.%s is krop's own: copy what you need of the operator's in schema.status", name))
		return true
	}
	published := o.statusName(name)
	o.computed[published] = fmt.Sprintf("${%s.?status.?%s}", mainID, name)
	if published != name {
		o.note("", fmt.Sprintf("status.%s is krop's own: the operator's comes back as status.%s", name, published))
	}
	return true
}

// statusName is the name for a status field that krop has too. Only a state that is a string can replace krop's.
func (o *Offer) statusName(name string) string {
	if name == "state" && o.kind.Status.Properties[name].Type == "string" {
		return name
	}
	return "operator" + capitalized(name)
}

func (o *Offer) checkRequired() error {
	var missing []string
	for _, path := range o.taken.Unmet {
		if _, isSet, _ := unstructured.NestedFieldNoCopy(o.fixed.Object, slices.Concat(o.kind.Root, path[1:])...); !isSet {
			missing = append(missing, path[1:].String())
		}
	}
	if missing != nil {
		return fmt.Errorf("%s requires %s: choose each by --fields, or give it a value by --set", o.crd.Spec.Names.Kind, strings.Join(missing, ", "))
	}
	return nil
}

// inFlags names the flags in place of the fields of schema.from.
func inFlags(errs field.ErrorList) (all error) {
	flags := map[string]string{"spec": "--fields", "status": "--status", "except": "cannot leave out"}
	for _, err := range errs {
		name, _, _ := strings.Cut(err.Field, "[")
		all = errors.Join(all, fmt.Errorf("%s %q: %s", flags[name], err.BadValue, err.Detail))
	}
	return all
}

// isWithin says whether a path is the outer one, or leads into it.
func isWithin(path, outer string) bool {
	steps, prefix := knownkinds.ParsePath(path), knownkinds.ParsePath(outer)
	return prefix != nil && len(steps) >= len(prefix) && slices.Equal(steps[:len(prefix)], prefix)
}

func isOpen(object kindfields.Schema) bool {
	return object.AdditionalProperties != nil || object.XPreserveUnknownFields != nil
}

// inInstance returns where an instance would have a field of the operator's object.
func (o *Offer) inInstance(path string) string {
	if len(o.kind.Root) > 0 || strings.HasPrefix(path, "metadata.") || strings.HasPrefix(path, "status.") {
		return path
	}
	return "spec." + path
}

// objectWith is the schema of an object with these parts.
func objectWith(spec, status kindfields.Schema) kindfields.Schema {
	return kindfields.Schema{Properties: map[string]kindfields.Schema{"spec": spec, "status": status}}
}
