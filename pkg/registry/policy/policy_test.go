package policy

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	v1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	admissionclient "k8s.io/client-go/kubernetes/typed/admissionregistration/v1"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	workspace logicalcluster.Name = "provider"
	blueprint string              = "things"
)

var (
	upgraded   = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	everything = v1.RuleWithOperations{
		Operations: []v1.OperationType{v1.OperationAll},
		Rule:       v1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*"}},
	}
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// enforcing has read these rules, and has one blueprint.
func enforcing(t *testing.T, read *rules, created time.Time) *Enforcer {
	e := New(t.Context(), Config{Since: upgraded})
	e.providers[workspace] = &provider{cluster: workspace, core: newCore(), rules: read, apis: map[string]*api{}}
	e.Track(&v1alpha1.ResourceGraphDefinition{ObjectMeta: metav1.ObjectMeta{
		Name: blueprint, CreationTimestamp: metav1.NewTime(created), Annotations: map[string]string{v1alpha1.AnnotationCluster: workspace.String()},
	}})
	return e
}

// validate validates a cluster-scoped object that a shard creates.
func validate(t *testing.T, e *Enforcer, request Request) error {
	crd, err := manifests.Definition(manifests.OrphanCRD)
	must(t, err)
	of, err := kind.New(crd)
	must(t, err)
	request.Served = &registry.Served{Export: v1alpha1.ExportKey{Cluster: workspace}, Kind: of, Program: &engine.Program{Blueprint: blueprint}}
	admit, err := e.For(t.Context(), request)
	must(t, err)
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(of.GVK())
	attributes := admission.NewAttributesRecord(object, nil, of.GVK(), "", "one", of.GVR(), "", admission.Create, nil, false, &user.DefaultInfo{Name: "shard"})
	return admit.(admission.ValidationInterface).Validate(t.Context(), attributes, of.Scope())
}

func TestAWebhookThatIsNotAllowedStopsOnlyNewerBlueprints(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	for _, c := range []struct {
		created   time.Time
		onFailure v1.FailurePolicyType
		rejected  bool
	}{{upgraded, v1.Fail, true}, {upgraded, v1.Ignore, false}, {upgraded.Add(-time.Second), v1.Fail, false}} {
		read := &reading{rules: &rules{validatingWebhooks: []*v1.ValidatingWebhookConfiguration{{Webhooks: []v1.ValidatingWebhook{{
			Name: "hook", ClientConfig: v1.WebhookClientConfig{URL: &server.URL}, Rules: []v1.RuleWithOperations{everything},
			FailurePolicy: &c.onFailure, ObjectSelector: &metav1.LabelSelector{}, AdmissionReviewVersions: []string{"v1"},
		}}}}}}
		read.checkAddresses(t.Context(), dialer.Dialer{})
		e := enforcing(t, read.rules, c.created)
		if err := validate(t, e, Request{}); (err != nil) != c.rejected || err != nil && !strings.Contains(err.Error(), dialer.ErrNotAllowed.Error()) {
			t.Errorf("%+v: got %v", c, err)
		}
		if got := e.Condition(workspace, blueprint); got.Reason != v1alpha1.ReasonWebhookNotAllowed {
			t.Errorf("%+v: the condition is %+v", c, got)
		}
	}
}

func TestRulesSeeOnlyUsersThatCanBeBelieved(t *testing.T) {
	alice := &user.DefaultInfo{Name: "alice"}
	allowAll := authorizer.AuthorizerFunc(func(context.Context, authorizer.Attributes) (authorizer.Decision, string, error) {
		return authorizer.DecisionAllow, "", nil
	})
	policy := &v1.ValidatingAdmissionPolicy{Spec: v1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &v1.MatchResources{NamespaceSelector: &metav1.LabelSelector{}, ObjectSelector: &metav1.LabelSelector{}},
		Validations: []v1.Validation{
			{Expression: "authorizer.requestResource.check('approve').allowed()", MessageExpression: "request.userInfo.username + ' may not'"},
			{Expression: "false", MessageExpression: "request.userInfo.username + ' may'"},
		},
	}}
	binding := &v1.ValidatingAdmissionPolicyBinding{Spec: v1.ValidatingAdmissionPolicyBindingSpec{ValidationActions: []v1.ValidationAction{v1.Deny}}}
	for _, c := range []struct {
		user                 user.Info
		viaShard, namesUsers bool
		want                 string
	}{
		{alice, false, false, "alice may"}, {alice, true, true, "alice may"},
		{alice, true, false, unknownUser + " may not"}, {nil, true, true, unknownUser + " may not"},
	} {
		e := enforcing(t, &rules{
			validatingPolicies: []*v1.ValidatingAdmissionPolicy{policy}, validatingBindings: []*v1.ValidatingAdmissionPolicyBinding{binding}, namesUsers: c.namesUsers,
		}, upgraded)
		if err := validate(t, e, Request{User: c.user, ViaShard: c.viaShard, Authorizer: allowAll}); err == nil || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestUnreadRulesStopOnlyAPIsThatHadSome(t *testing.T) {
	outage, denial := errors.New("no answer"), apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no right"))
	for _, c := range []struct {
		stored        string
		failure, want error
		reason        string
	}{
		{"", outage, errOptional, ""},
		{"", denial, nil, v1alpha1.ReasonRulesNotReadable},
		{v1alpha1.ReasonRulesNotReadable, errTooLarge, nil, v1alpha1.ReasonRulesNotReadable},
		{v1alpha1.ReasonEnforced, outage, errUnread, v1alpha1.ReasonEnforced},
		{v1alpha1.ReasonEnforced, denial, errUnread, v1alpha1.ReasonRulesOutdated},
		{v1alpha1.ReasonRulesOutdated, denial, errUnread, v1alpha1.ReasonRulesOutdated},
	} {
		of := &api{condition: metav1.Condition{Reason: c.stored}}
		_, err := (&provider{failure: c.failure, apis: map[string]*api{blueprint: of}}).knownChain(blueprint)
		if reason := conditionOf(of, nil, c.failure).Reason; !errors.Is(err, c.want) || reason != c.reason {
			t.Errorf("%+v: got %v and %q", c, err, reason)
		}
	}
}

func TestRulesAreBounded(t *testing.T) {
	for _, items := range []string{strings.Repeat("{},", maxRules) + "{}", strings.Repeat(" ", maxListBytes)} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"items":[` + items + `]}`)) }))
		read := &reading{client: admissionclient.NewForConfigOrDie(&rest.Config{Host: server.URL}).RESTClient(), rules: &rules{}, versions: map[string]string{}}
		if err := read.listAll(t.Context()); !errors.Is(err, errTooLarge) {
			t.Errorf("got %v", err)
		}
		server.Close()
	}
}

// bound has one policy with a binding.
func bound(expression string, params *v1.ParamKind, match v1.RuleWithOperations) *rules {
	return &rules{
		validatingPolicies: []*v1.ValidatingAdmissionPolicy{{Spec: v1.ValidatingAdmissionPolicySpec{
			ParamKind: params, Validations: []v1.Validation{{Expression: expression}},
			MatchConstraints: &v1.MatchResources{
				NamespaceSelector: &metav1.LabelSelector{}, ObjectSelector: &metav1.LabelSelector{},
				ResourceRules: []v1.NamedRuleWithOperations{{RuleWithOperations: match}},
			},
		}}},
		validatingBindings: []*v1.ValidatingAdmissionPolicyBinding{{Spec: v1.ValidatingAdmissionPolicyBindingSpec{ValidationActions: []v1.ValidationAction{v1.Deny}}}},
	}
}

var settings = v1.ParamKind{APIVersion: "v1", Kind: "ConfigMap"}

func TestAFailedLookupKeepsWhatIsKnownOfParams(t *testing.T) {
	var previous rules
	for i, c := range []struct {
		code int
		want metav1.StatusReason
	}{
		{http.StatusTooManyRequests, metav1.StatusReasonServiceUnavailable}, {http.StatusOK, ""}, {http.StatusTooManyRequests, ""},
		{http.StatusInternalServerError, ""}, {http.StatusNotFound, metav1.StatusReasonInvalid},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(c.code)
			_, _ = w.Write([]byte(`{"resources":[{"name":"configmaps","kind":"ConfigMap"}]}`))
		}))
		read := &reading{client: admissionclient.NewForConfigOrDie(&rest.Config{Host: server.URL}).RESTClient(), rules: bound("true", &settings, everything), previous: previous}
		read.findParams(t.Context())
		server.Close()
		if err := validate(t, enforcing(t, read.rules, upgraded), Request{}); apierrors.ReasonForError(err) != c.want || (err == nil) != (c.want == "") {
			t.Errorf("read %d: got %v, want %q", i, err, c.want)
		}
		previous = *read.rules
	}
}

func TestAFailedLookupKeepsWhatIsKnownOfAnAddress(t *testing.T) {
	timeout, noSuchName := dialer.ErrUnreachable, errors.Join(dialer.ErrUnreachable, dialer.ErrNotAllowed)
	var state addressState
	for i, c := range []struct {
		check     error
		isRefused bool
	}{{timeout, false}, {noSuchName, true}, {timeout, true}, {nil, false}, {timeout, false}, {noSuchName, false}, {dialer.ErrNotAllowed, true}, {timeout, true}} {
		if state = state.after(c.check); state.isRefused != c.isRefused {
			t.Errorf("check %d: got %+v", i, state)
		}
	}
}

func TestOnlyTheParamsOfRulesForInstancesArePolled(t *testing.T) {
	related, unrelated, unbound := bound("true", &settings, everything), bound("true", &settings, v1.RuleWithOperations{}), bound("true", &settings, everything)
	unbound.validatingBindings = nil
	for i, read := range []*rules{related, unrelated, unbound} {
		read.params = map[v1.ParamKind]paramResource{settings: {problem: "not readable"}}
		if got := enforcing(t, read, upgraded).provider(workspace).isUnsettled(); got != (read == related) {
			t.Errorf("rules %d: got %v", i, got)
		}
	}
}

func TestPoliciesNeedTheProvidersCoreExceptWhileTheyWait(t *testing.T) {
	e := enforcing(t, bound("authorizer.requestResource.check('approve').allowed()", nil, everything), upgraded)
	core, asked := e.provider(workspace).core, 0
	request := Request{User: &user.DefaultInfo{Name: "alice"}}
	request.Authorizer = authorizer.AuthorizerFunc(func(context.Context, authorizer.Attributes) (authorizer.Decision, string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), policyTimeout)
		defer cancel()
		release, err := core.Acquire(ctx, "other")
		must(t, err)
		release()
		asked++
		return authorizer.DecisionAllow, "", nil
	})
	must(t, validate(t, e, request))
	synctest.Test(t, func(t *testing.T) {
		release, err := core.Acquire(t.Context(), "other")
		must(t, err)
		defer release()
		if err := validate(t, e, request); !apierrors.IsTimeout(err) || asked != 1 {
			t.Errorf("got %v after %d evaluations", err, asked)
		}
	})
}
