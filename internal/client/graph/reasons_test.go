package graph_test

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
)

// misleading has words that mean something in krop's own messages.
const misleading = `it already exists, exceeded quota, waits for finalizers, accept the permission claim (reads spec.x)`

func instanceWith(t *testing.T, fields string) *unstructured.Unstructured {
	t.Helper()
	instance := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte("{kind: App, "+fields+"}"), instance); err != nil {
		t.Fatal(err)
	}
	return instance
}

func graphWith(t *testing.T, fields string, known graph.Objects) *graph.Graph {
	t.Helper()
	g, err := graph.Of(instanceWith(t, fields), graph.Options{Known: known})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestTheWordsOfARowDoNotChangeTheAdvice(t *testing.T) {
	for row, want := range map[string]string{
		`consumer, state: Pending, reason: ClaimNotAccepted`:                                  "kubectl edit apibindings",
		`consumer, state: Failed, reason: ClaimNotSynced`:                                     "kcp hides it from krop for now",
		`provider, state: Failed, reason: PermissionMissing`:                                  "this right in its workspace",
		`host, state: Failed, reason: PermissionMissing`:                                      "Ask krop's administrator",
		`consumer, state: Failed, reason: QuotaExceeded`:                                      "kubectl describe resourcequotas",
		`host, state: Failed, reason: QuotaExceeded, details: {logReference: u1}`:             "more room in this quota",
		`host, state: Failed, reason: ChildRejected, details: {logReference: u1}`:             "krop's log: u1",
		`consumer, state: Failed, reason: ChildRejected`:                                      "If the instance is the cause",
		`consumer, state: Pending, reason: NestedBlocked`:                                     "in the way of this nested instance",
		`consumer, state: Failed, reason: KindNotServed`:                                      "bind the API that has this kind",
		`provider, state: Failed, reason: PlaneUnavailable`:                                   "If it stays so, tell the provider",
		`consumer, state: Deleting, reason: WaitsForFinalizers`:                               "remove the finalizer yourself",
		`consumer, state: Failed, reason: NameTaken, details: {conflict: Exists}`:             "Use another name for the instance",
		`consumer, state: Failed, reason: NameTaken, details: {conflict: Hidden}`:             "--claims=all",
		`consumer, state: Failed, reason: NameTaken, details: {conflict: Releasable}`:         "set the annotation",
		`host, state: Failed, reason: ExpressionFailed, details: {fields: [spec.y]}`:          "Correct spec.y",
		`consumer, state: Pending, reason: NotWritten`:                                        "Wait a moment",
		`consumer, state: Applied, reason: ReadyWhenFalse`:                                    "Compare the object with this condition",
		`consumer, state: Unhealthy, reason: NotReady`:                                        "Correct what the object reports",
		`consumer, state: Pending, reason: DataBeingDeleted`:                                  "save the data now",
		`host, state: Pending, reason: DataBeingDeleted`:                                      "let the deletion finish",
		`host, state: Deleting, reason: WaitsForFinalizers`:                                   "tell the provider",
		`provider, state: Deleting, reason: WaitsForFinalizers`:                               "tell the provider",
		`host, state: Applied, reason: NotReady`:                                              "But first check your instance",
		`host, state: Unhealthy, reason: NotReady`:                                            "But first check your instance",
		`host, state: Applied, reason: Unschedulable, details: {cause: a}`:                    "choose one that fits",
		`provider, state: Unhealthy, reason: OutOfMemory, details: {cause: a}`:                "with more memory",
		`host, state: Applied, reason: Crashing, details: {cause: a}`:                         "kubectl edit",
		`host, state: Applied, reason: Crashing, details: {cause: a, hasLogs: true}`:          "The logs may say more",
		`host, state: Applied, reason: PodWaiting, details: {cause: a}`:                       "may only be slow",
		`host, state: Applied, reason: OutOfMemory, details: {cause: a with an earlier spec}`: "has not reached this Pod",
		`host, state: Applied, reason: ReadyWhenFalse`:                                        "If it takes too long, tell the provider",
		// Earlier releases quote the child without a reason.
		`consumer, state: Unhealthy`: "Correct what the object reports",
		`consumer, state: Applied`:   "See what the object itself reports",
	} {
		for _, message := range []string{"anything", misleading} {
			wantExplained(t, graphWith(t, fmt.Sprintf(`status: {composition: {resources: [{id: a, apiVersion: a.io/v1, name: a, message: %q, target: %s}]}}`, message, row), nil), want)
		}
	}
}

func TestTheWordsOfAConditionDoNotChangeTheAdvice(t *testing.T) {
	const deleting = `status: {state: DELETING, conditions: [{type: Ready, status: "False", reason: Deleting, message: %q}]}`
	for fields, want := range map[string]string{
		`metadata: {finalizers: [example.org/audit]}, ` + deleting:                                                                "remove the finalizer yourself",
		`metadata: {finalizers: [agent.krop.opendefense.cloud/sync]}, ` + deleting:                                                "Wait a moment",
		`status: {conditions: [{type: Ready, status: "False", reason: Failed, message: %q}]}`:                                     "an expression of the blueprint fails",
		`status: {conditions: [{type: Progressing, reason: Paused, message: %q}]}`:                                                "up to the provider",
		`status: {composition: {references: [{id: a, target: consumer, state: Pending, reason: ReferenceMissing, message: %q}]}}`: "Create this object",
	} {
		for _, message := range []string{"anything", misleading} {
			wantExplained(t, graphWith(t, fmt.Sprintf(fields, message), nil), want)
		}
	}
}

func TestAValueThatANestedStatusLacksIsFollowedToItsChild(t *testing.T) {
	const outer = `status: {composition: {resources: [{id: inner, target: consumer, name: inner, state: Ready},
  {id: note, state: Pending, reason: Pending, waitingFor: inner.status.token}]}}`
	inner := instanceWith(t, `status: {conditions: [{type: Ready, status: "True", message: anything}], composition: {statusWaitingFor: "keys[1].data.token",
  resources: [{id: keys, target: consumer, kind: Secret, name: a, state: Ready}, {id: keys, target: consumer, kind: Secret, name: b, state: Ready}]}}`)
	wantExplained(t, graphWith(t, outer, graph.Objects{{Target: "consumer", Name: "inner"}: inner}), "kubectl describe secret/b")
}

func TestAPauseDoesNotHideADeletion(t *testing.T) {
	const fields = `status: {state: DELETING, conditions: [{type: Progressing, reason: Paused}]}`
	wantExplained(t, graphWith(t, fields, nil), "is paused, and will be deleted when the pause ends")
}

func TestDataThatIsBeingDeletedIsNamedBeforeThePodsThatItStops(t *testing.T) {
	const fields = `status: {composition: {resources: [
  {id: web, target: host, name: a, state: Unhealthy, reason: Unschedulable, details: {cause: a}},
  {id: data, target: host, name: a, state: Pending, reason: DataBeingDeleted}]}}`
	wantExplained(t, graphWith(t, fields, nil), "save the data now")
}

func TestAFailureAfterANewRevisionIsNotOnlyBlamedOnTheConsumer(t *testing.T) {
	const fields = `status: {composition: {previous: {revision: 1, ready: true, stability: {}},
  resources: [{id: a, target: host, name: a, state: Applied, reason: NotReady}]}}`
	wantExplained(t, graphWith(t, fields, nil), "the provider's change may be the cause")
}

func TestAMoveIsNamedBeforeARevision(t *testing.T) {
	const fields = `status: {composition: {move: {from: eu}, previous: {revision: 1, ready: true, stability: {}},
  resources: [{id: a, target: host, name: a, state: Applied, reason: NotReady}]}}`
	wantExplained(t, graphWith(t, fields, nil), "is moving the instance to another host")
}

func TestAnOperatorsObjectIsBlamedBeforeTheSecretThatItHasNotMade(t *testing.T) {
	const fields = `status: {composition: {
  references: [{id: secret, state: Pending, reason: ReferenceMissing, %s}],
  resources: [{id: main, target: host, name: a, state: Applied, reason: NotReady},
    {id: copy, target: consumer, state: Pending, reason: Pending, waitingFor: secret, dependsOn: [secret.data]}]}}`
	for reference, want := range map[string]string{
		`target: host, dependsOn: [main.metadata.name]`:     "main",
		`target: consumer, dependsOn: [main.metadata.name]`: "secret",
		`target: host`: "secret",
	} {
		got := graphWith(t, fmt.Sprintf(fields, reference), nil).Explain(graph.Commands{})
		if got.Path[0].ResourceID != want || len(got.Others) != 1 {
			t.Errorf("%s: the cause is %v, beside %v; want %s beside the other one", reference, got.Path, got.Others, want)
		}
	}
}
