package kro

import (
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// writtenSelector is a field whose name ends in "selector", with the strings in it.
type writtenSelector struct {
	// at and parent are places in the template. steps lead to it in the child.
	at, parent string
	steps      []string
	terms      []textField
}

// selectorDepth is the number of steps to the selector that a field is in; 0 if there is none.
func (f textField) selectorDepth() int {
	return 1 + slices.IndexFunc(f.steps, func(step string) bool { return knownkinds.WordsOf(step).EndIn("selector") })
}

// selectors leaves out those that only decide where Pods run.
func (c *sharedChild) selectors() (all []writtenSelector) {
	for _, f := range c.fields {
		depth := f.selectorDepth()
		isDataKey := depth == len(f.steps) && f.isPayload()
		if depth == 0 || isDataKey || (textField{steps: f.steps[:depth]}).isInSection() {
			continue
		}
		written := f.at[:min(depth, len(f.at))]
		at := below(c.body(), written).String()
		if len(all) == 0 || all[len(all)-1].at != at {
			all = append(all, writtenSelector{at: at, parent: below(c.body(), written[:len(written)-1]).String(), steps: f.steps[:depth]})
		}
		last := &all[len(all)-1]
		last.terms = append(last.terms, f)
	}
	return all
}

func (w writtenSelector) selectsNamespaces() bool {
	return textField{steps: w.steps}.key(0).Without("selector").EndIn("namespace")
}

func (w writtenSelector) hasTerm(by chooser) bool {
	return slices.ContainsFunc(w.terms, func(f textField) bool { return f.by == by })
}

// mayDiffer is false if two consumers can certainly get the same selector. Terms with one path are alternatives.
func (w writtenSelector) mayDiffer() bool {
	chosen := map[string]bool{}
	for _, f := range w.terms {
		isConstantBranch := f.by == byAuthor && strings.Contains(f.text, "${")
		chosen[f.path()] = chosen[f.path()] || f.by == byConsumer || isConstantBranch
	}
	return slices.ContainsFunc(w.terms, func(f textField) bool { return f.by.mayDiffer() && !chosen[f.path()] })
}

// sharedSelectors warns of selectors that can match the objects of another consumer.
func (s *separation) sharedSelectors() (warnings []engine.Warning) {
	// An exact name that is taken rejects the second instance, so what it is made of may be unique.
	if slices.ContainsFunc(s.resources, func(r *resource) bool { return r.Naming != nil && r.Naming.Exact }) {
		return nil
	}
	labels := s.writtenLabels()
	for _, c := range s.children {
		count := 0
		for _, selector := range c.unconfinedSelectors() {
			if problem := s.selectorProblem(c, selector, labels); problem != "" && count < maxNameWarnings {
				warning := engine.Warning{Field: selector.at, Message: s.about(c.resource, "", problem+orShare)}
				if !c.selectsOwnPods(selector) { // a workload's controller leaves the Pods of another owner alone
					warning.Fault = c.leak("selector", knownkinds.Path(selector.steps).String())
				}
				warnings = append(warnings, warning)
				count++
			}
		}
	}
	return warnings
}

// unconfinedSelectors are those that look into a namespace of other consumers. A selector of namespaces decides for those beside it.
func (c *sharedChild) unconfinedSelectors() []writtenSelector {
	if c.Shared {
		return nil
	}
	all, confines := c.selectors(), map[string]bool{}
	for _, w := range all {
		if w.selectsNamespaces() {
			confines[w.parent] = w.mayDiffer()
		}
	}
	return slices.DeleteFunc(all, func(w writtenSelector) bool {
		if isConfined, isDecided := confines[w.parent]; isDecided {
			return isConfined || w.appliesToAll()
		}
		return c.hasOwnNamespace
	})
}

// selectorProblem is empty for a selector that keeps to one consumer, or to what the provider runs for everybody.
func (s *separation) selectorProblem(c *sharedChild, selector writtenSelector, labels map[writtenLabel]labelPlace) string {
	if selector.mayDiffer() {
		return ""
	}
	owner, place := s.selectedBy(c, selector, labels)
	if owner == nil && !selector.hasTerm(byConsumer) && !selector.appliesToAll() {
		return ""
	}
	if c.hasOwnNamespace || !c.kind.Namespaced || selector.selectsNamespaces() {
		return "this reaches beyond the namespace, and can select another consumer's objects: use ${uniqueName} here and in their labels"
	}
	if place != onPods && c.gvk().Kind != serviceKind {
		return "consumers share the namespace, so this can select another consumer's objects: use ${uniqueName} here and in their labels" + orIsolate(c.resource)
	}
	unique := s.graph.nodeOf(c.resource).ownVariable()
	if owner != nil && !owner.isList() {
		unique = owner.ID
	}
	return fmt.Sprintf("consumers share the namespace, so this can select another consumer's Pods: use ${%s.metadata.name}, which has a hash, here and in the Pods' labels%s",
		unique, orIsolate(c.resource))
}

// appliesToAll says whether it is the empty selector of a policy, which stands for all Pods.
func (w writtenSelector) appliesToAll() bool {
	first := w.terms[0]
	return len(w.terms) == 1 && first.text == "" && first.schema != nil && len(first.schema.Properties) > 0 && !w.selectsNamespaces()
}

// writtenLabel is a label that a child has, or gives to what it creates.
type writtenLabel struct {
	of         *sharedChild
	key, value string
}

type labelPlace int

const (
	nowhere labelPlace = iota
	onObject
	onPods
)

func (s *separation) writtenLabels() map[writtenLabel]labelPlace {
	labels := map[writtenLabel]labelPlace{}
	for _, c := range s.children {
		for _, f := range c.fields {
			if !f.key(1).EndIn("label") || f.selectorDepth() > 0 {
				continue
			}
			place := onObject
			if slices.Contains(f.steps, "template") {
				place = onPods
			}
			label := writtenLabel{c, f.steps[len(f.steps)-1], f.text}
			if f.text == c.finalName() { // a selector with the written name means this label too, and misses it
				label.value = c.writtenName().name
			}
			labels[label] = max(labels[label], place)
		}
	}
	return labels
}

// selectedBy returns the child whose labels are written like a selector; nil if there is none.
func (s *separation) selectedBy(c *sharedChild, selector writtenSelector, labels map[writtenLabel]labelPlace) (owner *sharedChild, best labelPlace) {
	if c.selectsOwnPods(selector) {
		return c, onPods
	}
	for _, other := range s.children {
		place := onPods
		for _, f := range selector.terms {
			place = min(place, labels[writtenLabel{other, f.steps[len(f.steps)-1], f.text}])
		}
		if other.Target == c.Target && place > best {
			owner, best = other, place
		}
	}
	return owner, best
}

// selectsOwnPods says whether it is the selector of a workload.
func (c *sharedChild) selectsOwnPods(selector writtenSelector) bool {
	isInTemplate := func(f textField) bool { return overlaps(f.steps, []string{"spec", "template"}) }
	return slices.Equal(selector.steps, []string{"spec", "selector"}) && slices.ContainsFunc(c.fields, isInTemplate)
}
