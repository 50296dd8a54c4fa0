package rejection

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

var secrets = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}

func node(id string, target v1alpha1.Target, gvr schema.GroupVersionResource) *engine.NodePlan {
	return &engine.NodePlan{Node: &engine.Node{
		ID: v1alpha1.NodeID(id), Target: target, GVR: gvr, GVK: gvr.GroupVersion().WithKind("Kind"),
	}, Outcome: engine.Desired}
}

func about(n *engine.NodePlan, name string, err error) Finding {
	return Finding{Node: n, Err: err, Key: v1alpha1.ObjectKey{
		Target: n.Target, GroupResource: n.GVR.GroupResource(), Namespace: "ns", Name: name,
	}}
}

func instanceNamed(name string) pass.Instance {
	instance := &unstructured.Unstructured{}
	instance.SetAPIVersion("example.org/v1alpha1")
	instance.SetKind("Database")
	instance.SetName(name)
	return pass.Instance{Object: instance, Program: &engine.Program{Export: v1alpha1.ExportKey{Cluster: "p", Name: "databases.example.org"}}}
}

func TestCodeIsThatOfWhatKeepsTheRequestFromSucceedingLongest(t *testing.T) {
	n := node("n", v1alpha1.TargetConsumer, secrets)
	denied := apierrors.NewForbidden(secrets.GroupResource(), "s", errors.New(`User "krop" cannot create resource "secrets" in API group "": access denied`))
	inOrder := []struct {
		err  error
		code int32
	}{
		{fmt.Errorf("dial: %w", plane.ErrNotReachable), http.StatusServiceUnavailable},
		{apierrors.NewBadRequest("malformed"), http.StatusBadRequest},
		{denied, http.StatusForbidden},
		{&ExistsError{Object: &unstructured.Unstructured{}}, http.StatusConflict},
		{&engine.ExpressionError{Node: "n", Message: "failed"}, http.StatusUnprocessableEntity},
	}
	var findings []Finding
	for _, c := range inOrder {
		findings = append(findings, about(n, "s", c.err))
		got := Status(instanceNamed("db"), findings).Status()
		if got.Code != c.code {
			t.Errorf("with %v on top: %d, want %d", c.err, got.Code, c.code)
		}
		if len(got.Details.Causes) != len(findings) {
			t.Errorf("%d causes, want all %d", len(got.Details.Causes), len(findings))
		}
		if retry := got.Details.RetryAfterSeconds > 0; retry != (c.code == http.StatusServiceUnavailable) {
			t.Errorf("%d: retry after %d", got.Code, got.Details.RetryAfterSeconds)
		}
	}
}

// TestNobodyIsMadeToWaitTenTimes has a host that hangs: kubectl tries again by itself whenever it is told when to.
func TestNobodyIsMadeToWaitTenTimes(t *testing.T) {
	n := node("n", v1alpha1.TargetHost, secrets)
	for _, cause := range []error{context.DeadlineExceeded, &url.Error{Op: "Get", Err: context.DeadlineExceeded}} {
		got := Status(instanceNamed("db"), []Finding{about(n, "s", fmt.Errorf("%w: %w", plane.ErrNotReachable, cause))}).Status()
		if got.Code != http.StatusServiceUnavailable || got.Details.RetryAfterSeconds != 0 {
			t.Errorf("with %v: %d, retry after %d", cause, got.Code, got.Details.RetryAfterSeconds)
		}
	}
}

func TestClientsRetryIfKcpIsSlow(t *testing.T) {
	for _, target := range []v1alpha1.Target{v1alpha1.TargetConsumer, v1alpha1.TargetProvider} {
		late := about(node("n", target, secrets), "s", fmt.Errorf("%w: %w", plane.ErrNotReachable, context.DeadlineExceeded))
		got := Status(instanceNamed("db"), []Finding{late}).Status()
		if got.Code != http.StatusServiceUnavailable || got.Details.RetryAfterSeconds == 0 {
			t.Errorf("%s: %d, retry after %d", target, got.Code, got.Details.RetryAfterSeconds)
		}
	}
}

func TestA429SaysWhenToTryAgainEvenIfAnotherCallHasTimedOut(t *testing.T) {
	busy := about(node("far", v1alpha1.TargetProvider, secrets), "s", budget.Limits{}.Exceeded(budget.CallsPerPlane, ""))
	late := about(node("near", v1alpha1.TargetConsumer, secrets), "s", fmt.Errorf("%w: %w", plane.ErrNotReachable, context.DeadlineExceeded))
	for order, findings := range map[string][]Finding{"busy first": {busy, late}, "late first": {late, busy}} {
		got := Status(instanceNamed("db"), findings).Status()
		if got.Code != http.StatusTooManyRequests || got.Details.RetryAfterSeconds == 0 {
			t.Errorf("%s: %d, retry after %d", order, got.Code, got.Details.RetryAfterSeconds)
		}
	}
}

func TestWhatMayBeOverOnTheNextTryIsUnavailable(t *testing.T) {
	n := node("n", v1alpha1.TargetProvider, secrets)
	for _, err := range []error{
		apierrors.NewServiceUnavailable("starting"), apierrors.NewTimeoutError("slow", 1), apierrors.NewTooManyRequestsError("busy"),
		apierrors.NewGenericServerResponse(http.StatusNotFound, "POST", secrets.GroupResource(), "", "404 page not found", 0, true),
	} {
		if got := Classify(instanceNamed("db"), about(n, "s", err)).Code; got != http.StatusServiceUnavailable {
			t.Errorf("%v: %d, want 503", err, got)
		}
	}
}

