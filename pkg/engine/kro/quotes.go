package kro

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/types"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"github.com/kubernetes-sigs/kro/pkg/graph/parser"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine/variables"
)

// kro's scanner knows only strings in double quotes. After '"', '{' or r"\" it misses the end of an expression, and takes all of it for
// text. Stored revisions keep that meaning. A submitted blueprint must not have such an expression.

const stringLiteral = `(?:[bB]?[rR]|[rR][bB])(?s:""".*?"""|'''.*?'''|"[^"\n]*"|'[^'\n]*')|` +
	`[bB]?(?s:"""(?:\\.|[^\\])*?"""|'''(?:\\.|[^\\])*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')`

var (
	// celToken matches what decides where an expression ends. A word comes as a whole, so that its last letter is no prefix of a string.
	celToken = regexp.MustCompile(stringLiteral + `|\w+|\$\{|[{}'"]`)
	// firstRoot matches the name with which the text of an expression begins to read.
	firstRoot = regexp.MustCompile(`^\$\{[\s!(\[]*(?:\w+\(\s*)*(\w+)\.[?\w]`)
)

// celExpression returns what is inside the ${ at the beginning of a text, as CEL reads it. It is false if that is not closed.
func celExpression(text string) (inside string, isClosed bool) {
	depth := 1
	for at := len("${"); ; {
		token := celToken.FindStringIndex(text[at:])
		if token == nil {
			return "", false
		}
		switch text[at+token[0] : at+token[1]] {
		case "${", `"`, "'":
			return "", false
		case "{":
			depth++
		case "}":
			depth--
		}
		at += token[1]
		if depth == 0 {
			return text[len("${") : at-1], true
		}
	}
}

// inDoubleQuotes rewrites those strings of an expression that mislead the scanner.
func inDoubleQuotes(expression string) string {
	return celToken.ReplaceAllStringFunc(expression, func(token string) string {
		if !strings.ContainsAny(token, `"{}`) || isScannedWhole(token) {
			return token
		}
		switch value := parsed(token).AsLiteral().(type) {
		case types.String:
			return strconv.Quote(string(value))
		case types.Bytes:
			return fmt.Sprintf(`b"%s"`, strings.ReplaceAll(fmt.Sprintf(" % x", []byte(value)), " ", `\x`))
		default:
			return token
		}
	})
}

// isScannedWhole says whether the scanner ends such an expression where CEL does, whatever follows.
func isScannedWhole(expression string) bool {
	return slices.Equal(insideBraces("${"+expression+"}"), []string{expression})
}

// parsed is an empty node if the text is no expression.
func parsed(expression string) celast.NavigableExpr {
	if env, err := plainEnvironment(); err == nil {
		if tree, issues := env.Parse(expression); issues.Err() == nil {
			return celast.NavigateAST(tree.NativeRep())
		}
	}
	return celast.NavigateAST(celast.NewAST(celast.NewExprFactory().NewUnspecifiedExpr(0), nil))
}

// misreading is an expression that the scanner does not find.
type misreading struct {
	// written begins with its ${. repaired is empty if it is not closed.
	written, repaired string
}

// blueprintNames are those that the expressions of a blueprint can begin with. Text with other names is for another program.
type blueprintNames sets.Set[string]

func blueprintNamesIn(spec map[string]any) blueprintNames {
	names := sets.New(graph.SchemaVarName, graph.EachVarName, variables.Root, uniqueNameVariable, pipelineName)
	for _, resource := range objectsIn(spec["resources"]) {
		id, _ := resource["id"].(string)
		names.Insert(id)
		for _, axis := range objectsIn(resource["forEach"]) {
			names.Insert(slices.Collect(maps.Keys(axis))...)
		}
	}
	return blueprintNames(names)
}

func objectsIn(list any) (objects []map[string]any) {
	items, _ := list.([]any)
	for _, item := range items {
		object, _ := item.(map[string]any)
		objects = append(objects, object)
	}
	return objects
}

