package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

// offers is the provider of the offerings that are only for tests.
const offers testbed.User = "offers"

const namespace = "default"

// Kinds in tests.
var (
	bundles    = schema.GroupVersionResource{Group: "test.example.org", Version: "v1alpha1", Resource: "bundles"}
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets    = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	namespaces = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}
	quotas     = schema.GroupVersionResource{Version: "v1", Resource: "resourcequotas"}
	blueprints = schema.GroupVersionResource{Group: "krop.opendefense.cloud", Version: "v1alpha1", Resource: "resourcegraphdefinitions"}
	bindings   = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apibindings"}
	exports    = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apiexports"}
)

// actor is a user at work in the namespace "default" of a workspace.
type actor struct {
	t    *testing.T
	user testbed.User
	dynamic.Interface
}

func as(t *testing.T, user testbed.User) actor {
	t.Helper()
	client, err := dynamicClient(user)
	must(t, err)
	return actor{t, user, client}
}

func dynamicClient(user testbed.User) (dynamic.Interface, error) {
	config, err := bed.Config(user)
	if err != nil {
		return nil, err
	}
	return dynamic.NewForConfig(config)
}

// theOffers is the provider, ready, with its offerings published. They stay for the whole run.
func theOffers(t *testing.T) actor {
	t.Helper()
	must(t, offersReady())
	return as(t, offers)
}

var offersReady = sync.OnceValue(func() error {
	ctx := context.Background()
	if err := bed.AddUser(ctx, offers); err != nil {
		return err
	}
	if err := bed.PrepareProvider(ctx, offers); err != nil {
		return err
	}
	if _, err := bed.Kubectl(offers).Run(ctx, "apply", "-f", testdata("bundles.yaml")); err != nil {
		return err
	}
	_, err := bed.Kubectl(offers).Run(ctx, "wait", "--for=condition=Ready", "rgd/bundles", "--timeout=30s")
	return err
})

// newConsumer is a workspace with its owner, who has bound the offerings unless told otherwise. It is named
// after the test.
func newConsumer(t *testing.T, name string) actor {
	t.Helper()
	consumer := newUser(t, name)
	consumer.bind()
	return consumer
}

// newProvider is another provider, who publishes the same blueprints as theOffers.
func newProvider(t *testing.T, name string) actor {
	t.Helper()
	user := testbed.User(name)
	must(t, bed.AddUser(t.Context(), user))
	must(t, bed.PrepareProvider(t.Context(), user))
	provider := as(t, user)
	provider.kubectl("apply", "-f", testdata("bundles.yaml"))
	provider.kubectl("wait", "--for=condition=Ready", "rgd/bundles", "--timeout=30s")
	return provider
}

// newConsumerOf is a workspace that has bound the offerings of another provider.
func newConsumerOf(t *testing.T, name string, provider testbed.User) actor {
	t.Helper()
	user := testbed.User(name)
	must(t, bed.AddUser(t.Context(), user))
	must(t, bed.AllowBinding(t.Context(), provider, user))
	binding := strings.ReplaceAll(readTestdata(t, "binding.yaml"), "root:"+string(offers), "root:"+string(provider))
	must(t, bed.Apply(t.Context(), user, binding))
	consumer := as(t, user)
	consumer.awaitBinding()
	return consumer
}

// newUser is a workspace with its owner, who may bind the offerings.
func newUser(t *testing.T, name string) actor {
	t.Helper()
	theOffers(t)
	user := testbed.User(name)
	must(t, bed.AddUser(t.Context(), user))
	must(t, bed.AllowBinding(t.Context(), offers, user))
	return as(t, user)
}

// bind binds the offering and waits until it is served.
func (a actor) bind() {
	a.t.Helper()
	must(a.t, bed.Apply(a.t.Context(), a.user, readTestdata(a.t, "binding.yaml")))
	a.awaitBinding()
}

func (a actor) awaitBinding() {
	a.t.Helper()
	must(a.t, awaitBound(a.t.Context(), a.user, "bundles"))
	eventually(a.t, "the binding is served", func() error {
		_, err := a.Resource(bundles).List(a.t.Context(), metav1.ListOptions{})
		return err
	})
}

