package kro

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// maxUnique is the MaxItems of Resource.Unique.
const maxUnique = 16

// checkUnique checks the resource's unique against its kind.
func (x *checker) checkUnique(r *resource) {
	if r.Unique == nil || len(*r.Unique) == 0 || x.stage == Revision {
		return
	}
	x.checkReservable(r, r.path.Child("unique"), *r.Unique)
}

func (x *checker) checkReservable(r *resource, at *field.Path, paths []string) {
	switch {
	case r.ExternalRef != nil:
		x.reject(field.Forbidden(at, x.about(r, "", "an externalRef is only read")))
	case r.Target == v1alpha1.TargetConsumer:
		x.reject(field.Forbidden(at, x.about(r, "", "names are only reserved with the target provider or host")))
	case len(paths) > maxUnique:
		x.reject(field.TooMany(at, len(paths), maxUnique))
	default:
		for i, text := range paths {
			if problem := x.notReservable(r, knownkinds.ParsePath(text)); problem != "" {
				x.reject(field.Invalid(at.Index(i), text, x.about(r, "", problem)))
			}
		}
	}
}

// notReservable says why the values at a path can't be reserved; empty if they can.
func (x *checker) notReservable(r *resource, path knownkinds.Path) string {
	switch {
	case path == nil:
		return `expected the path of a field, such as spec.topicName, spec.rules[*].host or metadata.annotations["example.org/name"]`
	case path[0] == "status":
		return "a name is reserved before the object is written, so it can't be in the status"
	case path[0] == "metadata":
		isEntry := len(path) == 3 && slices.Contains([]string{"labels", "annotations"}, path[1]) && path[2] != knownkinds.EachItem
		if isEntry || path.String() == namePath {
			return ""
		}
		return `of metadata, only the name and single labels and annotations can be unique, such as metadata.annotations["example.org/name"]`
	case r.isSecret():
		return "a conflict would reveal the value of another consumer's Secret"
	case r.kind == nil:
		return ""
	default:
		return x.notAName(r, path)
	}
}

// notAName says why a path leads to no string or integer of the resource's kind; empty if it may.
func (x *checker) notAName(r *resource, path knownkinds.Path) string {
	schema := r.kind.Schema
	for i := 0; schema != nil; i++ {
		isList, isEach := schema.Type.Contains("array"), i < len(path) && path[i] == knownkinds.EachItem
		switch {
		case isList && !isEach:
			return fmt.Sprintf("%s is a list: write %s", path[:i], slices.Insert(slices.Clone(path), i, knownkinds.EachItem))
		case isList && schema.Items != nil:
			schema = schema.Items.Schema
		case isEach && !isList && len(schema.Type) > 0:
			return fmt.Sprintf("%s is not a list", path[:i])
		case i == len(path):
			if schema.Type.Contains("object") || schema.Type.Contains("boolean") {
				return "expected a field with a string or an integer, found " + schema.Type[0]
			}
			return ""
		default:
			below := x.fieldSchema(schema, path[i])
			if below == nil && !preservesUnknown(schema) {
				return fmt.Sprintf("%s has no field %s, expected %s", r.gvk().Kind, path[:i+1], oneOf(schema, path[i]))
			}
			schema = below
		}
	}
	return "" // anything may be here
}

// reservingRules are the declared ones. Of a shared resource, only the author's count.
func (r *resource) reservingRules() []knownkinds.Rule {
	if r.ExternalRef != nil || r.Target == v1alpha1.TargetConsumer || r.Shared && r.Unique == nil {
		return nil
	}
	return r.declaredNames()
}

// noteReserved stores in each node what its children reserve.
func (c choosers) noteReserved() {
	for _, r := range c.resources {
		n := c.graph.nodeOf(r)
		n.DataNames = r.dataNames()
		for _, rule := range r.reservingRules() {
			reserved := knownkinds.Reserved{Rule: rule, IsAnswered: r.Produced != nil && r.Unique == nil}
			if r.Produced == nil {
				reserved.Sources = c.sourcesOfNames(r, rule)
			}
			n.Reserved = append(n.Reserved, reserved)
		}
	}
}

func (c choosers) sourcesOfNames(r *resource, rule knownkinds.Rule) map[string]knownkinds.Source {
	n, sources := c.graph.nodeOf(r), map[string]knownkinds.Source{}
	for _, path := range rule.Fields {
		fields := n.fieldsLeadingTo(path)
		isChosen := func(f templateField) bool { return c.ofExpression(n, f.expression) != byAuthor }
		// An expression for a whole list or object may have its hash in another part.
		lacksHash := func(f templateField) bool {
			return len(f.segments) != len(path) || c.ofExpression(n, f.expression) != byKrop
		}
		literals := n.literalNames(rule.Name, path)
		source := knownkinds.Source{Inputs: c.instanceFieldsOf(n, fields)}
		// A list in unique is there for the consumers' items, if it has any.
		isListedConstant := r.Unique != nil && !slices.ContainsFunc(fields, isChosen)
		if rule.SkipsConstantsIn(path) && !isListedConstant && !c.hasChosenScope(n, rule) {
			source.IsConstant = len(fields)+len(literals) > 0 && !slices.ContainsFunc(fields, isChosen)
			source.Constants, literals = literals, nil
		}
		source.IsHashed = len(fields) > 0 && len(literals) == 0 && !slices.ContainsFunc(fields, lacksHash)
		sources[path.String()] = source
	}
	return sources
}

// hasChosenScope says whether two consumers may arrive at one place by accident. A constant name there is not shared on purpose.
func (c choosers) hasChosenScope(n *node, rule knownkinds.Rule) bool {
	return slices.ContainsFunc(rule.ScopeFields(), func(path knownkinds.Path) bool {
		return slices.ContainsFunc(n.fieldsLeadingTo(path), func(f templateField) bool {
			by := c.ofExpression(n, f.expression)
			return by != byAuthor && by != byKrop
		})
	})
}

// fieldsLeadingTo returns the template's expressions at, above and below a path.
func (n *node) fieldsLeadingTo(path knownkinds.Path) []templateField {
	return slices.DeleteFunc(slices.Clone(n.template.fields), func(f templateField) bool {
		for i := range min(len(path), len(f.segments)) {
			if path[i] != knownkinds.EachItem && path[i] != f.segments[i].Name {
				return true
			}
		}
		return len(path) == 0
	})
}

// literalNames returns the names at a path of the template that have no expression.
func (n *node) literalNames(name knownkinds.Name, path knownkinds.Path) []string {
	name.Fields = []knownkinds.Path{path}
	written, _ := name.In(&unstructured.Unstructured{Object: n.template.object})
	return slices.DeleteFunc(written, func(text string) bool { return strings.Contains(text, "${") })
}

// instanceFieldsOf returns the instance's fields that expressions read, directly or through forEach.
func (c choosers) instanceFieldsOf(n *node, fields []templateField) (inputs []string) {
	for _, f := range fields {
		for _, chain := range paths(c.syntax[f.expression]) {
			if list := n.listOf(chain.root); list != nil {
				inputs = append(inputs, c.instanceFieldsOf(nil, []templateField{{expression: list}})...)
			} else if chain.root == graph.SchemaVarName && len(chain.steps) > 0 {
				inputs = append(inputs, chain.withOptional().String())
			}
		}
	}
	slices.Sort(inputs)
	return slices.Compact(inputs)
}