func TestChildrenOfAListThatFailAlikeAreToldOnce(t *testing.T) {
	n := node("n", v1alpha1.TargetConsumer, secrets)
	var findings []Finding
	for i := range 100 {
		findings = append(findings, about(n, fmt.Sprint("s", i), fmt.Errorf("dial: %w", plane.ErrNotReachable)))
	}
	if got := Status(instanceNamed("db"), findings).Status().Details.Causes; len(got) != 1 {
		t.Errorf("%d causes, want one", len(got))
	}
	for i := range findings {
		findings[i].Err = apierrors.NewBadRequest(fmt.Sprint("wrong ", i))
	}
	if got := Status(instanceNamed("db"), findings).Status().Details.Causes; len(got) != MaxCauses {
		t.Errorf("%d causes, want no more than %d", len(got), MaxCauses)
	}
}

func TestCausesOfAChildsAPIKeepTheirFields(t *testing.T) {
	n := node("n", v1alpha1.TargetProvider, secrets)
	said := apierrors.NewInvalid(schema.GroupKind{Kind: "Secret"}, "s", nil)
	said.ErrStatus.Details.Causes = []metav1.StatusCause{
		{Type: metav1.CauseTypeFieldValueRequired, Field: "type", Message: "Required value"},
		{Type: metav1.CauseTypeFieldValueInvalid, Field: "data[a b]", Message: "Invalid value"},
	}
	got := Status(instanceNamed("db"), []Finding{about(n, "s", said)}).Status()
	if got.Code != http.StatusUnprocessableEntity || got.Details.Kind != "Database" || len(got.Details.Causes) != 2 {
		t.Fatalf("got %+v", got)
	}
	if cause := got.Details.Causes[0]; cause.Field != "resources[n].type" || cause.Type != metav1.CauseTypeFieldValueRequired {
		t.Errorf("cause %+v", cause)
	}
}

// TestOnlyFieldsOfTheChildAreToldOfASharedPlane has a child that is an instance itself, whose children are others'.
func TestOnlyFieldsOfTheChildAreToldOfASharedPlane(t *testing.T) {
	said := apierrors.NewInvalid(schema.GroupKind{Kind: "Server"}, "s", nil)
	said.ErrStatus.Message = "tenant-b has it"
	said.ErrStatus.Details.Causes = []metav1.StatusCause{
		{Type: metav1.CauseTypeFieldValueInvalid, Field: "spec.size", Message: "Invalid value"},
		{Type: metav1.CauseTypeFieldValueDuplicate, Field: "resources[disk]", Message: "tenant-b has it"},
	}
	for target, causes := range map[v1alpha1.Target]int{v1alpha1.TargetConsumer: 2, v1alpha1.TargetProvider: 1, v1alpha1.TargetHost: 1} {
		got := Status(instanceNamed("db"), []Finding{about(node("n", target, secrets), "s", said)}).Status()
		if len(got.Details.Causes) != causes || strings.Contains(got.Message, "tenant-b") != (target == v1alpha1.TargetConsumer) {
			t.Errorf("%s: %s", target, got.Message)
		}
	}
}

func TestClaimToAcceptIsTheOneThatTheBlueprintHas(t *testing.T) {
	databases := schema.GroupResource{Group: "db.example.org", Resource: "databases"}
	read, written := []string{"get", "list", "watch"}, []string{"*", "get", "list", "watch", "create"}
	const identity = "identityHash"
	for name, c := range map[string]struct {
		claimed  []string
		resource schema.GroupResource
		verbs    string
		identity bool
	}{
		"only read":                      {read, secrets.GroupResource(), "[get, list, watch]", false},
		"written":                        {written, secrets.GroupResource(), `["*"]`, false},
		"of the instances' namespaces":   {nil, pass.Namespaces, "[get]", false},
		"of an API that has an identity": {written, databases, `["*"]`, true},
	} {
		program := &engine.Program{}
		if c.claimed != nil {
			program.Claims = []v1alpha1.PermissionClaim{{Group: c.resource.Group, Resource: c.resource.Resource, Verbs: c.claimed}}
		}
		told := acceptance(program, c.resource)
		if !strings.Contains(told, "verbs: "+c.verbs) || strings.Contains(told, identity) != c.identity {
			t.Errorf("%s: %s", name, told)
		}
	}
}

func TestKindThatAConsumerHasNotBoundIsToBeBound(t *testing.T) {
	const remedy = "bind the APIExport"
	for target, want := range map[v1alpha1.Target]bool{v1alpha1.TargetConsumer: true, v1alpha1.TargetHost: false} {
		key := v1alpha1.ObjectKey{Target: target, GroupResource: schema.GroupResource{Group: "db.example.org", Resource: "databases"}}
		if told := notServed(key); strings.Contains(told, remedy) != want {
			t.Errorf("%s: %s", target, told)
		}
	}
	if told := notServed(v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, GroupResource: secrets.GroupResource()}); strings.Contains(told, remedy) {
		t.Errorf("of a built-in kind: %s", told)
	}
}

func TestAFullQueueOfCallsSaysWhenToTryAgain(t *testing.T) {
	full := &engine.UnavailableError{Message: "busy", Cause: fmt.Errorf("waiting: %w", budget.Limits{}.More(budget.FunctionCalls))}
	got := Status(instanceNamed("db"), []Finding{{Err: full}}).Status()
	if got.Code != http.StatusServiceUnavailable || got.Details.RetryAfterSeconds == 0 {
		t.Errorf("%d, retry after %d", got.Code, got.Details.RetryAfterSeconds)
	}
}
