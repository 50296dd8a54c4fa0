package fate

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestAnUndeclaredCustomResourceCountsAsDataOfAStepButExcusesNone(t *testing.T) {
	kind := schema.GroupVersionKind{Group: "operator.example.com", Version: "v1", Kind: "Database"}
	resource := Resource{GroupResource: schema.GroupResource{Group: kind.Group, Resource: "databases"}}
	undeclared := StepDataOf(resource.Data(), resource, false)
	if !OmissionFails([]StepResource{{Data: undeclared, HasChild: true}}) {
		t.Error("it is deleted without its step")
	}
	if !OmissionFails([]StepResource{{Data: undeclared, IsRead: true}, {Data: CertainStepData, HasChild: true}}) {
		t.Error("other data is deleted without the step, since this one never existed")
	}
	resource.HoldsData = new(false)
	if OmissionFails([]StepResource{{Data: StepDataOf(resource.Data(), resource, false), HasChild: true}}) {
		t.Error("it fails a step although its author says that it holds no data")
	}
}
