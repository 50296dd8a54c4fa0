package knownkinds

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/value"
)

// EachItem is the step of a Path that leads to all items of a list.
const EachItem = "*"

// Path leads to fields of an object. It is written as spec.rules[*].host or metadata.labels["example.org/team"].
type Path []string

var (
	pathStep  = regexp.MustCompile(`^(?:\.([\w-]+)|\["([\w./-]+)"\]|\[(\*)\])`)
	plainStep = regexp.MustCompile(`^[\w-]+$`)
)

// ParsePath returns nil if the text is no path.
func ParsePath(text string) (path Path) {
	for rest := "." + text; rest != ""; {
		match := pathStep.FindStringSubmatch(rest)
		if match == nil {
			return nil
		}
		path, rest = append(path, strings.Join(match[1:], "")), rest[len(match[0]):]
	}
	return path
}

// UnmarshalText parses a path.
func (p *Path) UnmarshalText(text []byte) error {
	*p = ParsePath(string(text))
	if *p == nil {
		return fmt.Errorf("%q is no path", text)
	}
	return nil
}

// String is the same for all spellings of a path.
func (p Path) String() string {
	var text strings.Builder
	for _, step := range p {
		switch {
		case step == EachItem:
			text.WriteString("[*]")
		case plainStep.MatchString(step):
			text.WriteString("." + step)
		default:
			fmt.Fprintf(&text, "[%q]", step)
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}

// First returns the first value at the path; empty if there is none.
func (p Path) First(object *unstructured.Unstructured) string {
	if found := p.leaves(value.NewValueInterface(object.Object), nil); len(found) > 0 {
		return found[0].text
	}
	return ""
}

// Written returns what a template has at a path without lists, or the expression that stands for an object on the way.
func (p Path) Written(template *unstructured.Unstructured) string {
	for i := range p {
		if text := p[:i+1].First(template); text != "" {
			return text
		}
	}
	return ""
}

// leaf is an integer or a string that is not empty, with the map or list that has it.
type leaf struct {
	text   string
	parent value.Value
}

func (p Path) leaves(at, parent value.Value) (found []leaf) {
	switch {
	case len(p) == 0 && at.IsInt():
		return []leaf{{strconv.FormatInt(at.AsInt(), 10), parent}}
	case len(p) == 0 && at.IsFloat(): // functions have no other numbers
		return []leaf{{strconv.FormatFloat(at.AsFloat(), 'f', -1, 64), parent}}
	case len(p) == 0 && at.IsString() && at.AsString() != "":
		return []leaf{{at.AsString(), parent}}
	case len(p) == 0:
	case p[0] == EachItem && at.IsList():
		items := at.AsList()
		for i := range items.Length() {
			found = append(found, p[1:].leaves(items.At(i), at)...)
		}
	case at.IsMap():
		if below, has := at.AsMap().Get(p[0]); has {
			return p[1:].leaves(below, at)
		}
	}
	return found
}

// isBeside says whether a field next to the leaf has a value, given as FIELD=VALUE.
func (l leaf) isBeside(condition string) bool {
	field, want, _ := strings.Cut(condition, "=")
	found := Path{field}.leaves(l.parent, nil)
	return len(found) > 0 && found[0].text == want
}
