package agent

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

// scene is one API, and one namespace in the cluster and in the workspace.
type scene struct {
	t             *testing.T
	name          string // of the API's group, its Connection and its binding
	local, remote side
}

// side is the cluster or the workspace, as its administrator sees it.
type side struct {
	t         *testing.T
	user      testbed.User
	client    dynamic.Interface
	stores    schema.GroupVersionResource
	namespace string
}

func newScene(t *testing.T, name, namespace string) *scene {
	stores := schema.GroupVersionResource{Group: name + ".example.org", Version: "v1alpha1", Resource: "stores"}
	s := &scene{
		t: t, name: name,
		local:  side{t, cluster.Admin, clientOf(t, cluster.Admin), stores, namespace},
		remote: side{t, testbed.Consumer, clientOf(t, testbed.Consumer), stores, namespace},
	}
	s.local.addNamespace()
	return s
}

// shared is a namespace for the shared API.
func shared(t *testing.T, namespace string) *scene {
	t.Parallel()
	return newScene(t, sharedAPI, namespace)
}

// own is an API that is bound in the workspace, and not connected yet. It is bound before the parallel tests begin: while kcp labels a
// workspace's objects for several bindings at once, a small machine answers too late for the webhook.
func own(t *testing.T, name string) *scene {
	must(t, offer(t.Context(), name, "stores"))
	t.Parallel()
	return newScene(t, name, name)
}

func (s *scene) api() string { return s.local.stores.GroupResource().String() }

// connect runs krop connect, applies its output, and waits for the ClusterBinding.
func (s *scene) connect(flags ...string) {
	s.t.Helper()
	must(s.t, cluster.Connect(s.t.Context(), testbed.Consumer, append([]string{s.name, s.api()}, flags...)...))
	s.awaitBinding("True/Syncing")
}

// connectThroughProxy returns the proxy between the agent and kcp.
func (s *scene) connectThroughProxy() *proxy.Proxy {
	s.t.Helper()
	between, err := proxy.Listen("127.0.0.1:0", bed.KCP.Address())
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, between.Close()) })
	s.connect(fmt.Sprintf("--workspace-url=https://localhost:%d/clusters/%s", between.Port(), testbed.Consumer.Workspace()))
	return between
}

func (s *scene) awaitBinding(ready string) *unstructured.Unstructured {
	s.t.Helper()
	return s.local.await(api.ClusterBindings, s.name, condition("Ready", ready))
}

func (s *scene) awaitConnection(ready string) *unstructured.Unstructured {
	s.t.Helper()
	return s.local.await(api.Connections, s.name, condition("Ready", ready))
}

// ready creates an instance in the cluster, and waits for it.
func (s *scene) ready(name, spec string) *unstructured.Unstructured {
	s.t.Helper()
	must(s.t, s.local.create(name, spec))
	return s.local.awaitStore(name, isReady)
}

func (s side) in(namespace string) side {
	s.namespace = namespace
	return s
}

func (s side) of(resource schema.GroupVersionResource) dynamic.ResourceInterface {
	switch resource {
	case api.Namespaces, api.Definitions, api.Connections, api.ClusterBindings, webhooks:
		return s.client.Resource(resource)
	default:
		return s.client.Resource(resource).Namespace(s.namespace)
	}
}

func (s side) addNamespace() {
	s.t.Helper()
	if s.namespace == "" {
		return
	}
	if err := s.add(api.Namespaces, "{apiVersion: v1, kind: Namespace, metadata: {name: "+s.namespace+"}}"); !apierrors.IsAlreadyExists(err) {
		must(s.t, err)
	}
}

func (s side) add(resource schema.GroupVersionResource, manifest string) error {
	object := &unstructured.Unstructured{}
	must(s.t, yaml.Unmarshal([]byte(manifest), object))
	_, err := s.of(resource).Create(s.t.Context(), object, metav1.CreateOptions{})
	return err
}

func (s side) manifest(name, spec string) string {
	return fmt.Sprintf("apiVersion: %s\nkind: Store\nmetadata: {name: %s}\nspec: {%s}\n", s.stores.GroupVersion(), name, spec)
}

func (s side) create(name, spec string) error { return s.add(s.stores, s.manifest(name, spec)) }

// patch merges YAML into an object.
func (s side) patch(resource schema.GroupVersionResource, name, change string) error {
	body, err := yaml.YAMLToJSON([]byte(change))
	must(s.t, err)
	_, err = s.of(resource).Patch(s.t.Context(), name, types.MergePatchType, body, metav1.PatchOptions{})
	return err
}

func (s side) edit(name, spec string) error { return s.patch(s.stores, name, "spec: {"+spec+"}") }

// annotate takes a value in YAML: null removes the annotation.
func (s side) annotate(name, key, value string) {
	s.t.Helper()
	must(s.t, s.patch(s.stores, name, fmt.Sprintf("metadata: {annotations: {%s: %s}}", key, value)))
}

