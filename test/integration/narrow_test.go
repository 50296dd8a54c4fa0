package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	loginExport = "logins.narrow.example.org"
	// loginBlueprint ends with its resources, so that a test can append one.
	loginBlueprint = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: logins}
spec:
  schema: {group: narrow.example.org, apiVersion: v1, kind: Login, spec: {note: string}}
  resources:
  - {id: secret, template: {apiVersion: v1, kind: Secret, metadata: {name: "${schema.metadata.name}"}, stringData: {note: "${schema.spec.note}"}}}
  - {id: notes, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {note: "${schema.spec.note}"}}}
`
	ownSecrets, allSecrets = "secrets: only those that this API creates", "secrets: all in your workspace"
)

var narrowLogins = schema.GroupVersionResource{Group: "narrow.example.org", Version: "v1", Resource: "logins"}

// loginScene is a provider of logins, and a consumer who has the Secret "private". It may bind the export, but not read it.
type loginScene struct {
	t                  *testing.T
	provider, consumer actor
}

func newLoginScene(t *testing.T, name string) loginScene {
	t.Helper()
	provider := bed.NewProvider(t, name)
	s := loginScene{t, as(t, provider), as(t, bed.NewConsumer(t, name+"-user", provider))}
	s.provider.applies(loginBlueprint)
	s.awaitBlueprint("True Complete")
	s.consumer.kubectl("create", "secret", "generic", "private", "--from-literal=note=mine")
	return s
}

func (s loginScene) awaitOutput(who actor, want string, args ...string) {
	s.t.Helper()
	eventually(s.t, fmt.Sprint(args), func() error {
		output, err := bed.Kubectl(who.user).Run(s.t.Context(), args...)
		if said := output.Stdout + output.Stderr; err == nil && !strings.Contains(said, want) {
			return fmt.Errorf("%q is not in:\n%s", want, said)
		}
		return err
	})
}

func (s loginScene) awaitBlueprint(ready string) {
	s.t.Helper()
	s.awaitOutput(s.provider, ready, "get", "rgd/logins", `-o=jsonpath={range .status.conditions[?(@.type=="Ready")]}{.status} {.reason} {.message}{end}`)
}

func (s loginScene) bindCommand(flags ...string) []string {
	return append([]string{"krop", "bind", s.provider.user.Workspace() + ":" + loginExport, "--timeout=2m"}, flags...)
}

func (s loginScene) bind(want string, flags ...string) {
	s.t.Helper()
	s.consumer.runsKrop(true, want, s.bindCommand(flags...)[1:]...)
}

func (s loginScene) order(name string, annotations ...string) error {
	login := &unstructured.Unstructured{}
	must(s.t, login.UnmarshalJSON([]byte(`{"apiVersion": "narrow.example.org/v1", "kind": "Login", "spec": {"note": "first"}}`)))
	login.SetName(name)
	for _, key := range annotations {
		v1alpha1.Annotate(login, key, "true")
	}
	_, err := s.consumer.in(narrowLogins).Create(s.t.Context(), login, metav1.CreateOptions{})
	return err
}

func (s loginScene) awaitReady(name string) {
	s.t.Helper()
	s.awaitOutput(s.consumer, "is ready", "krop", "why", "login/"+name)
}

// providerSees waits until the export shows exactly these of the test's Secrets.
func (s loginScene) providerSees(want ...string) {
	s.t.Helper()
	eventually(s.t, "what the provider sees", func() error {
		address := s.provider.kubectl("get", "apiexportendpointslices.apis.kcp.io", loginExport, "-o=jsonpath={.status.endpoints[*].url}")
		output, err := bed.Kubectl(s.provider.user).Run(s.t.Context(), "-s", address+"/clusters/*", "get", "secrets", "-A", `-o=jsonpath={.items[?(@.type=="Opaque")].metadata.name}`)
		if got := strings.Fields(output.Stdout); err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return err
	})
}

func (s loginScene) keeps(resource schema.GroupVersionResource, object *unstructured.Unstructured) {
	s.t.Helper()
	must(s.t, s.consumer.has(resource, object.GetName(), string(object.GetUID()), "metadata", "uid"))
}

func TestNarrowClaimHidesOtherSecrets(t *testing.T) {
	t.Parallel()
	s := newLoginScene(t, "narrow-hides")
	s.consumer.runsKrop(false, loginExport+":bind", s.bindCommand("--dry-run=client")[1:]...)
	s.bind(ownSecrets)
	must(t, s.order("app"))
	s.providerSees("app")

	private := s.consumer.get(secrets, "private")
	if err := s.order("private"); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "--claims=all") {
		t.Fatalf("with the name of a hidden Secret: %v", err)
	}
	must(t, s.order("private", v1alpha1.AnnotationWaitForOthers))
	s.awaitOutput(s.consumer, "See whose object it is", "krop", "why", "login/private")
	s.consumer.kubectl("delete", "login/private", "--timeout=1m")
	must(t, s.consumer.has(secrets, "private", private.GetResourceVersion(), "metadata", "resourceVersion"))

	owner := fmt.Sprintf(`{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Secret","name":"private","uid":%q}]}}`, private.GetUID())
	s.awaitOutput(s.consumer, "may outlive its owner", "patch", "login/app", "--type=merge", "-p", owner)

	child := s.consumer.get(secrets, "app")
	s.consumer.kubectl("delete", "login/app", "--cascade=orphan", "--timeout=1m")
	must(t, s.order("app"))
	s.awaitReady("app")
	s.keeps(secrets, child)
	s.consumer.kubectl("delete", "login/app", "--timeout=1m")
	must(t, s.consumer.missing(secrets, "app"))

	must(t, s.order("released")) // for the final krop check
	s.consumer.kubectl("delete", "login/released", "--cascade=orphan", "--timeout=1m")
	s.providerSees("released")
	if recorded := s.provider.kubectl("get", "orphans", "-o=name"); recorded != "" {
		t.Errorf("released children are recorded as orphans: %s", recorded)
	}
}

