package workload

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestAKnownKindComplainsInItsOwnConditions(t *testing.T) {
	const text = `{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, status: {conditions: [{type: NotReady, status: "True", message: no such ACL}]}}`
	user := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), user); err != nil {
		t.Fatal(err)
	}
	if got := Complaints(user); !slices.Equal(got, []string{"no such ACL"}) {
		t.Errorf("got %q", got)
	}
}

func TestAKnownKindComplainsOfASpecThatItHasNotObserved(t *testing.T) {
	broker := parse(t, `{apiVersion: rabbitmq.com/v1beta1, kind: RabbitmqCluster, metadata: {generation: 4},
		status: {observedGeneration: 3, conditions: [{type: ReconcileSuccess, status: "False", message: too small}]}}`)
	if got := Complaints(broker); !slices.Equal(got, []string{"too small"}) {
		t.Errorf("got %q", got)
	}
}
