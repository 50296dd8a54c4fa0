package agent

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// idleAgent manages these APIs for the Connection "shop". Its caches are not started, so they have what the test adds.
func idleAgent(t *testing.T, apis ...string) *agent {
	t.Helper()
	a := &agent{changed: &concurrent.Signal{}, cluster: instance.Cluster{UID: "cluster", Mapper: instance.Identity{}}}
	a.local = answering(t, func(string) (int, string) { return http.StatusForbidden, "" })
	a.cluster.Objects = a.local.objects
	var err error
	a.directory, err = newDirectory(a.local.config, api.Name, a.changed)
	must(t, err)
	for _, name := range apis {
		managed := metav1.ObjectMeta{Name: name, Annotations: map[string]string{api.AnnotationConnection: "shop"}}
		must(t, a.directory.definitions.GetStore().Add(&metav1.PartialObjectMetadata{ObjectMeta: managed}))
	}
	return a
}

func parse(t *testing.T, format string, args ...any) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	must(t, yaml.Unmarshal(fmt.Appendf(nil, format, args...), object))
	return object
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestABindingNeitherRedirectsAnAPINorOverridesAClusterBinding(t *testing.T) {
	d := idleAgent(t, "stores").directory
	const binding = "{kind: Binding, metadata: {%s}, spec: {connectionRef: {name: %s}, apis: [{name: stores}]}}"
	must(t, d.clusterBindings.GetStore().Add(parse(t, binding, "name: another", "another")))
	must(t, d.clusterBindings.GetStore().Add(parse(t, binding, `name: wide, creationTimestamp: "2021-01-01T00:00:00Z"`, "shop")))
	must(t, d.bindings.GetStore().Add(parse(t, binding, `name: team, namespace: team, creationTimestamp: "2020-01-01T00:00:00Z"`, "shop")))
	r := d.routeOf("stores")
	got := []string{r.connection}
	for _, each := range r.bindings {
		got = append(got, each.Name)
	}
	if want := []string{"shop", "wide", "team"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestANamespaceWithoutRightsStopsNoOther(t *testing.T) {
	a := idleAgent(t)
	s := newSession(t.Context(), sessionKey{}, &instance.Kind{Resource: stores}, a.changed)
	defer s.stop()
	must(t, s.watchNamespace("denied", []source{{client: a.local, resource: api.Secrets, namespace: "denied"}}))
	for namespace, want := range map[string]api.Reason{"denied": api.ReasonForbidden, "other": ""} {
		if got := s.kind.ProblemIn(namespace).Reason; got != want {
			t.Errorf("%s: got %q, want %q", namespace, got, want)
		}
	}
	must(t, s.ctx.Err())
}

func TestASweepWaitsUntilItCanAskEachAPIForReaders(t *testing.T) {
	s, workspace := &sweep{controller: newController(idleAgent(t, "queues", "stores")), connection: "shop"}, &client{}
	s.sessions.add("queues", &session{ctx: t.Context(), key: sessionKey{workspace: workspace}})
	for name, used := range map[string]*client{"no workspace": nil, "an earlier client": {}, "connected": workspace} {
		s.sessions.add("stores", &session{ctx: t.Context(), key: sessionKey{workspace: used}})
		if _, isComplete := s.kinds(workspace); isComplete != (used == workspace) {
			t.Errorf("%s: complete is %t", name, isComplete)
		}
	}
}

func TestASweepIgnoresWhatOtherClustersHaveSent(t *testing.T) {
	workspace := answering(t, func(string) (int, string) {
		return http.StatusOK, fmt.Sprintf(`{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadataList", "items": [
			{"metadata": {"name": "own", "annotations": {%[1]q: "cluster"}}},
			{"metadata": {"name": "theirs", "annotations": {%[1]q: "another"}}},
			{"metadata": {"name": "unmarked"}}]}`, api.AnnotationClusterUID)
	})
	found, err := (&sweep{controller: newController(idleAgent(t))}).copiesByName(t.Context(), workspace, api.Secrets)
	if err != nil || len(found) != 1 || len(found["own"]) != 1 {
		t.Errorf("got %v, %v", found, err)
	}
}

func TestOnlyTheSecretPathLeadsToTheWebhook(t *testing.T) {
	a, key := idleAgent(t), []byte("key")
	answers := func(at string, want int) {
		t.Helper()
		answer := httptest.NewRecorder()
		a.review(answer, httptest.NewRequest(http.MethodPost, at, strings.NewReader(`{"request": {}}`)))
		if answer.Code != want {
			t.Errorf("%s: got %d, want %d", at, answer.Code, want)
		}
	}
	answers(webhookPath(nil), http.StatusNotFound)
	must(t, a.directory.secrets.GetStore().Add(parse(t, "{kind: Secret, metadata: {namespace: %s, name: %s}, data: {tls.key: %s}}",
		api.Name, certificateSecret, base64.StdEncoding.EncodeToString(key))))
	answers(webhookPath([]byte("another")), http.StatusNotFound)
	answers(webhookPath(key), http.StatusOK)
}

func TestProtectionHoldsIfNothingCanBeRead(t *testing.T) {
	protected := fmt.Sprintf(`{"kind": "Store", "metadata": {"name": "a", "namespace": "team", "annotations": {%q: "true"}}}`, krop.AnnotationProtected)
	for old, want := range map[string]int32{protected: http.StatusConflict, "{": http.StatusBadRequest} {
		answer := idleAgent(t).answerProtected(t.Context(), &admissionv1.AdmissionRequest{OldObject: runtime.RawExtension{Raw: []byte(old)}})
		if answer.Allowed || answer.Result.Code != want {
			t.Errorf("%s: %v", old, answer)
		}
	}
}
