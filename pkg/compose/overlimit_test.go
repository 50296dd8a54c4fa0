package compose_test

import (
	"net/http"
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
