// Package variables replaces the reads of a blueprint's variables by their values. The result is a blueprint that its author could
// have written out, so nothing that checks or evaluates blueprints has to know of variables.
package variables

import (
	"bytes"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Root is the name by which expressions read variables. kro reserves it, so no resource has this id.
const Root = "variables"

// Variable is what a compiler has to check of one variable.
type Variable struct {
	Name string
	// Reads are the variables that its value names.
	Reads []string
	// Texts are the strings in its value that have expressions.
	Texts []Text
}

// Text is a string in which variables are replaced, and the field that has it.
type Text struct {
	Path  *field.Path
	Value string
}

// Expanded is Expand for a blueprint that has compiled.
func Expanded(spec *v1alpha1.ResourceGraphDefinitionSpec) *v1alpha1.ResourceGraphDefinitionSpec {
	out, _, _ := Expand(spec)
	return out
}

// Expand returns a copy of the spec without variables, or the spec itself if it has none. It also returns the variables, each
// after those that it reads. Expressions that don't parse stay as they are, for the compiler to report.
func Expand(spec *v1alpha1.ResourceGraphDefinitionSpec) (*v1alpha1.ResourceGraphDefinitionSpec, []Variable, field.ErrorList) {
	if len(spec.Variables) == 0 {
		return spec, nil, nil
	}
	x := &expansion{written: spec.Variables, values: map[string]*value{}}
	for _, name := range slices.Sorted(maps.Keys(spec.Variables)) {
		x.define(name)
	}
	out, path := spec.DeepCopy(), field.NewPath("spec")
	out.Variables = nil
	if out.Schema != nil {
		x.inJSON(path.Child("schema", "status"), &out.Schema.Status)
	}
	if out.Hosts != nil {
		out.Hosts.Select = x.inExpressions(path.Child("hosts", "select"), out.Hosts.Select)
	}
	if out.Pipeline != nil {
		for i := range out.Pipeline.Steps {
			x.inConditions(path.Child("pipeline", "steps").Index(i).Child("includeWhen"), out.Pipeline.Steps[i].IncludeWhen)
		}
	}
	for i := range out.Resources {
		x.inResource(path.Child("resources").Index(i), &out.Resources[i])
	}
	return out, x.defined, x.errs
}

func (x *expansion) inResource(path *field.Path, r *v1alpha1.Resource) {
	x.inJSON(path.Child("template"), &r.Template, "apiVersion", "kind") // these take no expressions
	x.inConditions(path.Child("includeWhen"), r.IncludeWhen)
	x.inConditions(path.Child("readyWhen"), r.ReadyWhen)
	for i, axis := range r.ForEach {
		for name, list := range axis {
			axis[name] = x.inExpressions(path.Child("forEach").Index(i).Child(name), list)
		}
	}
	for key, generated := range r.Generate {
		generated.RenewOn = x.inText(child(path.Child("generate"), key).Child("renewOn"), generated.RenewOn)
		r.Generate[key] = generated
	}
	r.RepeatOn = x.inText(path.Child("repeatOn"), r.RepeatOn)
	if r.ExternalRef != nil {
		at, metadata := path.Child("externalRef", "metadata"), &r.ExternalRef.Metadata
		metadata.Name = x.inText(at.Child("name"), metadata.Name)
		metadata.Namespace = x.inText(at.Child("namespace"), metadata.Namespace)
		x.inJSON(at.Child("selector"), &metadata.Selector)
	}
	if r.Produced != nil {
		r.Produced.Namespace = x.inText(path.Child("produced", "namespace"), r.Produced.Namespace)
	}
}

func (x *expansion) inConditions(path *field.Path, conditions []string) {
	for i, condition := range conditions {
		conditions[i] = x.inExpressions(path.Index(i), condition)
	}
}

func (x *expansion) inJSON(path *field.Path, raw *runtime.RawExtension, except ...string) {
	if !bytes.Contains(raw.Raw, []byte(Root)) {
		return
	}
	if tree := decode(raw.Raw); tree != nil {
		raw.Raw = x.inValue(path, tree, except...).encode()
	}
}