func TestNarrowClaimIsShownFirstAndChangedInPlace(t *testing.T) {
	t.Parallel()
	s := newLoginScene(t, "narrow-changes")
	s.provider.kubectl("create", "clusterrolebinding", "binder", "--clusterrole="+loginExport+":bind", "--user="+string(s.consumer.user))
	s.awaitOutput(s.consumer, ownSecrets, s.bindCommand("--dry-run=client")...)
	s.bind("may do this in your workspace", "--dry-run=server", "-o=yaml")
	s.consumer.runsKrop(false, "use all or own", s.bindCommand("--claims=some")[1:]...)
	if bound := s.consumer.kubectl("get", "apibinding/logins", "--ignore-not-found"); bound != "" {
		t.Fatalf("a dry run has bound the API: %s", bound)
	}
	if listed := s.consumer.kubectl(s.bindCommand("--reject=*")...); strings.Contains(listed, "Accepted") || !strings.Contains(listed, "Rejected") {
		t.Fatalf("not all claims are rejected:\n%s", listed)
	}
	s.consumer.applies(s.consumer.kubectl(s.bindCommand("--accept=*", "--dry-run=client", "-o=yaml")...))
	s.bind(allSecrets, "--claims=all")
	must(t, s.order("app"))
	secret, notes := s.consumer.get(secrets, "app"), s.consumer.get(configMaps, "app")
	s.bind(ownSecrets, "--claims=own", "--dry-run=server")
	s.bind(allSecrets)
	s.providerSees("app", "private")

	s.bind("configmaps: only those", "--claims=own")
	s.providerSees("app")
	s.awaitReady("app")
	s.keeps(secrets, secret)
	s.keeps(configMaps, notes)
}

func TestNarrowClaimHoldsBackARevisionThatReads(t *testing.T) {
	t.Parallel()
	s := newLoginScene(t, "narrow-reads")
	s.bind(ownSecrets)
	must(t, s.order("app"))
	child := s.consumer.get(secrets, "app")
	s.provider.submits(loginBlueprint+"  - {id: given, externalRef: {apiVersion: v1, kind: Secret, metadata: {name: private}}}\n", true, "must accept permission claims")
	s.awaitOutput(s.consumer, "a newer revision needs permission claims: accept secrets", "get", "login/app", "-o=json")
	must(t, s.consumer.has(narrowLogins, "app", int64(1), "status", "composition", "graphRevision"))
	s.consumer.patch(narrowLogins, "app", `{"spec":{"note":"second"}}`)
	if err := s.order("new"); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "matchAll") {
		t.Fatalf("a new instance: %v", err)
	}

	s.awaitOutput(s.consumer, allSecrets, s.bindCommand("--dry-run=client")...)
	s.bind(allSecrets)
	eventually(t, "the instance gets the revision", func() error {
		return s.consumer.has(narrowLogins, "app", int64(2), "status", "composition", "graphRevision")
	})
	s.awaitReady("app")
	s.keeps(secrets, child)
}

func TestNarrowClaimIsNotEnoughForAnOperation(t *testing.T) {
	t.Parallel()
	s := newLoginScene(t, "narrow-runs")
	s.bind(ownSecrets)
	must(t, s.order("app"))
	unused := httptest.NewServer(http.NotFoundHandler()) // a skipped run calls no function
	defer unused.Close()
	s.provider.applies(fmt.Sprintf("apiVersion: %s\nkind: Function\nmetadata: {name: unused}\nspec: {address: %q, plaintext: true}", v1alpha1.GroupVersion, unused.Listener.Addr()))
	s.provider.applies(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: audit}
spec:
  for: {blueprint: logins}
  writes: [{target: consumer, apiVersion: v1, kind: Secret}]
  steps: [{name: work, function: unused}]
`)
	s.awaitOutput(s.provider, "the consumer has not accepted secrets", "get", "operationruns", "-o=json")
	s.awaitOutput(s.consumer, allSecrets, s.bindCommand("--dry-run=client")...)
	s.provider.kubectl("delete", "operation/audit", "--timeout=1m")
	s.provider.kubectl("delete", "function/unused", "--timeout=1m")
	s.awaitOutput(s.consumer, ownSecrets, s.bindCommand("--dry-run=client")...)
}
