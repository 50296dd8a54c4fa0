package instance

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"
	"sigs.k8s.io/yaml"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/poll"
)

var (
	server *planetest.Server

	stores = schema.GroupVersionResource{Group: "example.org", Version: "v1", Resource: "stores"}
	// zones are cluster-scoped.
	zones = stores.GroupVersion().WithResource("zones")
)

func TestMain(m *testing.M) {
	os.Exit(planetest.Run(func(started *planetest.Server) int { server = started; return m.Run() }))
}

const definition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.example.org}
spec:
  group: example.org
  names: {plural: %[1]s, kind: %s}
  scope: %s
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
          spec:
            type: object
            properties:
              text: {type: string}
              disks:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items: {type: object, required: [name], properties: {name: {type: string}}}`

var defineKinds sync.Once

// prefixed lets one kube-apiserver be both the cluster and the workspace.
type prefixed struct{}

const remotePrefix = "remote-"

func (prefixed) ToWorkspace(_ schema.GroupResource, key Key) Key {
	if key.Namespace == "" {
		return Key{Name: remotePrefix + key.Name}
	}
	return Key{Namespace: remotePrefix + key.Namespace, Name: key.Name}
}

func (prefixed) ToCluster(_ schema.GroupResource, key Key) (_ Key, isMapped bool) {
	key.Namespace, isMapped = strings.CutPrefix(key.Namespace, remotePrefix)
	return key, isMapped
}

// scene is about the Store "a". No controller runs: the test makes the agent's passes, and writes what krop would. A deleted namespace
// never ends, and the finalizers of --cascade stay.
type scene struct {
	*testing.T
	kind          *Kind
	binding       *api.BindingSpec
	local, remote *side
}

// side is a namespace in the cluster or in the workspace.
type side struct {
	*testing.T
	admin     dynamic.Interface
	namespace string
	// intercept gets each request of the agent first, and may answer it with a failure.
	intercept func(*http.Request) *apierrors.StatusError
	next      http.RoundTripper
}

func newScene(t *testing.T) *scene {
	t.Parallel()
	namespace := "test-" + rand.String(8)
	s := &scene{T: t, local: newSide(t, namespace), remote: newSide(t, remotePrefix+namespace)}
	defineKinds.Do(func() {
		s.local.define(stores, "Store", "Namespaced")
		s.local.define(zones, "Zone", "Cluster")
	})
	s.kind = &Kind{
		Cluster:  Cluster{UID: "cluster", Objects: s.local.agent(), Events: &record.FakeRecorder{}, Mapper: prefixed{}},
		Resource: stores, Workspace: s.remote.agent(), RemoteVersion: stores.Version, Bindings: []api.Binding{{}},
		Follow: func(Key, krop.ComposedResource) error { return nil },
	}
	s.binding = &s.kind.Bindings[0].Spec
	return s
}

// synced has the Store on both sides.
func synced(t *testing.T) *scene {
	s := newScene(t)
	s.local.addStore("a", "one")
	s.sync("")
	return s
}

// sync makes a pass as an agent that has just started.
func (s *scene) sync(want api.Reason) (message string) {
	s.Helper()
	return s.syncKey(Key{Namespace: s.local.namespace, Name: "a"}, want)
}

func (s *scene) syncKey(key Key, want api.Reason) (message string) {
	s.Helper()
	outcome := s.kind.Sync(s.Context(), key, &Memory{}, ignore)
	if outcome.Outdated || outcome.Problem.Reason != want {
		s.Fatalf("the pass ends with %#v, want the reason %q", outcome, want)
	}
	return outcome.Problem.Message
}

// answerTo is the value of the annotation that a message asks for.
func answerTo(message string) string { return message[strings.LastIndex(message, "=")+1:] }

func newSide(t *testing.T, namespace string) *side {
	s := &side{T: t, admin: dynamic.NewForConfigOrDie(server.Admin), namespace: namespace}
	s.add(api.Namespaces, "{apiVersion: v1, kind: Namespace, metadata: {name: "+namespace+"}}")
	return s
}

func (s *side) define(resource schema.GroupVersionResource, name, scope string) {
	s.add(api.Definitions, fmt.Sprintf(definition, resource.Resource, name, scope))
	poll.Within(time.Minute).Succeeds(s.T, func() error {
		_, err := s.of(resource).List(s.Context(), metav1.ListOptions{})
		return err
	})
}

func (s *side) agent() dynamic.Interface {
	config := rest.CopyConfig(server.Admin)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { s.next = next; return s })
	return dynamic.NewForConfigOrDie(config)
}

func (s *side) RoundTrip(request *http.Request) (*http.Response, error) {
	var failure *apierrors.StatusError
	if s.intercept != nil {
		failure = s.intercept(request)
	}
	if failure == nil {
		return s.next.RoundTrip(request)
	}
	status, answer := failure.Status(), httptest.NewRecorder()
	status.APIVersion, status.Kind = "v1", "Status"
	answer.Header().Set("Content-Type", "application/json")
	answer.WriteHeader(int(status.Code))
	err := json.NewEncoder(answer).Encode(status)
	return answer.Result(), err
}

var (
	errDown      = apierrors.NewServiceUnavailable("it is down")
	errForbidden = apierrors.NewForbidden(stores.GroupResource(), "", errors.New("no right"))
	// errNotServed names no object.
	errNotServed = apierrors.NewNotFound(stores.GroupResource(), "")
)

// fail answers the agent's requests whose path ends so.
func (s *side) fail(method, suffix string, failure *apierrors.StatusError) {
	s.intercept = func(request *http.Request) *apierrors.StatusError {
		if request.Method == method && strings.HasSuffix(request.URL.Path, suffix) {
			return failure
		}
		return nil
	}
}

// before does something just before the agent's next request with this method.
func (s *side) before(method string, do func()) {
	s.intercept = func(request *http.Request) *apierrors.StatusError {
		if request.Method == method {
			s.intercept = nil
			do()
		}
		return nil
	}
}

func (s *side) of(resource schema.GroupVersionResource) dynamic.ResourceInterface {
	if slices.Contains([]schema.GroupVersionResource{api.Namespaces, api.Definitions, zones}, resource) {
		return s.admin.Resource(resource)
	}
	return s.admin.Resource(resource).Namespace(s.namespace)
}

func (s *side) add(resource schema.GroupVersionResource, text string) *unstructured.Unstructured {
	s.Helper()
	parsed := &unstructured.Unstructured{}
	must(s.T, yaml.Unmarshal([]byte(text), parsed))
	created, err := s.of(resource).Create(s.Context(), parsed, metav1.CreateOptions{})
	must(s.T, err)
	return created
}

func (s *side) addStore(name, text string) *unstructured.Unstructured {
	s.Helper()
	return s.add(stores, fmt.Sprintf("{apiVersion: example.org/v1, kind: Store, metadata: {name: %s}, spec: {text: %s}}", name, text))
}

func (s *side) addConfigMap(name, text string) *unstructured.Unstructured {
	s.Helper()
	return s.add(api.ConfigMaps, fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {text: %s}}", name, text))
}

// get returns nil for an absent object.
func (s *side) get(resource schema.GroupVersionResource, name string) *unstructured.Unstructured {
	s.Helper()
	live, err := s.of(resource).Get(s.Context(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	must(s.T, err)
	return live
}

func (s *side) patch(resource schema.GroupVersionResource, name, change string, subresources ...string) {
	s.Helper()
	body, err := yaml.YAMLToJSON([]byte(change))
	must(s.T, err)
	_, err = s.of(resource).Patch(s.Context(), name, types.MergePatchType, body, metav1.PatchOptions{}, subresources...)
	must(s.T, err)
}

func (s *side) annotate(resource schema.GroupVersionResource, name, key, value string) {
	s.Helper()
	s.patch(resource, name, fmt.Sprintf("metadata: {annotations: {%s: %q}}", key, value))
}

// restore brings an object's content back under the same UID, as a restore of etcd does.
func (s *side) restore(backup *unstructured.Unstructured) {
	s.Helper()
	backup.SetResourceVersion(s.get(stores, backup.GetName()).GetResourceVersion())
	_, err := s.of(stores).Update(s.Context(), backup, metav1.UpdateOptions{})
	must(s.T, err)
}

func (s *side) delete(resource schema.GroupVersionResource, name string) {
	s.Helper()
	must(s.T, s.of(resource).Delete(s.Context(), name, metav1.DeleteOptions{}))
}

// lose removes the Store behind the agent's back.
func (s *side) lose() {
	s.Helper()
	s.patch(stores, "a", "metadata: {finalizers: null}")
	s.delete(stores, "a")
}

const absent, deleting = "(absent)", "(being deleted)"

// has checks the text of a Store or a ConfigMap, or that an object is absent or being deleted.
func (s *side) has(resource schema.GroupVersionResource, name, want string) {
	s.Helper()
	var got string
	switch live := s.get(resource, name); {
	case live == nil:
		got = absent
	case live.GetDeletionTimestamp() != nil:
		got = deleting
	case resource == stores:
		got, _, _ = unstructured.NestedString(live.Object, "spec", "text")
	default:
		got, _, _ = unstructured.NestedString(live.Object, "data", "text")
	}
	if got != want {
		s.Fatalf("%s %s/%s: got %q, want %q", resource.Resource, s.namespace, name, got, want)
	}
}

// lists writes the inventory of an instance.
func (s *side) lists(resource schema.GroupVersionResource, name string, children ...*unstructured.Unstructured) {
	s.Helper()
	var rows []string
	for _, child := range children {
		rows = append(rows, fmt.Sprintf("{target: consumer, state: Ready, apiVersion: %s, kind: %s, resource: %ss, namespace: %s, name: %s, uid: %q, nested: %t}",
			child.GetAPIVersion(), child.GetKind(), strings.ToLower(child.GetKind()), child.GetNamespace(), child.GetName(), child.GetUID(), child.GetKind() == "Store"))
	}
	s.patch(resource, name, "status: {composition: {resources: ["+strings.Join(rows, ", ")+"]}}", "status")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
