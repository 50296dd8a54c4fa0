package cli

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestARollbackNamesAnEditThatHasOvertakenIt(t *testing.T) {
	read := &unstructured.Unstructured{}
	read.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("ResourceGraphDefinition"))
	read.SetName("apps")
	edited := read.DeepCopy()
	edited.SetGeneration(2)
	failedTest := apierrors.NewGenericServerResponse(http.StatusUnprocessableEntity, "", schema.GroupResource{}, "", "", 0, false)
	explain := func(stored *unstructured.Unstructured, refusal error) error {
		return explainOvertaken(t.Context(), fake.NewSimpleDynamicClient(runtime.NewScheme(), stored), read, refusal)
	}

	if err := explain(edited, failedTest); !strings.Contains(err.Error(), "rgd/apps was edited just now") {
		t.Errorf("after an edit, got %v", err)
	}
	if err := explain(read, failedTest); !errors.Is(err, failedTest) {
		t.Errorf("without an edit, got %v", err)
	}
	// The edit may be the rollback itself.
	if lost := apierrors.NewTimeoutError("no answer", 0); !errors.Is(explain(edited, lost), lost) {
		t.Errorf("without an answer, got %v", explain(edited, lost))
	}
}
