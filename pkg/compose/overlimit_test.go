package compose_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/budget"
)

func TestAWriteOverALimitIsRejectedWithoutDryRuns(t *testing.T) {
	f := newFixture(t, listed, names("a", "b"))
	f.program.Limits = budget.Limits{budget.Children: 3}
	request := f.request()
	request.Admission = true
	f.providerProxy.Seen()
	_, err := f.composer.Preflight(f.Context(), request)
	if calls := append(f.providerProxy.Seen(), f.consumerProxy.Seen()...); len(calls) > 0 {
		t.Errorf("calls: %v", calls)
	}
	if later := f.refused(); err == nil || err.Error() != later.Message || later.Code != http.StatusUnprocessableEntity || !strings.Contains(later.Message, budget.Children.Name) {
		t.Errorf("the answer is %v, and %+v after all dry runs", err, later)
	}
}

func TestAWriteOverALimitIsRejectedWithoutReadingItsReferences(t *testing.T) {
	const blueprint = `
  - id: settings
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: CONSUMER}}
  - id: reader
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: reader, namespace: CONSUMER}, data: {x: "${settings.data.x}"}}
  - id: part
    forEach: [{i: "${lists.range(4)}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "p${string(i)}", namespace: CONSUMER}}
`
	for limit, isOver := range map[int]bool{3: true, 4: false} {
		f := newFixture(t, only(blueprint), map[string]any{})
		f.program.Limits = budget.Limits{budget.Children: limit}
		request := f.request()
		request.Admission = true
		f.consumerProxy.Seen()
		_, err := f.composer.Preflight(f.Context(), request)
		calls := f.consumerProxy.Seen()
		if isRead := slices.ContainsFunc(calls, func(call string) bool { return strings.Contains(call, "/settings") }); isRead == isOver {
			t.Errorf("with at most %d children, the calls are %v", limit, calls)
		}
		if (err != nil) != isOver || isOver && err.Error() != f.refused().Message {
			t.Errorf("with at most %d children, the answer is %v", limit, err)
		}
	}
}
