package variables

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/google/cel-go/cel"
	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/ext"
)

// split returns the parts of a string: plain text at even indexes, and what is inside each ${} at odd ones. It follows kro's
// parser, which doesn't say where an expression is. All text after a ${ that isn't closed is plain.
func split(text string) (parts []string) {
	for {
		plain, rest, _ := strings.Cut(text, "${")
		end := closingBrace(rest)
		if end < 0 {
			return append(parts, text)
		}
		parts, text = append(parts, plain, rest[:end]), rest[end+1:]
	}
}

// closingBrace is the index of the brace that ends an expression, or -1.
func closingBrace(text string) int {
	depth, quoted := 1, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && c == '{':
			depth++
		case !quoted && c == '}':
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}

// join undoes split.
func join(parts []string) string {
	var text strings.Builder
	for i, part := range parts {
		if i%2 == 1 {
			part = "${" + part + "}"
		}
		text.WriteString(part)
	}
	return text.String()
}

func isStandalone(parts []string) bool { return len(parts) == 3 && parts[0] == "" && parts[2] == "" }

var (
	// atom matches chains of names, and simple strings.
	atom      = regexp.MustCompile(`^([a-zA-Z]\w*(\.\w+)*|"[^"\\]*")$`)
	selection = regexp.MustCompile(`^\s*\.\s*\w+`)
)

// operand returns an expression in a form that means the same inside any other.
func operand(source string) string {
	if source = strings.TrimSpace(source); atom.MatchString(source) {
		return source
	}
	return "(" + source + ")"
}

// environment has all macros of blueprints that bind a name.
var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(cel.OptionalTypes(), ext.Bindings(), ext.Lists(), ext.TwoVarComprehensions())
})

// name is a name in an expression that the expression doesn't bind itself.
type name struct {
	celast.NavigableExpr
	// start is its offset, in bytes.
	start int
	// bound are the names that loops and cel.bind declare around it.
	bound []string
}

// freeNames returns the names in the order of the text; none if the expression doesn't parse.
func freeNames(source string) (names []name) {
	env, err := environment()
	if err != nil {
		return nil
	}
	parsed, issues := env.Parse(source)
	if issues.Err() != nil {
		return nil
	}
	var offsets []int // CEL counts characters
	for offset := range source {
		offsets = append(offsets, offset)
	}
	tree := parsed.NativeRep()
	for _, ident := range celast.MatchDescendants(celast.NavigateAST(tree), celast.KindMatcher(celast.IdentKind)) {
		at, _ := tree.SourceInfo().GetOffsetRange(ident.ID())
		if bound := boundAround(ident); !slices.Contains(bound, ident.AsIdent()) && int(at.Start) < len(offsets) {
			names = append(names, name{ident, offsets[at.Start], bound})
		}
	}
	slices.SortFunc(names, func(a, b name) int { return a.start - b.start })
	return slices.CompactFunc(names, func(a, b name) bool { return a.start == b.start }) // macros repeat their arguments
}

func boundAround(inner celast.NavigableExpr) (bound []string) {
	for outer, has := inner.Parent(); has; outer, has = inner.Parent() {
		if outer.Kind() == celast.ComprehensionKind {
			if loop := outer.AsComprehension(); inner.ID() != loop.IterRange().ID() && inner.ID() != loop.AccuInit().ID() {
				bound = append(bound, loop.IterVar(), loop.IterVar2(), loop.AccuVar())
			}
		}
		inner = outer
	}
	return bound
}

// selected is a field in a chain of selections, and the offset at which it ends.
type selected struct {
	field string
	end   int
}

// selections returns the fields that follow the name, up to one that has() tests.
func (n name) selections(source string) (fields []selected) {
	if !strings.HasPrefix(source[n.start:], n.AsIdent()) {
		return nil
	}
	end := n.start + len(n.AsIdent())
	for outer, has := n.Parent(); has && outer.Kind() == celast.SelectKind; outer, has = outer.Parent() {
		written := selection.FindString(source[end:])
		if written == "" || outer.AsSelect().IsTestOnly() {
			break
		}
		end += len(written)
		fields = append(fields, selected{outer.AsSelect().FieldName(), end})
	}
	return fields
}
