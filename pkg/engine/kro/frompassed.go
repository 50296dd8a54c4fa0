package kro

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// passedSpec is what an evaluation has to know of schema.from. Its paths are those in an instance.
type passedSpec struct {
	kind *kindfields.Kind
	// passed are the values that go into the template as consumers have written them.
	passed [][]string
	// vanishing are the objects that the template only spells out to refer to an optional resource, inner ones first.
	vanishing [][]string
	// isolates says that schema.from.namespaces is Isolated.
	isolates bool
}

// readsOptional says whether a part of a template reads a resource that may be left out.
func readsOptional(r *resource, part map[string]any) (reads bool) {
	eachLeaf(nil, part, func(_ []fieldpath.Segment, leaf any) {
		text, _ := leaf.(string)
		reads = reads || slices.ContainsFunc(r.Optional, func(id string) bool { return strings.HasPrefix(text, "${"+id+".?") })
	})
	return reads
}

// dropUnset removes the vanishing objects that are empty, unless the instance has them. To an operator, an empty object is a choice.
func (p *passedSpec) dropUnset(child map[string]any, instance *unstructured.Unstructured) {
	if p == nil {
		return
	}
	for _, steps := range p.vanishing {
		inChild := slices.Concat(p.kind.Root, steps[1:])
		value, _, _ := unstructured.NestedFieldNoCopy(child, inChild...)
		_, isSet, _ := unstructured.NestedFieldNoCopy(instance.Object, steps...)
		if object, isObject := value.(map[string]any); isObject && len(object) == 0 && !isSet {
			unstructured.RemoveNestedField(child, inChild...)
		}
	}
}

// isolatesAt says whether a namespace at this place means one of the consumer's.
func (p *passedSpec) isolatesAt(at []string) bool {
	return p != nil && p.isolates && p.passesOn(at)
}

func (p *passedSpec) passesOn(at []string) bool {
	return slices.ContainsFunc(p.passed, func(outer []string) bool { return len(at) >= len(outer) && slices.Equal(at[:len(outer)], outer) })
}

// passesPartOf says whether consumers write something inside a field whose rest the template has.
func (p *passedSpec) passesPartOf(at []string) bool {
	return slices.ContainsFunc(p.passed, func(inner []string) bool { return len(inner) > len(at) && slices.Equal(inner[:len(at)], at) })
}

// NamespacesIn implements engine.Evaluation.
func (ev *evaluation) NamespacesIn(id v1alpha1.NodeID, child *unstructured.Unstructured) []knownkinds.Reference {
	taken := ev.graph.nodes[id].taken
	if taken == nil || !taken.isolates || child == nil {
		return nil
	}
	return slices.DeleteFunc(taken.kind.References(child.Object), func(r knownkinds.Reference) bool { return !taken.passesOn(r.At) })
}

func (c *compilation) checkNamespacesOf(from *v1alpha1.KindFields, r *resource, path *field.Path) {
	if from.Namespaces != "" {
		c.enum(path, string(from.Namespaces), string(v1alpha1.NamespacesAsWritten), string(v1alpha1.NamespacesIsolated))
	}
	if from.Namespaces == v1alpha1.NamespacesIsolated && r.Target != v1alpha1.TargetHost {
		c.reject(field.Forbidden(path, "only a resource with target host has isolated namespaces"))
	}
}

// isChosenNamespace says whether consumers choose the namespace of a reference in a child's content.
func (c *sharedChild) isChosenNamespace(f textField) bool {
	if f.by != byConsumer || f.steps[0] == "metadata" || f.isPayload() || !fate.IsCustom(c.gvk().Group) {
		return false
	}
	if !knownkinds.WordsOf(f.steps[len(f.steps)-1]).EndIn("namespace") { // which saves collecting the keys for each field
		return false
	}
	_, isReference := knownkinds.NameBeside(f.steps, f.keysBeside())
	return isReference
}

// chosenNamespaces warns of references with which consumers can leave their namespaces on the host.
func (s *separation) chosenNamespaces() (warnings []engine.Warning) {
	for _, c := range s.children {
		if c.Shared || c.Target != v1alpha1.TargetHost {
			continue
		}
		taken, remedy := s.graph.nodeOf(c.resource).taken, "use ${schema.metadata.namespace}, or a constant"
		open := slices.DeleteFunc(slices.Clone(c.fields), func(f textField) bool { return !c.isChosenNamespace(f) || taken.isolatesAt(taken.inInstance(f.steps)) })
		if len(open) == 0 {
			continue
		}
		if taken != nil && !taken.isolates {
			remedy = "set spec.schema.from.namespaces: Isolated"
		}
		warnings = append(warnings, engine.Warning{Field: below(c.body(), open[0].at).String(), Fault: c.leak("namespace", pathsOfFields(open)...), Message: s.about(c.resource, "", fmt.Sprintf(
			"consumers choose the namespace in %s, and so can refer to objects of yours or of another consumer: %s%s", listOfFields(open), remedy, orShare))})
	}
	return warnings
}

// inInstance returns where an instance has a field of the child.
func (p *passedSpec) inInstance(steps []string) []string {
	if p == nil || len(p.kind.Root) > 0 {
		return steps
	}
	return slices.Concat([]string{"spec"}, steps)
}