// isMeant says whether a text is an expression that reads the blueprint, or nothing at all.
func (b blueprintNames) isMeant(expression string) bool {
	tree := parsed(expression)
	read := celast.MatchDescendants(tree, celast.KindMatcher(celast.IdentKind))
	isKnown := func(name celast.NavigableExpr) bool { return sets.Set[string](b).Has(name.AsIdent()) }
	return tree.Kind() != celast.UnspecifiedExprKind && (len(read) == 0 || slices.ContainsFunc(read, isKnown))
}

func (b blueprintNames) misreadings(text string) (found []misreading) {
	for {
		at := strings.Index(text, "${")
		if at < 0 {
			return found
		}
		text = text[at:]
		inside, isClosed := celExpression(text)
		switch root := firstRoot.FindStringSubmatch(text); {
		case isClosed && isScannedWhole(inside):
		case isClosed && b.isMeant(inside):
			found = append(found, misreading{written: "${" + inside + "}", repaired: "${" + inDoubleQuotes(inside) + "}"})
		case !isClosed && root != nil && sets.Set[string](b).Has(root[1]) && isTakenForText(text):
			line, _, _ := strings.Cut(text, "\n")
			return append(found, misreading{written: line})
		default:
			inside = ""
		}
		text = text[len("${")+len(inside):]
	}
}

// isTakenForText is false if the scanner finds an end for the ${ at the beginning, or fails. The compiler then says what is wrong.
func isTakenForText(text string) bool {
	found, err := parser.ExtractExpressions(text)
	return err == nil && (len(found) == 0 || !strings.HasPrefix(text, "${"+found[0]+"}"))
}

// editExpressionTexts replaces each text of a blueprint's spec that can have expressions.
func editExpressionTexts(spec map[string]any, edit func(at *field.Path, text string) string) {
	root := field.NewPath("spec")
	within := func(object map[string]any, at *field.Path, names ...string) {
		for _, name := range names {
			if value, has := object[name]; has {
				object[name] = editTexts(value, at.Child(name), edit)
			}
		}
	}
	objectAt := func(path ...string) map[string]any {
		value, _, _ := unstructured.NestedFieldNoCopy(spec, path...)
		object, _ := value.(map[string]any)
		return object
	}
	within(spec, root, "resources", "variables")
	within(objectAt("schema"), root.Child("schema"), "status")
	within(objectAt("hosts"), root.Child("hosts"), "select")
	for i, version := range objectsIn(objectAt("schema")["previousVersions"]) {
		within(version, root.Child("schema", "previousVersions").Index(i), "conversion")
	}
	for i, step := range objectsIn(objectAt("pipeline")["steps"]) {
		within(step, root.Child("pipeline", "steps").Index(i), "includeWhen")
	}
}

func editTexts(value any, at *field.Path, edit func(*field.Path, string) string) any {
	switch v := value.(type) {
	case string:
		return edit(at, v)
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			v[name] = editTexts(v[name], child(at, name), edit)
		}
	case []any:
		for i := range v {
			v[i] = editTexts(v[i], at.Index(i), edit)
		}
	}
	return value
}

// RewriteQuotes gives the expressions in a blueprint's spec the quotes that krop can read. It changes the spec in place.
func RewriteQuotes(spec map[string]any) {
	names := blueprintNamesIn(spec)
	editExpressionTexts(spec, func(_ *field.Path, text string) string {
		for _, found := range names.misreadings(text) {
			if found.repaired != "" {
				text = strings.Replace(text, found.written, found.repaired, 1)
			}
		}
		return text
	})
}

// checkQuotes is false if it has rejected an expression. The errors of the compiler would be about other ones than the author has written.
func (c *compilation) checkQuotes() bool {
	if c.stage != Submitted {
		return true
	}
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&c.spec)
	if err != nil {
		return true // checkStructure names the field
	}
	names, before := blueprintNamesIn(spec), len(c.errs)
	editExpressionTexts(spec, func(at *field.Path, text string) string {
		for _, found := range names.misreadings(text) {
			if found.repaired == "" {
				c.reject(field.Invalid(at, found.written, `this would be plain text, since a ${ is not closed: add the }, and check the quotes and braces before it`))
			} else {
				c.reject(field.Invalid(at, found.written, `a string with a " or a brace in it needs double quotes: write `+found.repaired))
			}
		}
		return text
	})
	return len(c.errs) == before
}
