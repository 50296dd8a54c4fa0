package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// deletesOtherThings are the functions that delete without asking the rule, each with the reason why it need not.
var deletesOtherThings = map[string]string{
	"pkg/registry/records.go delete":                          "what the other methods Delete... do; their callers are checked",
	"pkg/apiserver/verbs.go var":                              "passes on a user's request",
	"internal/cli/orphansdelete.go delete":                    "passes on a user's request",
	"pkg/registry/instance/rest.go Delete":                    "only stores a user's request, which checkDeletable has asked the rule about",
	"pkg/registry/instance/rest.go DeleteCollection":          "only stores a user's request, which checkDeletable has asked the rule about",
	"pkg/registry/blueprint/delete.go Delete":                 "only stores a request; a finalizer holds the object",
	"pkg/registry/blueprint/delete.go DeleteCollection":       "passes on a user's request",
	"pkg/registry/rest.go DeleteEach":                         "passes on a user's request",
	"internal/kinds/rest.go Delete":                           "a user's request for one of krop's own objects; a finalizer holds those that have made others",
	"internal/kinds/rest.go DeleteCollection":                 "passes on a user's request",
	"internal/kinds/operations/backlog.go drop":               "a record of krop's own",
	"internal/kinds/operations/changes.go forgetChanges":      "a record of krop's own",
	"internal/kinds/operations/rootsecret.go rootSecret":      "a value of krop's own, once it has an encrypted copy",
	"internal/kinds/packages/contents.go deleteUnused":        "content that no revision names",
	"pkg/storage/etcd/blobs.go Delete":                        "its callers are checked",
	"internal/kinds/hosts/departure.go forgetGivenUp":         "a record of krop's own",
	"internal/kinds/released/rest.go Delete":                  "a record of krop's own",
	"internal/kinds/released/check.go remove":                 "a record of krop's own",
	"pkg/storage/consumerpaths/directory.go forget":           "a record of krop's own",
	"pkg/registry/orphan/rest.go Delete":                      "only stores a request; a finalizer holds the object",
	"pkg/registry/orphan/store.go request":                    "only stores a request; a finalizer holds the object",
	"pkg/kcp/shardsofconsumers.go saveOne":                    "a record of krop's own",
	"pkg/kcp/addresses/gate.go Forget":                        "a record of krop's own",
	"pkg/kcp/routeguard.go deleteCache":                       "kcp's copies of endpoint slices, at an administrator's request",
	"internal/check/trial/lookalike.go deleteLookalike":       "what the trial has made in a workspace of its own",
	"pkg/kcp/deniedexport.go Delete":                          "passes on a call of a plane; its callers are checked",
	"pkg/storage/watchcache/writes.go Delete":                 "passes on a call of a store; its callers are checked",
	"pkg/apiserver/lists.go DeleteCollection":                 "passes on a user's request",
	"pkg/apiserver/lists.go collectionDeleteHandler":          "passes on a user's request",
	"pkg/sharedhost/guarded.go Delete":                        "passes on a call of a plane; its callers are checked",
	"pkg/plane/cached.go Delete":                              "passes on a call of a plane; its callers are checked",
	"pkg/kcp/routetrial.go end":                               "a workspace that krop has made for one binding of its own",
	"pkg/storage/tickets/tickets.go Spend":                    "a record of krop's own",
	"pkg/gc/unbindings.go forget":                             "a record of krop's own",
	"pkg/compose/reservation/sweep.go sweepOne":               "a record of krop's own",
	"pkg/registry/orphan/store.go remove":                     "a record of krop's own",
	"internal/migrate/clients.go remove":                      "what a provider has asked to move, and is saved in a file; never a child",
	"internal/migrate/syncagentundo.go restore":               "a record of krop's own",
	"internal/check/trial/consumer.go deleteInstance":         "a user's request, for instances that the trial has made",
	"internal/check/trial/withdrawal.go withdrawOne":          "a user's request, for blueprints that the trial has made",
	"internal/check/trial/namespace.go deleteNamespace":       "a user's request, for a namespace that the trial has made",
	"internal/check/trial/cleanup.go deleteWorkspace":         "a workspace that the trial has made",
	"internal/agent/instance/admit.go tryDeletion":            "a dry run",
	"internal/agent/instance/copies.go delete":                "the agent's own copy of a Secret or a ConfigMap",
	"internal/agent/connect/connect.go grant":                 "the ServiceAccount whose tokens the user revokes",
	"pkg/kcp/exportwriter.go delete":                          "what krop has published, and can publish again",
	"pkg/kcp/cachedresourceend.go deleteIfUnused":             "what krop has published, and can publish again",
	"pkg/kcp/schema.go deleteSchemas":                         "what krop has published, and can publish again",
	"pkg/registry/blueprint/revisions.go delete":              "revisions that no instance uses",
	"pkg/registry/blueprint/revisions.go deleteUnusedSchemas": "revisions that no instance uses",
	"pkg/registry/blueprint/reconciler.go Reconcile":          "revisions that no instance uses",
	"pkg/registry/blueprint/withdraw.go release":              "revisions that no instance uses",
}

func TestNothingDeletesPastTheRule(t *testing.T) {
	needed := map[string]bool{}
	for path, unit := range load(t) {
		if !under(path, product) {
			continue
		}
		for _, name := range unit.files {
			for _, function := range deletingFunctions(t, name, nil) {
				where := strings.TrimPrefix(path, module+"/") + "/" + filepath.Base(name) + " " + function
				if needed[where] = true; deletesOtherThings[where] == "" {
					t.Errorf("%s deletes outside of deletion.Run", where)
				}
			}
		}
	}
	for where := range deletesOtherThings {
		if !needed[where] {
			t.Errorf("%s needs no exception any more", where)
		}
	}
}

func TestADeletionPastTheRuleIsFound(t *testing.T) {
	got := deletingFunctions(t, "example.go", `package example
		func asks() { deletion.Run(facts, func() error { return at.Delete(ctx, child) }) }
		func forgets() { known.Delete(key); slices.DeleteFunc(rows, isGone) }
		func deletes() { deletion.Decide(facts); records.DeleteExactly(ctx, key, uid) }`)
	if !slices.Equal(got, []string{"deletes"}) {
		t.Errorf("found %v", got)
	}
}

// deletingFunctions call a method Delete... with a context and more, other than inside of deletion.Run.
func deletingFunctions(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, declared := range file.Decls {
		function := "var"
		if named, is := declared.(*ast.FuncDecl); is {
			function = named.Name.Name
		}
		ast.Inspect(declared, func(node ast.Node) bool {
			call, is := node.(*ast.CallExpr)
			if !is {
				return true
			}
			method, is := call.Fun.(*ast.SelectorExpr)
			if !is {
				return true
			}
			on := root(method.X)
			asksItself := method.Sel.Name == "DeleteWithProvider" // of internal/kinds, whose body is checked
			if strings.HasPrefix(method.Sel.Name, "Delete") && !asksItself && len(call.Args) > 1 && on != "slices" && on != "maps" {
				found = append(found, function)
			}
			return on != "deletion" || method.Sel.Name != "Run"
		})
	}
	return slices.Compact(found)
}
