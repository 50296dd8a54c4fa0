package reservation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// External identifies something outside a child's namespace, among all that the children on one plane name: a host name, a topic, a bucket.
type External struct {
	// Kind says what is named. It is the same for all kinds that can name it.
	Kind string `json:"kind"`
	// Field is set if only an author's unique says where the name is, or did so in an earlier release.
	Field string `json:"field,omitempty"`
	// Config is the name of the provider config, after its namespace if it has one. Only managed resources have one.
	Config   string            `json:"config"`
	Location map[string]parent `json:"location,omitempty"`
	Name     string            `json:"name"`
	// IsWildcard says that the star at one end of the name stands for any text.
	IsWildcard bool `json:"wildcard,omitempty"`
}

// parent is one part of a location. A provider resolves a selector to a reference, and that to a value.
type parent struct {
	Value     string `json:"value,omitempty"`
	Reference string `json:"reference,omitempty"`
	Selector  string `json:"selector,omitempty"`
}

// ExternalsOf returns what an object names by a rule, and the field that does. An object that is nil, or only observes, names nothing.
func ExternalsOf(object *unstructured.Unstructured, rule knownkinds.Rule) (found []External, field knownkinds.Path) {
	if object == nil || OnlyObserves(object, rule) {
		return nil, nil
	}
	names, field := rule.In(object)
	external := External{Kind: cmp.Or(rule.Of, object.GroupVersionKind().GroupKind().String()), Location: locationOf(object, rule)}
	if rule.TwinInfix != "" {
		external.Kind = strings.Replace(external.Kind, rule.TwinInfix, ".", 1)
	}
	if rule.Managed {
		external.Config = configOf(object)
	}
	if rule.IsAuthors || rule.KeyedByField {
		external.Field = field.String()
	}
	for _, name := range names {
		external.Name, external.IsWildcard = name, rule.Wildcards && strings.Trim(name, "*") != name
		found = append(found, external)
	}
	return found, field
}

// OnlyObserves says whether an object only reads what it names.
func OnlyObserves(object *unstructured.Unstructured, rule knownkinds.Rule) bool {
	return rule.ObservedWhen.Holds(object) || (rule.Managed && onlyObserves(object))
}

func locationOf(object *unstructured.Unstructured, rule knownkinds.Rule) map[string]parent {
	location := parentsOf(object, rule.Parents)
	for key, place := range rule.Within {
		if found := placeOf(object, place); found != (parent{}) && !slices.Contains(rule.Across, key) {
			location[key] = found
		}
	}
	return location
}

func placeOf(object *unstructured.Unstructured, place knownkinds.Place) (found parent) {
	for _, field := range place.Value {
		found.Value = cmp.Or(found.Value, field.First(object))
	}
	found.Value = cmp.Or(strings.TrimPrefix(found.Value, place.OptionalPrefix), place.Default)
	if name := place.Reference.First(object); name != "" {
		found.Reference = cmp.Or(place.Namespace().First(object), object.GetNamespace()) + "/" + name
	}
	return found
}

// Outlives says whether what an object names may stay when the object is deleted. Data does, unless it is known to go.
func Outlives(object *unstructured.Unstructured, rule knownkinds.Rule) bool {
	switch {
	case rule.Managed:
		return externalName(object) != "" && !deletesExternal(object)
	case rule.KeptWhen.Holds(object):
		return true
	case rule.OfData, rule.MayBeOfData:
		return !rule.DeletedWithChild && !rule.DeletedWhen.Holds(object)
	default:
		return false
	}
}

// reading is all that decides how names are found in an object. A record has it, so that the sweep needs no blueprint.
type reading struct {
	field     string
	isManaged bool
}

func (e External) reading() reading { return reading{e.Field, e.Config != ""} }

func (r reading) rulesOf(object *unstructured.Unstructured) []knownkinds.Rule {
	var categories []string
	if r.isManaged {
		categories = []string{v1alpha1.CategoryManaged}
	}
	if r.field != "" {
		return knownkinds.RulesFor(knownkinds.ParsePath(r.field), object.GroupVersionKind(), categories...)
	}
	return knownkinds.Rules(object.GroupVersionKind(), categories...)
}

func (r reading) externalsOf(object *unstructured.Unstructured) (all []External) {
	for _, rule := range r.rulesOf(object) {
		found, _ := ExternalsOf(object, rule)
		all = append(all, found...)
	}
	return all
}

// isSame compares the most resolved form that both have.
func (p parent) isSame(other parent) bool {
	switch {
	case p.Value != "" && other.Value != "":
		return p.Value == other.Value
	case p.Reference != "" && other.Reference != "":
		return p.Reference == other.Reference
	default:
		return p.Selector != "" && p.Selector == other.Selector
	}
}

// overlaps says whether two may be one object. A part of the location that one lacks has a default, which may be the other's value.
func (e External) overlaps(other External) bool {
	if !e.covers(other.Name) && !other.covers(e.Name) {
		return false
	}
	for field, own := range e.Location {
		if theirs, has := other.Location[field]; has && !own.isSame(theirs) {
			return false
		}
	}
	return e.Kind == other.Kind && e.Field == other.Field && e.Config == other.Config
}

func (e External) covers(name string) bool {
	if !e.IsWildcard {
		return e.Name == name
	}
	if end, found := strings.CutPrefix(e.Name, "*"); found {
		return strings.HasSuffix(name, end)
	}
	return strings.HasPrefix(name, strings.TrimSuffix(e.Name, "*"))
}

// IsCompletedBy says whether an object's name is this one. Its operator may have added to the location.
func (e External) IsCompletedBy(other External) bool {
	return e.Name == other.Name && e.overlaps(other) && sets.KeySet(other.Location).IsSuperset(sets.KeySet(e.Location))
}

// IsNamedIn says whether an object, which may be nil, has the name.
func (e External) IsNamedIn(object *unstructured.Unstructured) bool {
	return object != nil && slices.ContainsFunc(e.reading().externalsOf(object), e.IsCompletedBy)
}

// Digest is the same for equal objects. External names can be long, and have any character. Stored keys have it, so it must not change.
func (e External) Digest() string {
	parts := []string{e.Kind, e.Config, e.Name}
	for _, field := range slices.Sorted(maps.Keys(e.Location)) {
		parts = append(parts, field, e.Location[field].String())
	}
	if e.Field != "" {
		parts = append(parts, e.Field)
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}
