package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// textReaders are the functions that may look into the text of a message or an error, each with its reason.
var textReaders = map[string]string{
	// Other servers and libraries that give nothing but text.
	"internal/agent/instance:isOutdated":               "Kubernetes' store gives a failed precondition the reason of every other conflict",
	"pkg/plane:isAboutObject":                          "an API server answers 500 without a reason for an object that it can't decode or store",
	"pkg/engine/composite:isSecondary":                 "a rule in CEL says only in its text that it misses a value",
	"pkg/engine/composite:lackingField":                "a cause has the rejected value, and the field that a rule misses, only in its text",
	"pkg/message/advice:RefusedUser":                   "authorizers name the user only in their text",
	"internal/kinds/packages/artifact:explain":         "the registry's client has no type for a rejected realm",
	"internal/kinds/functions/functionclient:describe": "gRPC turns errors of size and of TLS into text, under codes that others have too",
	"pkg/workload:hintIn":                              "the scheduler and a ReplicaSet say only in their text what a Pod lacks",
	"pkg/workload:probeIn":                             "a kubelet's events have the same reasons for all probes",
	"internal/manifest:located":                        "the YAML parser has the line only in its text",
	"internal/cli:decodeStrictly":                      "a strict decoder has the unknown field only in its text",
	"pkg/compose:isInvalidAnywhere":                    "only a prefix tells a webhook's denial from the API server's own",
	"pkg/compose:skipped":                              "a webhook without dry runs is a 400 without a cause",
	"pkg/engine/kro:isMissing":                         "CEL exports no type for a missing key",
	"pkg/engine/kro:mayBeOfNull":                       "CEL exports no type for an operation on null",
	"pkg/engine/kro:namesKey":                          "CEL has the missing key only in its text",
	"pkg/engine/kro:scanned":                           "fmt has no type for input that does not match",
	"pkg/kcp:isCachedAlready":                          "kcp's admission answers with a 403 without a cause",
	"pkg/kcp:isScopeRefusal":                           "kcp's admission answers with a 403 without a cause",
	"pkg/kcp:isDeniedByShard":                          "kcp's front-proxy and its shards answer with the same 403",
	"pkg/kcp:isRBACRefusal":                            "authorizers and admission answer with the same 403",
	"pkg/kcp:isSliceKindUnknown":                       "kcp answers with a 500 without a cause",
	"pkg/kcp:isUnresolved":                             "kcp answers with a 500 without a cause",
	"pkg/plane:DeniedBy":                               "authorizers name verb and resource only in their text",
	"pkg/plane:asInvalid":                              "API servers name unknown and mistyped fields only in their text",
	"pkg/plane:namesRemovedVersion":                    "an API server answers with a 500 without a cause",
	"pkg/storage/etcd:isEarlyCompaction":               "raft only logs this error",

	"pkg/plane/managedfields:MarkRepeats":        "server-side apply names a repeated key only in its text",
	"pkg/workload/volumes:isNotExpandable":       "admission answers with a 403 without a cause",
	"pkg/plane/lending:isAllowedDespite":         "kcp's admission answers everything with a 403 without a cause",
	"pkg/compose/rejection:ReasonOfAnswer":       "an exceeded quota is a 403 without a cause",
	"pkg/compose/rejection:admissionThatRefuses": "webhooks and policies answer without a cause; it only words a message",

	// The mark kept-because has one fixed value, which is stored data, besides the words of a failed step.
	"pkg/deletion:WhyKept":        "tells the two apart",
	"pkg/deletion/orphantext:why": "shows each in its own words",

	// What earlier releases have stored. Their words can't change any more.
	"pkg/engine:storedReason": "their rows have no reason",

	// These only change how a text is shown.
	"internal/kinds/operations:withoutAddresses": "leaves out krop's addresses",
	"internal/cli:details":                       "prints a fatal result once",
	"pkg/engine:withoutExpression":               "shortens a message for a column",
	"pkg/engine/kro:inWords":                     "rephrases CEL's compiler",
	"pkg/engine/kro:issueHint":                   "adds a hint to the words of CEL's compiler",
	"pkg/engine/kro:overloadHint":                "adds a hint to the words of CEL's compiler",
	"pkg/engine/kro:syntaxProblem":               "rephrases kro's parser",
	"internal/client/graph:cause":                "leaves out that all children are ready",
	"internal/client/graph:sentence":             "leaves out what the advice says",
	"internal/client/graph:short":                "leaves out the object that the line names",
	"pkg/registry/kind:expectation":              "leaves out a quoted value",
	"pkg/registry/kind:withoutBody":              "leaves out the quoted request",

	"pkg/compose/rejection:Concise":          "shortens an API server's answer",
	"pkg/compose/rejection:withoutLongValue": "shortens an API server's answer",

	// It copies a time for people, and decides nothing by it.
	"pkg/compose/deletionwait:Until": "the end of a last step is stored only in its message",
}

