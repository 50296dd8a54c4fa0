package reference

import (
	"go/ast"
	"go/token"
	"go/types"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"go.opendefense.cloud/krop/pkg/budget"
)

const limitsHead = `# Limits

Limits keep one workspace from using up a krop that many share. If you exceed one, the error or the object's status says which, and what to do:

` + "```text\n%s\n```" + `

An administrator can change the limits that have a flag of [krop serve](flags.md#krop-serve). The flag takes a plain number, such as bytes or seconds. All other limits on this page are fixed.
The time that a write may take has [a flag of its own](flags.md#composition-and-limits). So has [the memory for all objects of a workspace](../admin/size.md#the-budget-of-a-workspace).

A number under "If exceeded" is the HTTP status of the rejection. After 408, 429 or 503, send the request again.

A lower limit on the size of blueprints applies from a blueprint's next edit. An existing instance that exceeds a lowered limit fails, and keeps its children.

Limits of single fields, such as the length of a list, are in the [field references](../README.md#fields). Providers can also [set limits for their own APIs](../providers/limit-consumers.md).
`

// topic is a section of the page.
type topic struct {
	title string
	// file in pkg/budget that declares its bounds.
	file      string
	constants []constant
}

// constant is a limit that another package than pkg/budget declares.
type constant struct{ folder, name, of, unit, answer string }

func TestReferenceOfLimits(t *testing.T) {
	page := english.Sprintf(limitsHead, budget.Limits{}.Check(budget.Children, budget.Children.Default+200))
	left := map[string]*budget.Bound{}
	for _, bound := range budget.All() {
		left[strconv.Quote(bound.Name)] = bound
	}
	for _, topic := range topics {
		page += "\n## " + topic.title + "\n" + Table("what is limited, and why", "limit", "flag", "if exceeded")
		if topic.file != "" {
			inspect(t, "pkg/budget/"+topic.file, func(name *ast.BasicLit) {
				if bound := left[name.Value]; bound != nil {
					page += limitRow(bound)
					delete(left, name.Value)
				}
			})
		}
		for _, c := range topic.constants {
			page += limitRow(&budget.Bound{Fixed: true, Of: c.of, Unit: c.unit, Answer: c.answer, Default: c.value(t)})
		}
	}
	for name := range left {
		t.Errorf("no topic has the file that declares %s", name)
	}
	Check(t, "limits.md", page)
}

func limitRow(bound *budget.Bound) string {
	what, flag := "**"+Sentence(strings.TrimPrefix(bound.Of, "the "))+"**", ""
	if bound.Why != "" {
		what += " " + Sentence(bound.Why)
	}
	if !bound.Fixed {
		flag = Code("--" + bound.Name)
	}
	if bound.Most > 0 {
		flag += ", up to " + amount(bound.Most, bound.Unit)
	}
	return Row(what, amount(bound.Default, bound.Unit), flag, bound.Answer)
}

var english = message.NewPrinter(language.English)

func amount(value int, unit string) string {
	const kib, mib = 1 << 10, 1 << 20
	switch {
	case unit == "bytes" && value%mib == 0:
		value, unit = value/mib, "MiB"
	case unit == "bytes" && value%kib == 0:
		value, unit = value/kib, "KiB"
	case unit == "seconds":
		unit = "s"
	}
	return strings.TrimSpace(english.Sprintf("%d %s", value, unit))
}

var inSeconds = strings.NewReplacer("time.Second", "1", "time.Minute", "60", "time.Hour", "3600")

// value reads the constant from its source, since it is not exported.
func (c constant) value(t *testing.T) int {
	var found []string
	inspect(t, c.folder, func(spec *ast.ValueSpec) {
		if spec.Names[0].Name == c.name {
			found = append(found, inSeconds.Replace(types.ExprString(spec.Values[0])))
		}
	})
	if len(found) != 1 {
		t.Fatalf("%s declares %s %d times", c.folder, c.name, len(found))
	}
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, found[0])
	must(t, err)
	value, err := strconv.Atoi(result.Value.ExactString())
	must(t, err)
	return value
}
