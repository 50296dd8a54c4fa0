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

	"go.opendefense.cloud/krop/test/poll"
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
	if err := bed.AddProvider(ctx, offers); err != nil {
		return err
	}
	return bed.OfferFile(ctx, offers, testdata("bundles.yaml"))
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
	provider := as(t, bed.NewProvider(t, name))
	provider.offersFile(testdata("bundles.yaml"))
	return provider
}

// newConsumerOf is a workspace that has bound the offerings of another provider.
func newConsumerOf(t *testing.T, name string, provider testbed.User) actor {
	t.Helper()
	consumer := as(t, bed.NewConsumer(t, name, provider))
	consumer.appliesBinding(strings.ReplaceAll(readTestdata(t, "binding.yaml"), offers.Workspace(), provider.Workspace()))
	return consumer
}

// newUser is a workspace with its owner, who may bind the offerings.
func newUser(t *testing.T, name string) actor {
	t.Helper()
	return as(t, bed.NewConsumer(t, name, theOffers(t).user))
}

// bind binds the offering and waits until it is served.
func (a actor) bind() {
	a.t.Helper()
	a.appliesBinding(readTestdata(a.t, "binding.yaml"))
}

func (a actor) appliesBinding(manifest string, probes ...*unstructured.Unstructured) {
	a.t.Helper()
	must(a.t, bed.ApplyBinding(a.t.Context(), a.user, manifest, probes...))
}

func (a actor) offersFile(file string, to ...testbed.User) {
	a.t.Helper()
	must(a.t, bed.OfferFile(a.t.Context(), a.user, file, to...))
}

func (a actor) awaitPublished(blueprint string) {
	a.t.Helper()
	_, err := bed.Published(a.t.Context(), a.user, blueprint)
	must(a.t, err)
}

func (a actor) awaitBound(name string) {
	a.t.Helper()
	must(a.t, bed.AwaitUsable(a.t.Context(), a.user, name))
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

// eventTimeout is many times what an event takes to have its effect on a busy machine, and far below the resync.
const eventTimeout = time.Minute

var eventually = poll.Within(eventTimeout).Passes
