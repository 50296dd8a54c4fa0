package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// logKeys are those that log lines may have, so that one search finds all lines about an instance. docs/admin/monitor.md explains the first.
var logKeys = map[string]bool{
	"blueprint": true, "export": true, "cluster": true, "instance": true, "uid": true, "node": true, "target": true, "child": true, "reason": true, "err": true,

	"version": true, "commit": true, "go": true, // of krop, said once at its start

	"connection": true, // of the agent

	"address":   true, // that a tenant has chosen
	"budget":    true, // the bytes that a workspace may store
	"bytes":     true, // that a workspace stores
	"exposure":  true, // that a user has used
	"fields":    true, // of a child
	"function":  true, // of a provider
	"host":      true, // of a provider
	"instances": true, // how many
	"manager":   true, // field manager of a change
	"object":    true, // of a package
	"operation": true, // of a provider
	"package":   true, // of a provider
	"path":      true, // of a request
	"prefix":    true, // in etcd
	"replica":   true,
	"resource":  true, // that is watched
	"revision":  true,
	"shard":     true, // of kcp
	"size":      true, // of a volume
	"stack":     true,
	"user":      true, // who has opened a session
}

// logged are calls that log, and how many arguments they have before the keys.
var logged = map[string]int{"Info": 1, "Error": 2, "WithValues": 0}

var logger = regexp.MustCompile(`^(klog|log|logger|loggerOf)$`)

func TestLogLinesUseTheSameKeys(t *testing.T) {
	found := 0
	for path, unit := range load(t) {
		if !under(path, product) {
			continue
		}
		for _, name := range unit.files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range keysIn(file) {
				if found++; !logKeys[key] {
					t.Errorf("%s: the key %q isn't in the list of keys", strings.TrimPrefix(name, "../../"), key)
				}
			}
		}
	}
	if found == 0 {
		t.Error("no log line was found")
	}
}

func keysIn(file *ast.File) (keys []string) {
	ast.Inspect(file, func(node ast.Node) bool {
		call, is := node.(*ast.CallExpr)
		if !is {
			return true
		}
		method, is := call.Fun.(*ast.SelectorExpr)
		if !is {
			return true
		}
		if before, logs := logged[method.Sel.Name]; logs && logger.MatchString(root(method.X)) {
			for i := before; i < len(call.Args); i += 2 {
				if literal, is := call.Args[i].(*ast.BasicLit); is {
					key, _ := strconv.Unquote(literal.Value)
					keys = append(keys, key)
				}
			}
		}
		return true
	})
	return keys
}

// root is the first name of a chain of calls: klog in klog.FromContext(ctx).V(2).
func root(expression ast.Expr) string {
	switch e := expression.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return root(e.X)
	case *ast.CallExpr:
		return root(e.Fun)
	default:
		return ""
	}
}
