package compose_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/plane"
)

const manyMembers = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {names: "[]string"}}
  resources:
  - id: members
    holdsData: %t
    forEach: [{name: "${schema.spec.names}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${name}"}}
`

func TestAWriteDoesWithoutSomeDryRunsIfItsTimeEnds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		names     []any
		holdsData bool
		want      string
	}{
		"one of the resource is checked": {names: []any{"quick", "slow-1", "slow-2"}, want: "2 are unchecked"},
		"none is checked":                {names: []any{"slow-1", "slow-2"}},
		"they may take back data":        {names: []any{"quick", "slow-1"}, holdsData: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, fmt.Sprintf(manyMembers, c.holdsData), map[string]any{"names": c.names})
			f.consumerProxy.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
				body, _ := io.ReadAll(r.Body)
				r.Body = io.NopCloser(bytes.NewReader(body))
				isSlow := bytes.Contains(body, []byte(`"name":"slow-`))
				if isSlow {
					<-r.Context().Done()
				}
				return isSlow
			})
			ctx, cancel := context.WithTimeout(plane.BeginWork(t.Context()), 8*time.Second)
			defer cancel()
			request := f.request()
			request.Admission = true
			result, err := f.composer.Preflight(ctx, request)
			if (err == nil) != (c.want != "") {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			if err == nil && !strings.Contains(fmt.Sprint(result.Warnings), c.want) {
				t.Errorf("the warnings are %v", result.Warnings)
			}
		})
	}
}

func TestThePreviewOfAnEditHasTheWarningsOfThePlanesThatAreNoConsumers(t *testing.T) {
	t.Parallel()
	const blueprint = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {note: string}}
  resources:
  - {id: theirs, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: theirs}, data: {edition: "%[1]d"}}}
  - {id: ours, target: provider, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: ours, namespace: PROVIDER}, data: {edition: "%[1]d"}}}
`
	f := newFixture(t, fmt.Sprintf(blueprint, 1), map[string]any{})
	f.write()
	warn := func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Add("Warning", `299 - "this version is deprecated"`)
		return false
	}
	f.consumerProxy.Fail(warn)
	f.providerProxy.Fail(warn)
	edited := f.compile(fmt.Sprintf(blueprint, 2))
	edited.Revision = 0
	result, err := f.composer.Preflight(t.Context(), compose.Request{Program: edited, Consumer: consumer, Instance: f.store.get(), Stored: true, DryRun: true})
	f.succeeds(err)
	if got := fmt.Sprint(result.PlaneWarnings); got != "[the provider plane warns: this version is deprecated]" {
		t.Errorf("got %s", got)
	}
}
