package instance

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"

	"go.opendefense.cloud/krop/pkg/engine"
)

func object(t *testing.T, fields string) *unstructured.Unstructured {
	t.Helper()
	out := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte("{apiVersion: example.org/v1, kind: Store, "+fields+"}"), out); err != nil {
		t.Fatal(err)
	}
	return out
}

func passWith(t *testing.T, remoteStatus string) *pass {
	return &pass{
		Kind: &Kind{Cluster: Cluster{UID: "cluster"}, ReportsGeneration: true}, isCurrent: true,
		local: object(t, "metadata: {uid: object, generation: 7}, status: {echo: earlier}"),
		remote: object(t, "metadata: {generation: 3, annotations: {"+api.AnnotationClusterUID+": cluster, "+api.AnnotationObjectUID+": object}}, "+
			"status: "+remoteStatus),
	}
}

func TestAnAbsentStatusClearsNothing(t *testing.T) {
	if status, err := passWith(t, "null").status(api.Problem{}); status != nil || err != nil {
		t.Errorf("the status becomes %v, %v", status, err)
	}
}

func TestWhatIsSaidOfAnEarlierSpecStaysBehind(t *testing.T) {
	p := passWith(t, "{observedGeneration: 3, conditions: [{type: Ready, status: 'True', observedGeneration: 2}]}")
	status, err := p.status(api.Problem{})
	if err != nil {
		t.Fatal(err)
	}
	conditions, err := conditionsOf(status)
	observed, _, _ := unstructured.NestedInt64(status.Object, "status", "observedGeneration")
	if err != nil || observed != 7 || conditions[0].ObservedGeneration != 6 {
		t.Errorf("%v, %v", status, err)
	}
}

func TestAProblemLeavesTheAuthorsStateAlone(t *testing.T) {
	for remote, want := range map[string]string{"{state: ACTIVE}": "ERROR", "{state: Up, composition: {state: ACTIVE}}": "Up"} {
		status, err := passWith(t, remote).status(api.Problem{Reason: api.ReasonRejected, Message: "too large"})
		if err != nil {
			t.Fatal(err)
		}
		if shown, _, _ := unstructured.NestedString(status.Object, "status", "state"); shown != want || !engine.HasFailed(status) {
			t.Errorf("%s becomes %v", remote, status)
		}
	}
}
