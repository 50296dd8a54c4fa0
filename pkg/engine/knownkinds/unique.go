package knownkinds

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/structured-merge-diff/v6/value"
)

// Unique says which values name something outside an object's namespace. Stored reservations have Name.Of and the keys of
// Scope.Within, so these must not change.
type Unique struct {
	Names []Name `json:"names"`
	Scope `json:",inline"`
}

// Name is one name that objects have, or one list of names.
type Name struct {
	// Kinds and ExceptKinds narrow the row's. They are patterns for Kind or Kind.group.
	Kinds       []string `json:"kinds"`
	ExceptKinds []string `json:"exceptKinds"`
	// Fields are alternatives: the first that is set counts.
	Fields []Path `json:"fields"`
	// Of says what is named, if several kinds can name it. AlsoIn has these, as resource.version.group.
	Of     string   `json:"of"`
	AlsoIn []string `json:"alsoIn"`
	// OfData says that the name identifies the object's data. It must be no list.
	OfData bool `json:"ofData"`
	// Across are the keys of Scope.Within that make no difference to this name.
	Across []string `json:"across"`
	// OnlyBeside and PrefixBeside are FIELD=VALUE of a field next to the name. With the latter, the name stands for all that start with it.
	OnlyBeside   string `json:"onlyBeside"`
	PrefixBeside string `json:"prefixBeside"`
	IgnoresCase  bool   `json:"ignoresCase"`
	// Wildcards says that * at the start or the end stands for any text.
	Wildcards bool `json:"wildcards"`
	// EvenConstant says that an author's constant is reserved too.
	EvenConstant bool `json:"evenConstant"`
	// EvenHashed says that a name with krop's hash is compared too, since another's prefix would give access to it.
	EvenHashed bool `json:"evenHashed"`
	// KeyedByField says that a release had no row for the name, and has stored the reservations of authors who listed its field.
	KeyedByField bool `json:"keyedByField"`
}

// Scope says when equal names on one plane mean the same thing, and for how long an object has them.
type Scope struct {
	Within map[string]Place `json:"within"`
	// Managed says that the provider config and the policies of a Crossplane managed resource count.
	Managed bool `json:"managed"`
	// Parents are the fields of spec.forProvider within which names are unique, without Name or Id at their end.
	Parents []string `json:"parents"`
	// TwinInfix marks the API group that has the namespaced twins of cluster-scoped kinds.
	TwinInfix string `json:"twinInfix"`
	// Defaulted are set by the API server or the operator if an object lacks them. A name's own fields need not be listed.
	Defaulted []Path `json:"defaulted"`
	// ObservedWhen says that the object only reads what it names.
	ObservedWhen Expression `json:"observedWhen"`
	// KeptWhen says that what the object names stays when the object is deleted.
	KeptWhen Expression `json:"keptWhen"`
	// DeletedWhen says that it goes otherwise. If neither holds, a namespace or a flag of the operator may decide.
	DeletedWhen Expression `json:"deletedWhen"`
	// KeptBy makes KeptWhen hold; nil if nothing does.
	KeptBy *Assignment `json:"keptBy"`
}

// Assignment is a value for a field.
type Assignment struct {
	Field Path   `json:"field"`
	Value string `json:"value"`
}

// Place is one part of a scope, such as a cluster or a region. An object that lacks it may be in any.
type Place struct {
	// Value are alternatives, of which the first that is set counts, without OptionalPrefix. Default comes last.
	Value          []Path `json:"value"`
	OptionalPrefix string `json:"optionalPrefix"`
	Default        string `json:"default"`
	// Reference has the name of another object. That is in the same namespace, unless Namespace has another.
	Reference Path `json:"reference"`
}

// Namespace is the field next to Reference; nil if there can be none.
func (p Place) Namespace() Path {
	last := len(p.Reference) - 1
	if last < 0 || p.Reference[last] != "name" {
		return nil
	}
	return append(slices.Clone(p.Reference[:last]), "namespace")
}

// Rule finds one name in the objects of a kind.
type Rule struct {
	Name
	Scope
	// IsAuthors says that no row has the field.
	IsAuthors bool
	// MayBeOfData says that neither a row nor the author has said whether the name identifies data.
	MayBeOfData bool
	// DeletedWithChild is the author's DeletedWhen.
	DeletedWithChild bool
}

