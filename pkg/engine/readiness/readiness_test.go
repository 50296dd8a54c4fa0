package readiness

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

const server = "example.org/v1 Server"

// objectOf makes an object of generation 2 from "APIVERSION KIND" and further fields.
func objectOf(t *testing.T, kind, fields string) *unstructured.Unstructured {
	t.Helper()
	version, name, _ := strings.Cut(kind, " ")
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, %s}", version, name, fields), object); err != nil {
		t.Fatal(err)
	}
	object.SetGeneration(2)
	return object
}

// conditions writes that field. Each is TYPE=STATUS, and may go on with a comma and further fields.
func conditions(all ...string) string {
	var items []string
	for _, each := range all {
		pair, more, _ := strings.Cut(each, ",")
		name, status, _ := strings.Cut(pair, "=")
		items = append(items, fmt.Sprintf("{type: %s, status: %q, %s}", name, status, more))
	}
	return "conditions: [" + strings.Join(items, ", ") + "]"
}

func statusWith(all ...string) string { return "status: {" + conditions(all...) + "}" }

func TestAnOutdatedStatusIsNotReadyWhoeverSaysSo(t *testing.T) {
	for fields, isOutdated := range map[string]bool{
		"":                                  false,
		"status: {observedGeneration: 1}":   true,
		"status: {observedGeneration: -1}":  true,
		"status: {observedGeneration: 2}":   false,
		"status: {observedGeneration: 7}":   false,
		"status: {observedGeneration: 0}":   false,
		"status: {observedGeneration: '1'}": false,

		statusWith("Ready=True, observedGeneration: 1"):                                            true,
		statusWith("Odd=True, observedGeneration: x", "Synced=True, observedGeneration: 1"):        true,
		statusWith("Created=True, observedGeneration: 1", "Ready=True, observedGeneration: 2"):     false,
		"status: {observedGeneration: 2, " + conditions("Ready=True, observedGeneration: 1") + "}": false,
		"status: {observedGeneration: 1, " + conditions("Ready=True, observedGeneration: 2") + "}": false,
	} {
		object := objectOf(t, server, fields)
		for _, input := range []Input{{Object: object, ReadyWhen: SaysReady}, {Object: object, Function: SaysReady}} {
			if got := Of(input); got.CountsAsReady() == isOutdated {
				t.Errorf("%s: got %+v", fields, got)
			}
		}
		if got := Of(Input{Object: object, ReadyWhen: SaysReady, ReadsGeneration: true}); got.Level != Ready {
			t.Errorf("%s: a readyWhen that reads the generation does not decide alone: %+v", fields, got)
		}
	}
}

func TestReadyWhenDecidesBeforeFunctionsAndTheseBeforeTheStatus(t *testing.T) {
	row := &knownkinds.Row{Readiness: &knownkinds.Readiness{Conditions: []string{"Up"}}}
	for name, c := range map[string]struct {
		input  Input
		fields string
		level  Level
		reason string
	}{
		"nobody":                       {Input{}, statusWith("Up=False"), Unchecked, ""},
		"kstatus":                      {Input{}, statusWith("Ready=True"), Ready, ""},
		"kstatus despite a hash":       {Input{}, "status: {observedGeneration: a1, " + conditions("Ready=False") + "}", NotReady, ""},
		"the row":                      {Input{Known: row}, statusWith("Ready=True", "Up=False, reason: Down"), NotReady, "Down"},
		"a function before the row":    {Input{Known: row, Function: SaysReady}, "", Ready, ""},
		"a function against kstatus":   {Input{Function: SaysNotReady}, statusWith("Ready=True"), NotReady, ""},
		"a function that says nothing": {Input{NeedsFunction: true}, statusWith("Ready=True"), NotReady, ""},
		"readyWhen before all":         {Input{Known: row, ReadyWhen: SaysReady, Function: SaysNotReady}, statusWith("Stalled=True"), Ready, ""},
		"readyWhen, with the reason":   {Input{ReadyWhen: SaysNotReady, Function: SaysReady}, statusWith("Ready=False, reason: Updating"), NotReady, "Updating"},
		"a reason that is a sentence":  {Input{ReadyWhen: SaysNotReady, Known: row}, statusWith("Up=False, reason: ben has it"), NotReady, "Up=False"},
		"a failure of the last spec":   {Input{}, statusWith("Stalled=True, reason: Bad, observedGeneration: 1"), NotReady, "Bad"},
	} {
		c.input.Object = objectOf(t, server, c.fields)
		if got := Of(c.input); got.Level != c.level || got.Reason != c.reason {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestARunHasFinishedByItsRowAlsoWhileItIsDeleted(t *testing.T) {
	for fields, want := range map[string]bool{
		"":       false,
		isReady:  true,
		wasReady: false,
		"metadata: {deletionTimestamp: '2026-01-02T03:04:05Z'}, " + wasReady: true,
	} {
		object := objectOf(t, "cert-manager.io/v1 CertificateRequest", fields)
		if got := HasFinished(Input{Object: object, Known: knownkinds.Find(object.GroupVersionKind())}); got != want {
			t.Errorf("%s: got %t", fields, got)
		}
	}
}
