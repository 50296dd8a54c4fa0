package check

import (
	"encoding/json"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAChildThatIsDeletedDuringAnOutageIsLost(t *testing.T) {
	row := v1alpha1.ComposedResource{Name: "gone", State: v1alpha1.StateFailed}
	if !isUnwritten(row) {
		t.Error("a child that a server rejects is looked for")
	}
	row.Reason = v1alpha1.ReasonFunctionUnavailable
	if problem, message := new(look).compare(&instance{}, row, nil); isUnwritten(row) || problem != Lost || !strings.Contains(message, "pipeline") {
		t.Errorf("looked for: %v, %s: %s", !isUnwritten(row), problem, message)
	}
}

func TestAFunctionThatIsNotReadyIsNamed(t *testing.T) {
	for status, want := range map[string]int{"True": 0, "False": 1} {
		l, used := &look{own: ownObjects{}}, &revision{at: location{cluster: "provider"}}
		stored := `{"status": {"conditions": [{"type": "Ready", "status": "` + status + `", "message": "refused"}]}}`
		if err := l.decode("", location{cluster: "provider", GroupResource: functionKinds, name: "one"}, []byte(stored)); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal([]byte(`{"pipeline": {"steps": [{"function": "one"}]}}`), &used.Spec.Graph); err != nil {
			t.Fatal(err)
		}
		l.checkFunctions(used.at, used)
		l.checkFunctions(location{cluster: "consumer"}, used)
		if got := l.report.NotChecked; len(got) != want || len(l.report.Differences) > 0 || want > 0 && got[0].Reason != "it is not ready: refused" {
			t.Errorf("Ready=%s: %+v", status, l.report)
		}
	}
}