// DataNames returns those of Rules that identify data.
func DataNames(kind schema.GroupVersionKind, categories ...string) []Rule {
	return slices.DeleteFunc(Rules(kind, categories...), func(rule Rule) bool { return !rule.OfData })
}

// IsList says whether an object can have several such names.
func (n Name) IsList() bool {
	return slices.ContainsFunc(n.Fields, func(field Path) bool { return slices.Contains(field, EachItem) })
}

// Rules returns what all rows reserve for a kind.
func Rules(kind schema.GroupVersionKind, categories ...string) (rules []Rule) {
	for _, unique := range uniqueOf(kind, categories) {
		for _, name := range unique.Names {
			isMeant := len(name.Kinds) == 0 || isAmong(kind, name.Kinds)
			if isMeant && !isAmong(kind, name.ExceptKinds) {
				rules = append(rules, Rule{Name: name, Scope: unique.Scope})
			}
		}
	}
	return rules
}

// RulesFor returns the rules for a field that an author lists: those of rows, or a new one in the scope of the kind's row.
func RulesFor(field Path, kind schema.GroupVersionKind, categories ...string) []Rule {
	ofRows := slices.DeleteFunc(Rules(kind, categories...), func(rule Rule) bool {
		return !slices.ContainsFunc(rule.Fields, func(known Path) bool { return slices.Equal(known, field) })
	})
	if len(ofRows) > 0 {
		return ofRows
	}
	rule := Rule{Name: Name{Fields: []Path{field}}, IsAuthors: true}
	if known := uniqueOf(kind, categories); len(known) > 0 {
		rule.Scope = known[0].Scope
	}
	return []Rule{rule}
}

// SkipsConstantsIn says whether an author's constant in a field is meant to be shared.
func (r Rule) SkipsConstantsIn(field Path) bool {
	// Each instance gets an object of its own, so a constant as its name shows no wish to share.
	return !r.IsAuthors && !r.EvenConstant && !slices.Equal(field, Path{"metadata", "name"})
}

// ScopeFields returns the fields that say where the names lie.
func (r Rule) ScopeFields() []Path {
	fields := slices.Clone(r.Defaulted)
	for key, place := range r.Within {
		if !slices.Contains(r.Across, key) {
			fields = slices.Concat(fields, place.Value, []Path{place.Reference, place.Namespace()})
		}
	}
	return slices.DeleteFunc(fields, func(field Path) bool { return len(field) == 0 })
}

// IdentityFields returns all fields with a single value that can decide what is named.
func (r Rule) IdentityFields() []Path {
	fields := slices.Concat(r.Fields, r.ScopeFields())
	if r.Managed {
		fields = append(fields, Path{"spec", "providerConfigRef", "name"}, Path{"spec", "providerConfigRef", "kind"})
	}
	for _, parent := range r.Parents {
		for _, name := range []string{parent, parent + "Name", parent + "Id"} {
			fields = append(fields, Path{"spec", "forProvider", name}, Path{"spec", "forProvider", name + "Ref", "name"})
		}
	}
	return fields
}

func uniqueOf(kind schema.GroupVersionKind, categories []string) (found []*Unique) {
	all := rows()
	for i := range all {
		if all[i].Unique != nil && all[i].matches(kind, categories) {
			found = append(found, all[i].Unique)
		}
	}
	return found
}

func isAmong(kind schema.GroupVersionKind, patterns []string) bool {
	if len(patterns) == 0 {
		return false
	}
	return fits(kind.Kind, patterns...) || fits(kind.GroupKind().String(), patterns...)
}

// In returns the names that an object has, and the one of Fields that has them.
func (n Name) In(object *unstructured.Unstructured) (names []string, field Path) {
	for _, field := range n.Fields {
		for _, found := range field.leaves(value.NewValueInterface(object.Object), nil) {
			if n.OnlyBeside == "" || found.isBeside(n.OnlyBeside) {
				names = append(names, n.spelling(found))
			}
		}
		if len(names) > 0 {
			slices.Sort(names)
			return slices.Compact(names), field
		}
	}
	return nil, nil
}

func (n Name) spelling(found leaf) string {
	name := found.text
	if n.IgnoresCase {
		name = strings.ToLower(name)
	}
	if n.PrefixBeside != "" && found.isBeside(n.PrefixBeside) {
		name += "*"
	}
	return name
}
