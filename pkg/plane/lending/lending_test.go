package lending

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// What needs a real kcp is in pkg/kcp, which starts one.

func withSpec(t *testing.T, spec string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte("spec: {"+spec+"}"), &object.Object); err != nil {
		t.Fatal(err)
	}
	return object
}

func TestReferencesAreReadAsKcpReadsThem(t *testing.T) {
	for _, c := range []struct {
		resource   schema.GroupResource
		spec, want string
	}{
		{bindings, "reference: {export: {name: a}}", `[APIExport "here:a"]`},
		{bindings, "reference: {export: {path: b, Path: here, name: a}}", `[APIExport "b:a"]`},
		{bindings, "", "[]"},
		{endpointSlices, "export: {path: b, name: a}", `[APIExport "b:a"]`},
		{workspaceTypes, "defaultAPIBindings: [{export: a}, {path: b, export: c}]", `[APIExport "here:a" APIExport "b:c"]`},
		{workspaces, "type: {name: a}", `[WorkspaceType ":a"]`},
		{workspaces, "type: {path: b, name: a}, mount: null", `[WorkspaceType "b:a"]`},
		{workspaces, "mount: {ref: {name: a}}", "[]"},
	} {
		got, err := ReferencesOf(c.resource, withSpec(t, c.spec), "here")
		if err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%s with %s: got %v, %v, want %s", c.resource, c.spec, got, err, c.want)
		}
	}
	if _, err := ReferencesOf(workspaces, withSpec(t, "type: a"), "here"); !apierrors.IsBadRequest(err) {
		t.Errorf("a malformed reference: got %v", err)
	}
}

func TestOnlyAUsersBindingCounts(t *testing.T) {
	by := func(managers ...string) (entries []metav1.ManagedFieldsEntry) {
		for _, manager := range managers {
			entries = append(entries, metav1.ManagedFieldsEntry{Manager: manager, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:reference":{"f:export":{"f:name":{}}}}}`)})
		}
		return entries
	}
	for _, manager := range []string{"kubectl", "krop", "kcp"} {
		if !isByUser(&metav1.ObjectMeta{ManagedFields: by(manager)}) {
			t.Errorf("a binding by the command %s does not count", manager)
		}
	}
	for name, binding := range map[string]metav1.ObjectMeta{
		"no trace of anybody":     {},
		"only kcp's status":       {ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kcp", FieldsV1: metav1.NewFieldsV1(`{"f:status":{}}`)}}},
		"an instance's fields":    {ManagedFields: by("kubectl", "krop-11111111-1111-1111-1111-111111111111")},
		"an Operation's fields":   {ManagedFields: by("kubectl", OperationManagerPrefix+"1")},
		"an instance's label":     {ManagedFields: by("kubectl"), Labels: map[string]string{v1alpha1.LabelInstanceUID: "1"}},
		"a run's label":           {ManagedFields: by("kubectl"), Labels: map[string]string{v1alpha1.LabelRun: "1"}},
		"a released child's mark": {ManagedFields: by("kubectl"), Annotations: map[string]string{v1alpha1.AnnotationReleasedBy: "1"}},
	} {
		if isByUser(&binding) {
			t.Errorf("a binding with %s counts", name)
		}
	}
}

func TestOnlyKcpCanSayThatATypeIsMerelyMisplaced(t *testing.T) {
	denial := func(text string) error { return apierrors.NewForbidden(workspaces, reviewName, errors.New(text)) }
	genuine := denial("workspace type root:a extends root:b, which only allows [root:c] parent workspaces")
	if isAllowed, err := isAllowedDespite(genuine); !isAllowed || err != nil {
		t.Errorf("got %t, %v", isAllowed, err)
	}
	for _, other := range []error{
		fmt.Errorf(`admission webhook "a" denied the request: %w`, genuine),
		denial("ValidatingAdmissionPolicy 'a' with binding 'a' denied request: \n" + genuine.Error()),
		denial("not yet ready to handle request"),
	} {
		if isAllowed, err := isAllowedDespite(other); isAllowed || err == nil {
			t.Errorf("%v: got %t, %v", other, isAllowed, err)
		}
	}
}

func TestAnOutageAllowsNothingAndCanBeRetried(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	err := NewProvider(&rest.Config{Host: down.URL + "/clusters/here"}, "here").Check(t.Context(), Reference{workspaces, target{"root:a", "b"}})
	failure, is := errors.AsType[*Error](err)
	if !is || !apierrors.IsServiceUnavailable(err) {
		t.Fatalf("got %v", err)
	}
	if strings.Contains(failure.Status().Message, down.URL) || !strings.Contains(err.Error(), down.URL) {
		t.Errorf("consumers read %q, and the log has %q", failure.Status().Message, err)
	}
}
