package kro

import (
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// maxNameWarnings keeps the output short: kubectl prints them at every apply.
const maxNameWarnings = 10

// separation checks that the children of two consumers stay apart, whatever their kinds.
type separation struct {
	choosers
	children []*sharedChild
	// byName has the single objects on shared planes, also those that are only read, by their names as written.
	byName map[string][]*resource
	// size is that of the fields of all children.
	size int
}

// sharedChild is a resource whose objects krop writes to a plane that consumers share.
type sharedChild struct {
	*resource
	fields []textField
	// reserved are the fields in which no two consumers can have the same value.
	reserved []textField
	// isScoped says that this only holds within a place that differs between consumers.
	isScoped bool
	// identities are the texts of the fields that name what the object stands for.
	identities []string
	// hasOwnNamespace says that no other consumer's objects are known to be beside it.
	hasOwnNamespace bool
}

// checkSeparation returns the warnings, and gives the nodes of unknown kinds their open question.
func (x *checker) checkSeparation(graph *compiledGraph, spec *apiextensionsv1.JSONSchemaProps) []engine.Warning {
	s := &separation{choosers: choosers{x, graph, spec, map[*expression]chooser{}}, byName: map[string][]*resource{}}
	for _, r := range x.resources {
		if r.Target != v1alpha1.TargetConsumer {
			s.add(r)
		}
	}
	warnings := append(s.chosenPlaces(), s.openToAdoption()...)
	if s.size > maxCheckedSize {
		return append(warnings, engine.Warning{Field: "spec.resources", Message: "the templates are too large to check whether consumers can share names or selectors: check that yourself"})
	}
	return slices.Concat(warnings, s.sharedSelectors(), s.repeatedNames(), s.chosenNamespaces(), s.chosenObjects(), openNamespaces{s}.warnings(), releaseNames{s}.warnings(), s.outsideNames())
}

func (s *separation) add(r *resource) {
	if name := s.originalName(r); name != "" && !r.isList() {
		s.byName[name] = append(s.byName[name], r)
		if written := r.writtenName().name; written != name {
			s.byName[written] = append(s.byName[written], r)
		}
	}
	if r.ExternalRef != nil || r.isCRD() {
		return
	}
	n := s.graph.nodeOf(r)
	c := &sharedChild{resource: r, fields: s.textFields(r), hasOwnNamespace: r.isolated || s.ofField(n, pathWords(namespacePath)).mayDiffer()}
	for i, f := range c.fields {
		switch {
		case c.isIdentity(f):
			c.identities = append(c.identities, f.text)
		case !f.isObjectName():
		case hasHashedNames(&n.Node):
			c.fields[i].by = byKrop
		case !r.isolated && f.by == byConsumer: // an exact name that is taken rejects the second consumer
			c.reserved = append(c.reserved, f)
		}
	}
	if !r.Shared {
		c.reserved = append(c.reserved, c.reservedFields()...)
		c.isScoped = slices.ContainsFunc(c.declaredNames(), c.hasVaryingScope)
	}
	s.children = append(s.children, c)
}

// originalName is the written name, also if it is taken from a sibling. The graph has no cycles.
func (s *separation) originalName(r *resource) string {
	name := r.writtenName().name
	if other := s.siblingIn(r, name); other != nil && name == other.finalName() {
		return s.originalName(other)
	}
	return name
}

// siblingIn returns the resource on the same plane whose field a text begins with; nil if there is none.
func (s *separation) siblingIn(r *resource, text string) *resource {
	expression, isExpression := strings.CutPrefix(text, "${")
	id, _, _ := strings.Cut(expression, ".")
	other := s.byID[id]
	if !isExpression || other == nil || other == r || other.Target != r.Target {
		return nil
	}
	return other
}

// mayDiffer is false if two consumers can certainly get the same value.
func (by chooser) mayDiffer() bool { return by == byKrop || by == byController }

// orIsolate is the second repair for mistakes in a shared namespace. A template that names its namespace is not isolated.
func orIsolate(r *resource) string {
	if r.Target != v1alpha1.TargetHost || !r.kind.Namespaced || r.isolated {
		return ""
	}
	return ", or set spec.hosts.namespaces: Isolated and remove metadata.namespace from the templates"
}

// finalName is the expression for the name that a single child really has.
func (r *resource) finalName() string { return "${" + r.ID + "." + namePath + "}" }
