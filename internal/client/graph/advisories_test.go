package graph_test

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/client/graph"
)

func TestWhyShowsEachAdvisoryConditionOfAReadyInstanceOnce(t *testing.T) {
	for condition, want := range map[string]int{
		"ChildrenWithheld, reason: NamedObjectMissing": 1,
		"DataRecreated, reason: Recreated":             1,
		"FieldsIgnored, reason: NotInRevision":         1,
		"Responsive, reason: ChangesTooOften":          1,
		"SecretShared, reason: SameSecretName":         1,
		"StatusOutdated, reason: OverBudget":           1,
		"ChildrenWithheld, reason: OfTheAuthor":        0,
	} {
		g := graphWith(t, fmt.Sprintf(`status: {conditions: [{type: Ready, status: "True"}, {type: %s, status: "True", message: the details}]}`, condition), nil)
		var out strings.Builder
		if err := g.Explain(graph.Commands{}).Write(&out); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), "is ready.") || strings.Count(out.String(), "the details") != want {
			t.Errorf("%s: got %s", condition, &out)
		}
	}
}

func TestAnInstanceWithoutItsDataSaysSoOnceAndIsNotWaitedFor(t *testing.T) {
	const loss = "reason: Recreated, message: the details"
	g := graphWith(t, `status: {state: ACTIVE, conditions: [{type: Ready, status: "False", `+loss+`}, {type: DataRecreated, status: "True", `+loss+`}]}`, nil)
	var out strings.Builder
	if err := g.Explain(graph.Commands{}).Write(&out); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(out.String(), "is not ready.\n\n  the details\n") {
		t.Errorf("got %s", &out)
	}
}
