package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"go.opendefense.cloud/krop/internal/client/offerings"
)

func TestTheClaimsOfSeveralAPIsShareOneTable(t *testing.T) {
	events := offerings.Claim{Resource: "events", Verbs: []string{"create", "patch"}}
	caches := offerings.Step{Export: "root:a:caches.example.org", Binding: "caches", Claims: []offerings.Claim{
		events, {Resource: "secrets", Verbs: []string{"*"}},
	}}
	shops := offerings.Step{Export: "root:a:shops.example.org", Binding: "shops", Claims: []offerings.Claim{
		{Resource: "configmaps", Verbs: []string{"get\nforged\trow"}}, events, {Resource: "secrets", Verbs: []string{"*"}, Rejected: true},
	}}
	for want, steps := range map[string][]offerings.Step{
		`root:a:caches.example.org may do this in your workspace:

RESOURCE   VERBS           ANSWER
events     create, patch   Accepted
secrets    all             Accepted
`: {caches},
		`These APIs may do this in your workspace:

RESOURCE     VERBS            ANSWER     BINDINGS
configmaps   get forged row   Accepted   shops
events       create, patch    Accepted   caches, shops
secrets      all              Accepted   caches
secrets      all              Rejected   shops
`: {caches, shops},
	} {
		var out strings.Builder
		err := printClaims(&out, steps)
		if diff := cmp.Diff(want, out.String()); diff != "" || err != nil {
			t.Errorf("%v\n%s", err, diff)
		}
	}
}

func TestAScopeIsSaidOnceAndNamesItsBindingsUnlessAllHaveIt(t *testing.T) {
	steps := []offerings.Step{{Binding: "a"}, {Binding: "b"}, {Binding: "c"}}
	for want, scopes := range map[string]map[string]string{
		"all\n":               {"a": "all", "b": "all", "c": "all"},
		"a, c: all\nb: own\n": {"a": "all", "b": "own", "c": "all"},
		"b: own\n":            {"b": "own"},
	} {
		var notes strings.Builder
		printScopes(&notes, steps, func(step offerings.Step) string { return scopes[step.Binding] })
		if notes.String() != want {
			t.Errorf("got %q, want %q", notes.String(), want)
		}
	}
}
