package compose

import (
	"errors"
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	webhookerrors "k8s.io/apiserver/pkg/admission/plugin/webhook/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

var secrets = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}

func node(id string, target v1alpha1.Target, gvr schema.GroupVersionResource) *engine.NodePlan {
	return &engine.NodePlan{Node: &engine.Node{
		ID: v1alpha1.NodeID(id), Target: target, GVR: gvr, GVK: gvr.GroupVersion().WithKind("Kind"),
	}, Outcome: engine.Desired}
}

func about(n *engine.NodePlan, name string, err error) rejection.Finding {
	return rejection.Finding{Node: n, Err: err, Key: v1alpha1.ObjectKey{
		Target: n.Target, GroupResource: n.GVR.GroupResource(), Namespace: "ns", Name: name,
	}}
}

func requestOf(name string) Request {
	instance := &unstructured.Unstructured{}
	instance.SetAPIVersion("example.org/v1alpha1")
	instance.SetKind("Database")
	instance.SetName(name)
	return Request{Instance: instance, Program: &engine.Program{Export: v1alpha1.ExportKey{Cluster: "p", Name: "databases.example.org"}}}
}

func TestDryRunThatTellsNothingAboutTheWriteIsSkipped(t *testing.T) {
	child := node("child", v1alpha1.TargetProvider, secrets)
	space := node("space", v1alpha1.TargetProvider, schema.GroupVersionResource{Version: "v1", Resource: "namespaces"})
	kind := node("kind", v1alpha1.TargetProvider, schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	elsewhere := node("elsewhere", v1alpha1.TargetConsumer, space.GVR)
	noNamespace := apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "ns")
	noKind := apierrors.NewGenericServerResponse(http.StatusNotFound, "POST", secrets.GroupResource(), "", "404 page not found", 0, true)
	malformed := apierrors.NewBadRequest("malformed")
	for name, c := range map[string]struct {
		err   error
		other *engine.NodePlan
		want  error
	}{
		"webhook":                     {webhookerrors.NewDryRunUnsupportedErr("hook"), nil, errNoDryRun},
		"namespace of the plan":       {noNamespace, space, errNamespaceToCome},
		"namespace of nobody":         {noNamespace, nil, noNamespace},
		"namespace on another plane":  {noNamespace, elsewhere, noNamespace},
		"kind of the plan":            {noKind, kind, errKindToCome},
		"kind of nobody":              {noKind, nil, noKind},
		"refused for what it says":    {malformed, space, malformed},
		"plane that can't be reached": {plane.ErrNotReachable, space, plane.ErrNotReachable},
	} {
		plan := &engine.Plan{Nodes: []engine.NodePlan{*child}}
		if c.other != nil {
			plan.Nodes = append(plan.Nodes, *c.other)
		}
		if got := skipped(plan, child, c.err); !errors.Is(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestANestedInstanceMayUseTheNamespaceThatItsParentIsAboutToCreate(t *testing.T) {
	inner := node("inner", v1alpha1.TargetConsumer, secrets)
	space := node("space", v1alpha1.TargetHost, schema.GroupVersionResource{Version: "v1", Resource: "namespaces"})
	inner.DependsOn, space.Children = []v1alpha1.NodeID{"space"}, []engine.Child{{Observed: &unstructured.Unstructured{}}}
	plan := &engine.Plan{Nodes: []engine.NodePlan{*space, *inner}}
	answer := func(code int32) error {
		causes := []metav1.StatusCause{{Type: v1alpha1.CauseTypeCanWait}}
		return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Details: &metav1.StatusDetails{Causes: causes}}}
	}
	if got := skipped(plan, inner, answer(http.StatusNotFound)); !errors.Is(got, errNamespaceToCome) {
		t.Errorf("a missing namespace gives %v", got)
	}
	if isSkipped(skipped(plan, inner, answer(http.StatusConflict))) {
		t.Error("a name that is taken is accepted")
	}
	space.Children[0].Observed.SetUID("exists")
	if isSkipped(skipped(plan, inner, answer(http.StatusNotFound))) {
		t.Error("the dry run is skipped although the namespace exists")
	}
}

func TestExpressionThatFailsOnWhatAControllerWroteDoesNotKeepTheUserFromWriting(t *testing.T) {
	late := &engine.ExpressionError{Node: "n", Expression: "int(n.status.port)", Message: "not a number"}
	ofInput := &engine.ExpressionError{Node: "n", Expression: "int(schema.spec.port)", Fields: []string{"spec.port"}, Message: "not a number"}
	created, updated := &preflight{inventory: &inventory{}}, &preflight{inventory: &inventory{rows: []v1alpha1.ComposedResource{{Name: "n", UID: "u"}}}}
	for name, c := range map[string]struct {
		work    *preflight
		outcome engine.Outcome
		err     *engine.ExpressionError
		want    bool
	}{
		"template":                       {updated, engine.Failed, late, true},
		"status of a new instance":       {created, engine.Desired, late, true},
		"status of one that exists":      {updated, engine.Desired, late, false},
		"status that reads the instance": {updated, engine.Desired, ofInput, true},
	} {
		if got := c.work.blames(c.outcome, c.err); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestAParentWaitsForANestedInstanceByItsCauseAlone(t *testing.T) {
	n, plan := node("n", v1alpha1.TargetConsumer, secrets), &engine.Plan{}
	nested := &preflight{scope: &scope{request: requestOf("inner")}}
	nested.scope.mode.isWrite = true
	nested.scope.request.Instance.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "outer"})
	_, err := nested.verdict(plan, []rejection.Finding{about(n, "s", hiddenObject())})
	rejected, is := errors.AsType[*apierrors.StatusError](err)
	if !is {
		t.Fatalf("the nested instance gets %v", err)
	}
	sameWords := &apierrors.StatusError{ErrStatus: metav1.Status{Code: rejected.ErrStatus.Code, Message: rejected.ErrStatus.Message}}
	if dependsOnOthers(plan, about(n, "inner", sameWords)) {
		t.Error("the parent waits for whoever repeats krop's words")
	}
	rejected.ErrStatus.Message = "other words"
	if !dependsOnOthers(plan, about(n, "inner", rejected)) {
		t.Error("the parent does not wait")
	}
	if causes := reject(requestOf("outer"), []rejection.Finding{about(n, "inner", rejected)}).Status().Details.Causes; len(causes) != 1 {
		t.Errorf("the parent's user gets the causes %v", causes)
	}
}

func TestTheRowOfAHiddenObjectSaysSo(t *testing.T) {
	request := requestOf("db")
	got := rejection.Classify(request.subject(), about(node("n", v1alpha1.TargetConsumer, secrets), "s", hiddenObject()))
	if got.Details == nil || got.Details.Conflict != v1alpha1.NameOfHiddenObject {
		t.Errorf("got %+v", got.Details)
	}
}