// awaitBound waits until bindings are ready.
func awaitBound(ctx context.Context, user testbed.User, names ...string) error {
	for _, name := range names {
		if err := bed.AwaitBound(ctx, user, name); err != nil {
			return err
		}
	}
	return nil
}

func (a actor) awaitBound(name string) {
	a.t.Helper()
	must(a.t, awaitBound(a.t.Context(), a.user, name))
}

// kubectl runs a command that must succeed.
func (a actor) kubectl(args ...string) string {
	a.t.Helper()
	output, err := bed.Kubectl(a.user).Run(a.t.Context(), args...)
	must(a.t, err)
	return output.Stdout
}

// in is the objects of a resource in the namespace.
func (a actor) in(resource schema.GroupVersionResource) dynamic.ResourceInterface {
	return a.Resource(resource).Namespace(namespace)
}

// get reads an object that must be there.
func (a actor) get(resource schema.GroupVersionResource, name string) *unstructured.Unstructured {
	a.t.Helper()
	object, err := a.in(resource).Get(a.t.Context(), name, metav1.GetOptions{})
	must(a.t, err)
	return object
}

// create makes a bundle that must be accepted. The neighbour gets one of the same name.
func (a actor) create(object *unstructured.Unstructured) *unstructured.Unstructured {
	a.t.Helper()
	created, err := a.in(bundles).Create(a.t.Context(), object, metav1.CreateOptions{})
	must(a.t, err)
	must(a.t, theNeighbour.hasToo(a.t.Context(), bundles, bundle(object.GetName(), nil)))
	return created
}

// patch merges into an object that must accept it.
func (a actor) patch(resource schema.GroupVersionResource, name, patch string) *unstructured.Unstructured {
	a.t.Helper()
	patched, err := a.in(resource).Patch(a.t.Context(), name, mergePatch, []byte(patch), metav1.PatchOptions{})
	must(a.t, err)
	return patched
}

func (a actor) delete(resource schema.GroupVersionResource, name string) {
	a.t.Helper()
	must(a.t, a.in(resource).Delete(a.t.Context(), name, metav1.DeleteOptions{}))
}

// cluster is the logical cluster of the actor's workspace.
func (a actor) cluster() string {
	a.t.Helper()
	cluster, err := bed.Cluster(a.t.Context(), a.user)
	must(a.t, err)
	return cluster
}

// ownsByBinding checks that a child's only owner is the workspace's binding, so that it goes with that.
func (a actor) ownsByBinding(child *unstructured.Unstructured, binding string) error {
	bound, err := a.Resource(bindings).Get(a.t.Context(), binding, metav1.GetOptions{})
	if err != nil {
		return err
	}
	owners := child.GetOwnerReferences()
	if len(owners) != 1 || owners[0].Kind != "APIBinding" || owners[0].UID != bound.GetUID() {
		return fmt.Errorf("the owners of %s are %v, want the APIBinding %s", child.GetName(), owners, binding)
	}
	return nil
}

// bundle is an instance of the offering.
func bundle(name string, spec map[string]any) *unstructured.Unstructured {
	if spec == nil {
		spec = map[string]any{}
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "test.example.org/v1alpha1",
		"kind":       "Bundle",
		"metadata":   map[string]any{"name": name, "namespace": namespace},
		"spec":       spec,
	}}
}

// testdata is the path of a file in testdata, wherever kubectl runs.
func testdata(name string) string {
	return filepath.Join(checkout, "test", "integration", "testdata", name)
}

func readTestdata(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(testdata(name))
	must(t, err)
	return strings.TrimSpace(string(data))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const (
	// eventTimeout is many times what an event takes to have its effect on a busy machine, and far below the resync.
	eventTimeout = time.Minute
	eventPoll    = 20 * time.Millisecond
	longestPoll  = 400 * time.Millisecond
)

// eventually waits until a check passes.
func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	if err := within(eventTimeout, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// within is nil once a check passes, or what it says when the time is up. The pauses grow, since many tests that poll would
// take the processor from the servers that they wait for.
func within(patience time.Duration, check func() error) error {
	began := time.Now()
	for {
		err := check()
		waited := time.Since(began)
		if err == nil || waited > patience {
			return err
		}
		time.Sleep(min(eventPoll+waited/8, longestPoll))
	}
}
