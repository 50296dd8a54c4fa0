package namespacesetup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
)

const shopPath = "root:org:shop"

// boundShop is the binding of the only consumer, and an empty storage.
type boundShop struct{ consumerpaths.Values }

func (boundShop) PathOf(logicalcluster.Name) (logicalcluster.Path, bool) {
	return logicalcluster.NewPath(shopPath), true
}

func (boundShop) Versions(context.Context, string) (map[string]int64, error) { return nil, nil }

// oneNamespace is a host with at most one namespace.
type oneNamespace struct {
	plane.Plane
	namespace *unstructured.Unstructured
	calls     int
	// refusal is the answer to an Apply.
	refusal error
}

func (h *oneNamespace) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return h, nil
}

func (h *oneNamespace) OnHost(v1alpha1.HostKey) plane.Planes { return h }

func (h *oneNamespace) Get(_ context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	h.calls++
	if h.namespace == nil {
		return nil, apierrors.NewNotFound(pass.Namespaces, object.Name)
	}
	return h.namespace, nil
}

func (h *oneNamespace) Create(_ context.Context, _ schema.GroupVersionResource, object *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	h.calls++
	h.namespace = object
	return object, nil
}

func (h *oneNamespace) Apply(_ context.Context, _ schema.GroupVersionResource, desired, _ *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	h.calls++
	if h.refusal == nil {
		h.namespace.SetAnnotations(desired.GetAnnotations())
	}
	return h.namespace, h.refusal
}

func (h *oneNamespace) want(t *testing.T, when, path string, calls int) {
	t.Helper()
	if got := h.namespace.GetAnnotations()[v1alpha1.AnnotationConsumerPath]; got != path || h.calls != calls {
		t.Errorf("%s: got the path %q with %d calls, want %q with %d", when, got, h.calls, path, calls)
	}
	h.calls = 0
}

func setupOn(t *testing.T, host *oneNamespace) *Setup {
	paths, err := consumerpaths.Load(t.Context(), boundShop{}, boundShop{})
	if err != nil {
		t.Fatal(err)
	}
	return New(host, noSiblings{}, NewRecent(), paths)
}

func TestANewNamespaceHasThePathWithoutAnotherCall(t *testing.T) {
	host, of := &oneNamespace{}, isolatedInstance(false)
	setup := setupOn(t, host)
	if err := setup.Create(t.Context(), of, host, of.Isolation().Namespace("")); err != nil {
		t.Fatal(err)
	}
	setup.Annotate(t.Context(), of, &engine.Plan{})
	host.want(t, "a new namespace", shopPath, 1)
	if released := engine.Unmarked(host.namespace, ""); released.GetAnnotations()[v1alpha1.AnnotationConsumerPath] != shopPath {
		t.Errorf("a released namespace has %v", released.GetAnnotations())
	}
}

func TestAnEarlierNamespaceGetsThePathOnceKropMayWriteIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := &oneNamespace{namespace: namespaceNamed("earlier"), refusal: errUnreadableHost}
		setup := setupOn(t, host)
		annotate := func() { setup.Annotate(t.Context(), isolatedInstance(false), &engine.Plan{}) }
		annotate()
		host.want(t, "in an outage", "", 2)

		host.refusal = apierrors.NewForbidden(pass.Namespaces, "earlier", errors.New("no right"))
		annotate()
		annotate()
		host.want(t, "without the right", "", 2)

		host.refusal = nil
		time.Sleep(pathMemory)
		annotate()
		annotate()
		host.want(t, "with the right", shopPath, 2)

		time.Sleep(pathMemory)
		annotate()
		host.want(t, "later", shopPath, 1)
	})
}

func TestANamespaceThatIsAChildGetsThePathOnceItExists(t *testing.T) {
	host, of := &oneNamespace{}, isolatedInstance(false)
	setup, name := setupOn(t, host), of.Isolation().Namespace("")
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: pass.Namespaces, Name: name}
	plan := &engine.Plan{Nodes: []engine.NodePlan{{Children: []engine.Child{{Key: key}}}}}
	setup.Annotate(t.Context(), of, plan)

	host.namespace = namespaceNamed(name)
	host.namespace.SetUID("child")
	plan.Nodes[0].Children[0].Observed = host.namespace
	setup.Annotate(t.Context(), of, plan)
	host.want(t, "a child", shopPath, 3)
}
