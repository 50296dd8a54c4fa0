package architecture

import (
	"slices"
	"strings"
)

const (
	module = "go.opendefense.cloud/krop"
	kro    = "github.com/kubernetes-sigs/kro"
	kcpSDK = "github.com/kcp-dev/sdk"
)

// rule forbids packages to import others. Packages of this module are followed through each other, so that a
// rule can't be got around by a package in between; those of other modules are looked at where they are imported.
type rule struct {
	// packages that the rule is about, with all below them.
	packages []string
	// alone leaves out the packages below them.
	alone bool
	// except are packages, with all below them, that it is not about.
	except []string
	// forbidden are import paths, with all below them.
	forbidden []string
	// allowed are import paths among the forbidden that are fine all the same.
	allowed []string
	// tests are held to the rule too.
	tests bool
	// reason is why.
	reason string
}

// product is what is built into the binary.
var product = []string{module + "/cmd/krop", module + "/pkg", module + "/internal", module + "/manifests", module + "/schemas"}

// kcpPublishing are kcp's types for exports, bindings, caches and workspaces.
var kcpPublishing = []string{
	kcpSDK + "/apis/apis", kcpSDK + "/apis/cache", kcpSDK + "/apis/tenancy",
	kcpSDK + "/client",
}

// rules are those that do not follow from the order of the layers.
var rules = []rule{
	{
		packages:  []string{module},
		except:    []string{module + "/pkg/engine/kro"},
		forbidden: []string{kro},
		tests:     true,
		reason:    "kro's runtime API is gone from its main branch: one adapter is rewritten when we follow, not the product",
	},
	{
		packages:  product,
		except:    []string{module + "/pkg/concurrent/retry"},
		forbidden: []string{"k8s.io/client-go/util/retry"},
		reason:    "it returns nil for an attempt that has timed out: use pkg/concurrent/retry",
	},
	{
		packages:  product,
		except:    []string{module + "/pkg/kcp"},
		forbidden: kcpPublishing,
		reason:    "kcp's main branch renames its publishing types: what knows them is one package",
	},
	{
		packages:  []string{module},
		forbidden: []string{"github.com/kcp-dev/kcp", "github.com/kcp-dev/client-go", "github.com/kcp-dev/apimachinery"},
		tests:     true,
		reason:    "the contract with kcp is HTTP; its server, its forks and their replace directives stay out of go.mod",
	},
	{
		packages: []string{module + "/pkg/engine"},
		forbidden: []string{
			"k8s.io/client-go", "net/http", "go.etcd.io",
			"k8s.io/apiserver/pkg/storage", "k8s.io/apiserver/pkg/registry",
			"k8s.io/apiserver/pkg/server", "k8s.io/apiserver/pkg/endpoints",
		},
		allowed: []string{"k8s.io/client-go/util/jsonpath"}, // a parser and no client
		reason:  "the engine is pure: a plan depends on nothing but blueprint, instance and what is observed, so a bug in it is a text test",
	},
	{
		packages:  []string{module + "/pkg/engine"},
		except:    []string{module + "/pkg/engine/kro", module + "/pkg/engine/rollout/rollback"},
		forbidden: []string{module + "/pkg/engine/kro"},
		reason:    "planning knows what a program can answer, not which library compiled it",
	},
	{
		packages:  []string{module + "/pkg/engine/fate"},
		forbidden: []string{module},
		allowed:   []string{module + "/pkg/apis", module + "/pkg/engine/knownkinds"},
		reason:    "a child's fate follows from its arguments alone, whoever asks",
	},
	{
		packages:  []string{module + "/pkg/plane"},
		except:    []string{module + "/pkg/plane/lending", module + "/pkg/plane/crdschema"},
		forbidden: []string{module + "/pkg/engine", module + "/pkg/storage"},
		reason:    "a plane carries objects out and back and knows nothing of what they are for or of who stores what",
	},
	{
		packages:  []string{module + "/pkg/registry"},
		forbidden: []string{module + "/pkg/concurrent/fairqueue"},
		reason:    "a write is a line: it tells the loop of instances what is served and what it has written, and runs no controller",
	},
	{
		packages:  []string{module + "/pkg/registry", module + "/pkg/controllers/owners", module + "/pkg/controllers/usages"},
		except:    []string{module + "/pkg/registry/blueprint"},
		forbidden: []string{module + "/pkg/registry/blueprint", module + "/pkg/controllers/blueprintloop"},
		reason:    "an edit of a blueprint has no way back: what comes after its reconciler only adds keys to a queue",
	},
	{
		packages:  []string{module + "/pkg/controllers/blueprintloop"},
		forbidden: []string{module + "/pkg/registry/instance", module + "/pkg/registry/blueprint"},
		reason:    "it only decides when a blueprint is due: it knows no requests",
	},
	{
		packages:  []string{module + "/pkg/controllers/kindwatch"},
		forbidden: []string{module + "/pkg/kcp"},
		reason:    "it follows kinds on any plane",
	},
	{
		packages:  product,
		except:    []string{module + "/internal/kinds/functions/functionclient"},
		forbidden: []string{"github.com/crossplane"},
		reason:    "the protocol of functions is one package: the rest knows calls and answers",
	},
	{
		packages:  []string{module + "/internal/kinds/functions/functionclient"},
		forbidden: []string{module + "/pkg/compose", module + "/pkg/registry", module + "/pkg/plane"},
		reason:    "a function gets what the plan has put into the call: running it reads nothing, so that krop render can do the same",
	},
	{
		packages:  []string{module + "/internal/kinds"},
		alone:     true,
		forbidden: []string{module + "/internal/kinds"},
		reason:    "one runtime serves all of krop's own kinds: a new kind changes nothing in it",
	},
	{
		packages:  []string{module + "/internal/kinds"},
		except:    []string{module + "/internal/kinds/hosts"},
		forbidden: []string{module + "/pkg/gc", module + "/pkg/apiserver", module + "/pkg/kcp", module + "/pkg/registry/blueprint"},
		reason:    "these kinds follow stored objects by themselves, and can be tested without kcp",
	},
	{
		packages:  []string{module + "/internal/kinds/packages"},
		forbidden: []string{module + "/internal/kinds/functions"},
		allowed:   []string{module + "/internal/kinds/functions/functionspec"},
		reason:    "it writes other kinds as a user does, through their REST storages",
	},
	{
		packages:  []string{module + "/internal/kinds/operations/operationspec", module + "/internal/kinds/operations/operationplan"},
		forbidden: []string{module + "/pkg/registry", module + "/pkg/plane"},
		reason:    "commands check an Operation offline, as the server does",
	},
	{
		packages:  []string{module + "/pkg/kcp"},
		forbidden: []string{module + "/pkg/engine/kro"},
		reason:    "publishing needs the kind and the claims of a program, not how it was compiled",
	},
	{
		packages:  []string{module + "/pkg/compose/reservation"},
		forbidden: []string{module + "/pkg/compose", module + "/pkg/engine"},
		allowed:   []string{module + "/pkg/compose/reservation", module + "/pkg/engine/knownkinds"},
		reason:    "it decides whose a Secret is from its record and the plane alone",
	},
	{
		packages:  []string{module + "/pkg/gc"},
		forbidden: []string{module + "/pkg/registry/instance", module + "/pkg/registry/blueprint"},
		reason:    "the loop works on stored state, not through the handlers of requests",
	},
	{
		packages:  []string{module + "/internal/check"},
		except:    []string{module + "/internal/check/setupcheck", module + "/internal/check/trial"},
		forbidden: []string{module + "/pkg/compose", module + "/pkg/gc", module + "/pkg/apiserver", module + "/pkg/registry/kind", module + "/pkg/registry/instance", module + "/pkg/registry/blueprint"},
		allowed:   []string{module + "/pkg/compose/reservation"},
		reason:    "a check that shares caches and decisions with the server shares its mistakes",
	},
	{
		packages:  []string{module + "/internal/agent"},
		forbidden: []string{module + "/pkg/compose", module + "/pkg/gc", module + "/pkg/apiserver", module + "/pkg/registry", module + "/pkg/kcp"},
		reason:    "the agent is a consumer like any other: it knows krop through a workspace's API",
	},
	{
		packages:  []string{module + "/internal/client/graph"},
		forbidden: []string{"k8s.io/client-go", "net/http"},
		allowed:   []string{"k8s.io/client-go/util/jsonpath"},
		reason:    "the command line and the page show the same: a bug in what they show is a text test",
	},
	{
		packages:  []string{module + "/internal/cli"},
		forbidden: []string{module + "/pkg/gc", module + "/pkg/compose", module + "/pkg/apiserver"},
		allowed:   []string{module + "/pkg/compose/nameguard", module + "/pkg/compose/pass", module + "/pkg/compose/rejection", module + "/pkg/compose/reservation"},
		reason:    "users' commands act as their users, through the API: they have no way around it",
	},
	{
		packages:  []string{module + "/internal/ui", module + "/internal/client/reader"},
		forbidden: []string{module + "/pkg/compose", module + "/pkg/gc", module + "/pkg/apiserver", module + "/pkg/registry"},
		reason:    "users read as themselves, and have no part in what the server writes",
	},
	{
		packages:  product,
		except:    []string{module + "/pkg/plane/planetest"},
		forbidden: []string{module + "/pkg/plane/planetest"},
		reason:    "planetest starts servers for tests",
	},
}

// about says whether the rule is about a package.
func (r rule) about(path string) bool {
	if r.alone {
		return slices.Contains(r.packages, path)
	}
	return under(path, r.packages) && !under(path, r.except)
}

// forbids says whether the rule forbids an import.
func (r rule) forbids(path string) bool {
	return under(path, r.forbidden) && !under(path, r.allowed)
}

// under says whether a path is one of the roots or below one.
func under(path string, roots []string) bool {
	for _, root := range roots {
		if path == root || strings.HasPrefix(path, root+"/") {
			return true
		}
	}
	return false
}