func TestNothingDecidesByTheTextOfAMessage(t *testing.T) {
	found := map[string]bool{}
	for path, unit := range load(t) {
		if !under(path, product) {
			continue
		}
		for _, name := range unit.files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, function := range textReadersIn(file) {
				at := strings.TrimPrefix(path, module+"/") + ":" + function
				if found[at] = true; textReaders[at] == "" {
					t.Errorf("%s in %s looks into the text of a message: use a reason or a typed error, or say in textReaders why there is none", at, filepath.Base(name))
				}
			}
		}
	}
	for at := range textReaders {
		if !found[at] {
			t.Errorf("%s no longer looks into a message: remove it from textReaders", at)
		}
	}
}

func TestADecisionByTextIsFound(t *testing.T) {
	for body, want := range map[string]bool{
		`return strings.Contains(err.Error(), "gone")`:                        true,
		`return strings.HasSuffix(row.Message, hint)`:                         true,
		`return strings.Contains(fmt.Sprint(err), "gone")`:                    true,
		`return pattern.MatchString(status.Message())`:                        true,
		`s := strings.ToLower(err.Error()); return strings.HasPrefix(s, "x")`: true,
		`_, _, is := strings.Cut(why, ": "); return is`:                       true,
		`return row.Message == engine.BeingDeleted`:                           true,
		`switch err.Error() { case "gone": }`:                                 true,
		`return row.Message == ""`:                                            false,
		`return row.Message != old.Message`:                                   false,
		`return strings.HasPrefix(row.Name, "x")`:                             false,
		`line, _, _ := strings.Cut(row.Message, "\n"); return line`:           false,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+body+"}", parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(textReadersIn(file)) > 0; got != want {
			t.Errorf("%s: found %t", body, got)
		}
	}
}

var (
	// messageName matches fields, methods and variables with text for people. Text in a parameter of another name is not noticed.
	messageName = regexp.MustCompile(`^(\w*[mM]essages?|messageOf|msg|why|[dD]etail|warning|Error|ErrorBody|BlockedBy)$`)
	// textSearch matches calls that look for something in a text.
	textSearch = regexp.MustCompile(`^(strings|bytes)\.(Contains|HasPrefix|HasSuffix|Cut|Index|LastIndex|EqualFold|Count|Split)|^fmt\.Sscan|\.(MatchString|Find(All)?String\w*)$`)
	// textChange matches calls whose result is still the text.
	textChange = regexp.MustCompile(`^(strings\.(To|Trim|Replace)\w*|fmt\.Sprint\w*|cmp\.Or|(engine\.)?Truncated|string|\[\]byte)$`)
)

func textReadersIn(file *ast.File) (functions []string) {
	for _, declaration := range file.Decls {
		name, reads, variables := "var", false, messageVariables{}
		if function, is := declaration.(*ast.FuncDecl); is {
			name = function.Name.Name
		}
		for node := range ast.Preorder(declaration) {
			reads = variables.visit(node) || reads
		}
		if reads {
			functions = append(functions, name)
		}
	}
	return functions
}

// messageVariables has the variables of a function, and says of each whether a message was assigned to it.
type messageVariables map[string]bool

// visit says whether a node looks into a message. It is fine to ask whether one is empty or has changed, and to split it into lines.
func (v messageVariables) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.Field:
		for _, name := range n.Names {
			v[name.Name] = false
		}
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			if name, is := n.Lhs[i].(*ast.Ident); is {
				v[name.Name] = v[name.Name] || v.isMessage(value)
			}
		}
	case *ast.CallExpr:
		return textSearch.MatchString(types.ExprString(n.Fun)) && slices.ContainsFunc(n.Args, v.isMessage) && !slices.ContainsFunc(n.Args, hasNoWords)
	case *ast.BinaryExpr:
		return (n.Op == token.EQL || n.Op == token.NEQ) && (v.isMessage(n.X) && v.isWording(n.Y) || v.isMessage(n.Y) && v.isWording(n.X))
	case *ast.SwitchStmt:
		return v.isMessage(n.Tag)
	}
	return false
}

func (v messageVariables) isMessage(expression ast.Expr) bool {
	switch e := expression.(type) {
	case *ast.Ident:
		return v[e.Name] || messageName.MatchString(e.Name)
	case *ast.SelectorExpr:
		return e.Sel.Name != "Error" && messageName.MatchString(e.Sel.Name)
	case *ast.IndexExpr:
		return v.isMessage(e.X)
	case *ast.SliceExpr:
		return v.isMessage(e.X)
	case *ast.BinaryExpr:
		return e.Op == token.ADD && (v.isMessage(e.X) || v.isMessage(e.Y))
	case *ast.CallExpr:
		if method, is := e.Fun.(*ast.SelectorExpr); is && messageName.MatchString(method.Sel.Name) || v.isMessage(e.Fun) {
			return true
		}
		return textChange.MatchString(types.ExprString(e.Fun)) && slices.ContainsFunc(e.Args, func(argument ast.Expr) bool {
			return v.isMessage(argument) || types.ExprString(argument) == "err"
		})
	default:
		return false
	}
}

// isWording says whether a text comes from the source, and not from a variable with an earlier message.
func (v messageVariables) isWording(expression ast.Expr) bool {
	_, isVariable := v[root(expression)]
	return !isVariable && !v.isMessage(expression) && !hasNoWords(expression)
}

func hasNoWords(expression ast.Expr) bool {
	return slices.Contains([]string{`""`, `"\n"`, "nil"}, types.ExprString(expression))
}
