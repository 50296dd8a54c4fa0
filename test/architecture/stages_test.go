package architecture

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// stages are the types of a call in pkg/compose, by level. Each may use only those of earlier levels. docs/architecture.md draws them.
var stages = [][]string{
	{"scope"}, {"inventory"}, {"reader", "ownership", "delays", "dataguard"}, {"report", "writer"}, {"planner", "restore"},
	{"work"}, {"laststeps"}, {"preflight", "applier"},
}

const maxMethodsOfStage = 30

// olderFiles keep their names of 06783dd, which don't show their type.
var olderFiles = map[string]string{
	"anyway": "preflight", "apply": "applier", "changes": "preflight", "claims": "scope", "compose": "composer", "dryrun": "writer",
	"metrics": "composer", "names": "request", "record": "composer", "references": "reader", "rejection": "composer", "remove": "remover",
	"status": "report", "teardown": "composer",
}

// entrances connect the stages, and stand beside the one that they begin with.
var entrances = []string{"Apply", "Preflight", "preflightOn", "begin", "Teardown"}

func TestTheStagesOfComposeKeepTheirOrder(t *testing.T) {
	sources := map[string]any{}
	for _, name := range load(t)[module+"/pkg/compose"].files {
		sources[name] = nil
	}
	found := examineStages(t, sources)
	for _, fault := range found.faults {
		t.Error(fault)
	}
	for _, stage := range slices.Concat(stages...) {
		if n := found.methods[stage]; n == 0 || n > maxMethodsOfStage {
			t.Errorf("%s has %d methods, want 1 to %d", stage, n, maxMethodsOfStage)
		}
	}
}

func TestAStageAgainstTheOrderIsFound(t *testing.T) {
	got := examineStages(t, map[string]any{
		"left.go": "package compose",
		"reader.go": `package compose
			type reader struct { *scope; inventory *inventory; later []*planner }
			func (r *reader) asks(o *ownership, report string) {}
			func (r *reader) makes() { _ = &work{} }
			func (w *writer) strays() {}`,
	}).faults
	slices.Sort(got)
	want := []string{
		"left.go is named after no type", "reader embeds scope", "reader uses ownership", "reader uses planner", "reader uses work",
		"reader.go has writer.strays",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

// levelOf is -1 for a type that is no stage.
func levelOf(name string) int {
	return slices.IndexFunc(stages, func(level []string) bool { return slices.Contains(level, strings.ToLower(name)) })
}

type stageReport struct {
	// declaredIn has the file of each type, by its name in lower case.
	declaredIn map[string]string
	methods    map[string]int
	faults     []string
}

func (r *stageReport) fault(format string, args ...any) {
	r.faults = append(r.faults, fmt.Sprintf(format, args...))
}

// examineStages reads the files whose source is nil.
func examineStages(t *testing.T, sources map[string]any) *stageReport {
	t.Helper()
	r := &stageReport{declaredIn: map[string]string{}, methods: map[string]int{}}
	files := map[string]*ast.File{}
	for path, source := range sources {
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(path), ".go")
		files[name] = file
		for node := range ast.Preorder(file) {
			if declared, is := node.(*ast.TypeSpec); is {
				r.declaredIn[strings.ToLower(declared.Name.Name)] = name
				r.checkEmbedding(declared)
			}
		}
	}
	for name, file := range files {
		r.checkFile(name, file)
	}
	return r
}

func (r *stageReport) checkEmbedding(declared *ast.TypeSpec) {
	structure, is := declared.Type.(*ast.StructType)
	if !is {
		return
	}
	for _, field := range structure.Fields.List {
		if len(field.Names) == 0 && max(levelOf(declared.Name.Name), levelOf(typeName(field.Type))) >= 0 {
			r.fault("%s embeds %s", declared.Name.Name, typeName(field.Type))
		}
	}
}

func (r *stageReport) checkFile(name string, file *ast.File) {
	owner, isOlder := olderFiles[name]
	if !isOlder {
		owner, _, _ = strings.Cut(name, "_")
	}
	if r.declaredIn[owner] == "" {
		r.fault("%s.go is named after no type", name)
	}
	for _, declared := range file.Decls {
		r.checkUses(owner, declared)
		method, is := declared.(*ast.FuncDecl)
		if !is || method.Recv == nil || slices.Contains(entrances, method.Name.Name) {
			continue
		}
		of := strings.ToLower(typeName(method.Recv.List[0].Type))
		r.methods[of]++
		isOfHelper := r.declaredIn[of] == name && levelOf(of) < 0
		if of != owner && !isOfHelper {
			r.fault("%s.go has %s.%s", name, of, method.Name.Name)
		}
	}
}

// checkUses finds the stages in fields, parameters, results and literals. A file of another type may name none.
func (r *stageReport) checkUses(owner string, declared ast.Decl) {
	var receiver *ast.FieldList
	if function, is := declared.(*ast.FuncDecl); is {
		receiver = function.Recv
	}
	ast.Inspect(declared, func(node ast.Node) bool {
		var used ast.Expr
		switch node := node.(type) {
		case *ast.FieldList:
			return node != receiver
		case *ast.Field:
			used = node.Type
		case *ast.StarExpr:
			used = node.X
		case *ast.CompositeLit:
			used = node.Type
		}
		if name, is := used.(*ast.Ident); is && !strings.EqualFold(name.Name, owner) && levelOf(name.Name) >= max(0, levelOf(owner)) {
			r.fault("%s uses %s", owner, name.Name)
		}
		return true
	})
}

func typeName(of ast.Expr) string {
	name, _, _ := strings.Cut(types.ExprString(of), "[")
	return name[strings.LastIndexAny(name, "*.")+1:]
}
