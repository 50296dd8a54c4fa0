package kro

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

const (
	// maxParts bounds the work for one expression, which may stand for a whole Pod.
	maxParts = 512
	// everyItem and unknownKey are steps of a textField's path. The author has to replace the latter.
	everyItem  = knownkinds.EachItem
	unknownKey = "FIELD"
)

// textField is a string in a child. The template may have one expression for a list or an object with many of them.
type textField struct {
	// at and text say where and what the author wrote. An empty object has no text.
	at   []fieldpath.Segment
	text string
	// steps lead to the string in the child. They begin with those of at.
	steps []string
	// schema and around, which is that of the enclosing object or list, may be nil.
	schema, around *spec.Schema
	// beside has the strings that are written next to it.
	beside map[string]string
	by     chooser
}

func (f textField) into(step string) textField {
	f.steps = append(slices.Clone(f.steps), step)
	f.around, f.schema = f.schema, nil
	if f.around == nil {
		return f
	}
	switch property, isDeclared := f.around.Properties[step]; {
	case isDeclared:
		f.schema = &property
	case f.around.Items != nil:
		f.schema = f.around.Items.Schema
	case f.around.AdditionalProperties != nil:
		f.schema = f.around.AdditionalProperties.Schema
	}
	return f
}

// keysBeside are the fields that the enclosing object can have. Without its schema, these are the strings that are written in it.
func (f textField) keysBeside() sets.Set[string] {
	if f.around != nil {
		return sets.KeySet(f.around.Properties)
	}
	keys := sets.New[string]()
	for key, text := range f.beside {
		if text != "" {
			keys.Insert(key)
		}
	}
	return keys
}

// path is written as for unique: spec.rules[*].host.
func (f textField) path() string { return knownkinds.Path(f.steps).String() }

func withoutItems(steps []string) []string {
	return slices.DeleteFunc(slices.Clone(steps), func(step string) bool { return step == everyItem })
}

// key returns the words of the field's name for 0, those of its parent for 1, and so on.
func (f textField) key(up int) knownkinds.Words {
	keys := withoutItems(f.steps)
	if up >= len(keys) {
		return nil
	}
	return knownkinds.WordsOf(keys[len(keys)-1-up])
}

// subject is the key that says what a field is about: secret for secretName, and secretKeyRef for secretKeyRef.name.
func (f textField) subject() knownkinds.Words {
	if words := f.key(0).Without("name"); len(words) > 0 {
		return words
	}
	if f.key(1).EndIn("from") && f.key(2).EndIn("ref") {
		return f.key(2)
	}
	return f.key(1)
}

func (f textField) saysReference() bool { return f.subject().EndIn("ref", "reference") }

// noun is the subject without the words for a reference.
func (f textField) noun() knownkinds.Words {
	if f.saysReference() {
		return f.subject().Without("ref", "reference").Without("key")
	}
	return f.subject()
}

func (f textField) isAbout(kind string) bool { return f.noun().EndIn(knownkinds.WordsOf(kind).Last()) }

func (f textField) isInSection() bool {
	return slices.ContainsFunc(f.steps, func(step string) bool { return knownkinds.WordsOf(step).Mean(knownkinds.Section) })
}

// isPayload says whether the field is in a map with keys of the author's choice, such as a ConfigMap's data.
func (f textField) isPayload() bool { return f.around != nil && f.around.AdditionalProperties != nil }

var writtenExpression = regexp.MustCompile(`(?s)\$\{.*\}`)

// source is equal for two fields that differ only by a constant prefix or suffix.
func (f textField) source() string {
	return writtenExpression.FindString(f.text) + strings.Join(withoutItems(f.steps[len(f.at):]), ".")
}

// maxCheckedSize bounds the work for all strings of a blueprint, since a short expression can stand for hundreds of fields.
// Each counts with its path, and with fieldOverhead.
const (
	maxCheckedSize = 4 << 20
	fieldOverhead  = 100
)

func (f textField) size() int {
	size := fieldOverhead + len(f.text)
	for _, step := range f.steps {
		size += len(step)
	}
	return size
}

// textFields returns the strings of a resource's children in a stable order. It stops beyond maxCheckedSize.
func (s *separation) textFields(r *resource) (all []textField) {
	n := s.graph.nodeOf(r)
	expressions := map[string]*expression{}
	for _, f := range n.template.fields {
		expressions[fieldpath.Build(f.segments)] = f.expression
	}
	eachWritten(textField{schema: r.kind.Schema}, r.object, func(f textField) {
		if s.size > maxCheckedSize {
			return
		}
		parts := []textField{f}
		if e := expressions[fieldpath.Build(f.at)]; e != nil {
			finder := partFinder{choosers: s.choosers, node: n}
			finder.inSyntax(f, s.syntax[e])
			parts = finder.found
		}
		for _, part := range parts {
			s.size += part.size()
		}
		all = append(all, parts...)
	})
	return all
}