func (s side) delete(resource schema.GroupVersionResource, name string) error {
	return s.of(resource).Delete(s.t.Context(), name, metav1.DeleteOptions{})
}

func (s side) kubectl(args ...string) (testbed.Output, error) {
	return bed.Kubectl(s.user).Run(s.t.Context(), append(args, "--namespace="+s.namespace)...)
}

func (s side) apply(name, spec string, flags ...string) (testbed.Output, error) {
	return bed.Kubectl(s.user).Apply(s.t.Context(), s.manifest(name, spec), append(flags, "--namespace="+s.namespace)...)
}

// prints returns the output of a kubectl that has to succeed.
func (s side) prints(args ...string) string {
	s.t.Helper()
	output, err := s.kubectl(args...)
	must(s.t, err)
	return output.Stdout
}

func (s side) why(name string) string {
	s.t.Helper()
	return s.prints("krop", "why", s.stores.GroupResource().String()+"/"+name)
}

// check says what is wrong with an object.
type check func(*unstructured.Unstructured) error

func (s side) read(resource schema.GroupVersionResource, name string, checks []check) (*unstructured.Unstructured, error) {
	object, err := s.of(resource).Get(s.t.Context(), name, metav1.GetOptions{})
	for _, passes := range checks {
		if err == nil {
			err = passes(object)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s of %s: %w", resource.Resource, name, s.user, err)
	}
	return object, nil
}

// has reads an object that has to pass the checks now.
func (s side) has(resource schema.GroupVersionResource, name string, checks ...check) *unstructured.Unstructured {
	s.t.Helper()
	object, err := s.read(resource, name, checks)
	must(s.t, err)
	return object
}

func (s side) hasStore(name string, checks ...check) *unstructured.Unstructured {
	s.t.Helper()
	return s.has(s.stores, name, checks...)
}

func (s side) await(resource schema.GroupVersionResource, name string, checks ...check) (object *unstructured.Unstructured) {
	s.t.Helper()
	eventually(s.t, func() (err error) { object, err = s.read(resource, name, checks); return err })
	return object
}

func (s side) awaitStore(name string, checks ...check) *unstructured.Unstructured {
	s.t.Helper()
	return s.await(s.stores, name, checks...)
}

func (s side) absence(resource schema.GroupVersionResource, name string) error {
	if object, err := s.read(resource, name, nil); !apierrors.IsNotFound(err) {
		return fmt.Errorf("%s %s of %s is not gone: %v %v", resource.Resource, name, s.user, object, err)
	}
	return nil
}

func (s side) lacks(resource schema.GroupVersionResource, name string) {
	s.t.Helper()
	must(s.t, s.absence(resource, name))
}

func (s side) awaitGone(resource schema.GroupVersionResource, name string) {
	s.t.Helper()
	eventually(s.t, func() error { return s.absence(resource, name) })
}

var (
	events   = schema.GroupVersionResource{Version: "v1", Resource: "events"}
	webhooks = schema.GroupVersionResource{Group: "admissionregistration.k8s.io", Version: "v1", Resource: "validatingwebhookconfigurations"}
)

func (s side) awaitEvent(name string, reason api.Reason) {
	s.t.Helper()
	eventually(s.t, func() error {
		found, err := s.of(events).List(s.t.Context(), metav1.ListOptions{FieldSelector: fmt.Sprintf("involvedObject.name=%s,reason=%s,type=Warning", name, reason)})
		if err == nil && len(found.Items) == 0 {
			err = fmt.Errorf("%s has no event %s", name, reason)
		}
		return err
	})
}

var isReady = condition("Ready", "True/")

// condition checks the beginning of status/reason: message, and that it is about the current generation.
func condition(kind, want string) check {
	return func(object *unstructured.Unstructured) error {
		conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
		for _, entry := range conditions {
			c := entry.(map[string]any)
			if c["type"] == kind && c["observedGeneration"] == object.GetGeneration() && strings.HasPrefix(fmt.Sprintf("%v/%v: %v", c["status"], c["reason"], c["message"]), want) {
				return nil
			}
		}
		return fmt.Errorf("want %s=%s at generation %d, have %v", kind, want, object.GetGeneration(), conditions)
	}
}

// field checks the value at a path; nil if there must be none.
func field(want any, path ...string) check {
	return func(object *unstructured.Unstructured) error {
		if got, _, _ := unstructured.NestedFieldNoCopy(object.Object, path...); fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("%v is %v, want %v", path, got, want)
		}
		return nil
	}
}

func annotation(key string, want any) check { return field(want, "metadata", "annotations", key) }

// alive checks that it is still the same object, and not being deleted.
func alive(before *unstructured.Unstructured) check {
	return func(object *unstructured.Unstructured) error {
		if object.GetUID() != before.GetUID() || object.GetDeletionTimestamp() != nil {
			return fmt.Errorf("it was deleted: %v", object)
		}
		return nil
	}
}
