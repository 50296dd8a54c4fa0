package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// idle instances are there before the upgrade, and nobody touches them.
	idle = 10
	// writers keep several requests on their way at any moment.
	writers = 3
)

var (
	checkout, _     = filepath.Abs("../..")
	projects        = schema.GroupVersionResource{Group: "example.org", Version: "v1alpha1", Resource: "projects"}
	configMaps      = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets         = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	serviceAccounts = schema.GroupVersionResource{Version: "v1", Resource: "serviceaccounts"}
)

// TestUpgradeUnderLoad: two replicas of the last release are replaced, one after the other. No write is refused, but for those that
// resent explains, nothing is lost, and children of instances that nobody touches are not written.
func TestUpgradeUnderLoad(t *testing.T) {
	t.Parallel()
	older := replaceable(t, latest)
	bed := start(t, testbed.Options{Checkout: older, Faults: true})
	consumer := client(t, bed, testbed.Consumer)
	for i := range idle {
		_, err := consumer.Resource(projects).Namespace("default").Create(t.Context(), project(fmt.Sprintf("idle-%d", i)), metav1.CreateOptions{})
		must(t, err)
	}
	settled(t, bed)
	before := childrenIn(t, bed, testbed.Consumer, testbed.Provider)
	if len(before) != 3*idle {
		t.Fatalf("%d instances have %d children, want 3 each", idle, len(before))
	}
	t.Cleanup(func() { must(t, bed.SecondKrop.Stop()) })
	must(t, bed.SecondKrop.Start(t.Context()))

	load := startLoad(t, consumer)
	replace(t, older, checkout)
	for _, next := range []struct{ old, other *testbed.Server }{{bed.Krop, bed.SecondKrop}, {bed.SecondKrop, bed.Krop}} {
		load.await(t)
		bed.Proxies.Krop.Prefer(next.other.Address())
		must(t, next.old.Stop())
		must(t, next.old.Start(t.Context()))
	}
	load.await(t)
	load.stop(t)

	settled(t, bed) // krop check finds each instance's children
	load.check(t)
	sameChildren(t, before, childrenIn(t, bed, testbed.Consumer, testbed.Provider))
}

// start starts an older krop, and offers Projects to the consumer.
func start(t *testing.T, options testbed.Options) *fixture.Bed {
	t.Helper()
	bed := fixture.Start(t, options)
	kubectl(t, bed, testbed.Provider, "apply", "-f", "testdata/projects.yaml")
	bind(t, bed, testbed.Consumer, "projects")
	return bed
}

// bind binds the API of one of the provider's blueprints. The oldest version has no krop bind.
func bind(t *testing.T, bed *fixture.Bed, consumer testbed.User, plural string) {
	t.Helper()
	_, err := bed.Published(t.Context(), testbed.Provider, plural)
	must(t, err)
	kubectl(t, bed, consumer, "apply", "-f", "testdata/"+plural+"-binding.yaml")
	must(t, bed.AwaitUsable(t.Context(), consumer, plural))
}

// kubectl tries until it succeeds, since kcp takes a moment to serve a kind that was just bound.
func kubectl(t *testing.T, bed *fixture.Bed, user testbed.User, args ...string) {
	t.Helper()
	eventually(t, func() error {
		_, err := bed.Kubectl(user).Run(t.Context(), args...)
		return err
	})
}

var eventually = poll.Within(time.Minute).Succeeds

func settled(t *testing.T, bed *fixture.Bed) {
	t.Helper()
	_, err := bed.Settled(t.Context())
	must(t, err)
}

func client(t *testing.T, bed *fixture.Bed, user testbed.User) dynamic.Interface {
	t.Helper()
	config, err := bed.Config(user)
	must(t, err)
	client, err := dynamic.NewForConfig(config)
	must(t, err)
	return client
}

func project(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": projects.GroupVersion().String(), "kind": "Project",
		"metadata": map[string]any{"name": name}, "spec": map[string]any{"owner": "first@example.org"},
	}}
}

// load is consumers that create and change instances.
type load struct {
	projects dynamic.ResourceInterface
	end      context.CancelFunc
	running  sync.WaitGroup

	mu sync.Mutex
	// owners are the last ones that were acknowledged, by instance.
	owners  map[string]string
	refused []error
}

func startLoad(t *testing.T, consumer dynamic.Interface) *load {
	t.Helper()
	l := &load{projects: consumer.Resource(projects).Namespace("default"), owners: map[string]string{}}
	ctx, end := context.WithCancel(t.Context())
	l.end = end
	for writer := range writers {
		l.running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				l.write(fmt.Sprintf("load-%d-%d", writer, i))
			}
		})
	}
	return l
}

// write creates an instance and changes it. It isn't interrupted: a request that is given up may have been stored.
func (l *load) write(name string) {
	err := resent(func() error {
		_, err := l.projects.Create(context.Background(), project(name), metav1.CreateOptions{})
		return err
	})
	l.record(name, "first@example.org", err)
	if err != nil {
		return
	}
	err = resent(func() error {
		_, err := l.projects.Patch(context.Background(), name, types.MergePatchType, []byte(`{"spec":{"owner":"second@example.org"}}`), metav1.PatchOptions{})
		return err
	})
	l.record(name, "second@example.org", err)
}

// resent sends a write once more if kcp answers 502. A request may meet the connection that a replica is closing; krop hasn't read
// it then, but kcp can't repeat it, since it doesn't keep the body. The second one takes another connection.
func resent(write func() error) error {
	err := write()
	if status := apierrors.APIStatus(nil); errors.As(err, &status) && status.Status().Code == http.StatusBadGateway {
		return write()
	}
	return err
}

func (l *load) record(name, owner string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.refused = append(l.refused, fmt.Errorf("%s %s: %w", time.Now().Format(time.TimeOnly), name, err))
		return
	}
	l.owners[name] = owner
}

// await returns once more instances have been written.
func (l *load) await(t *testing.T) {
	t.Helper()
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.owners)
	}
	enough := count() + 2*writers
	if err := poll.Within(time.Minute).Until(t.Context(), func() error { return poll.Want(count() >= enough, "writers are stuck") }); err != nil {
		t.Fatalf("%v; refused: %v", err, l.refused)
	}
}

func (l *load) stop(t *testing.T) {
	t.Helper()
	l.end()
	l.running.Wait()
	for _, err := range l.refused {
		t.Errorf("a write was refused: %v", err)
	}
}

// check reads everything that was acknowledged.
func (l *load) check(t *testing.T) {
	t.Helper()
	stored, err := l.projects.List(t.Context(), metav1.ListOptions{})
	must(t, err)
	there := map[string]string{}
	for _, instance := range stored.Items {
		there[instance.GetName()], _, _ = unstructured.NestedString(instance.Object, "spec", "owner")
	}
	t.Logf("%d instances were written during the upgrade", len(l.owners))
	for name, owner := range l.owners {
		if there[name] != owner {
			t.Errorf("the owner of %s is %q, want %q", name, there[name], owner)
		}
	}
}
