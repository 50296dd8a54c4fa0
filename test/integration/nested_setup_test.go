package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/test/testbed"
)

// layer is a blueprint of which instances are children of the next one's instances, each of a provider of its own.
type layer struct {
	provider testbed.User
	resource schema.GroupVersionResource
	kind     string
}

func nestedResource(name string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: "nested.example.org", Version: "v1alpha1", Resource: name}
}

var (
	leaves   = layer{"leafers", nestedResource("leaves"), "Leaf"}
	branches = layer{"branchers", nestedResource("branches"), "Branch"}
	trees    = layer{"treers", nestedResource("trees"), "Tree"}
)

func (l layer) export() string { return l.resource.GroupResource().String() }

// nestedReady publishes the three, each provider having bound the one below.
var nestedReady = sync.OnceValue(func() error {
	layers := []layer{leaves, branches, trees}
	preparing, ctx := errgroup.WithContext(context.Background())
	for _, l := range layers {
		preparing.Go(func() error { return bed.AddProvider(ctx, l.provider) })
	}
	if err := preparing.Wait(); err != nil {
		return err
	}
	ctx = context.Background()
	var below *layer
	for _, l := range layers {
		if err := publishLayer(ctx, l, below); err != nil {
			return err
		}
		below = &l
	}
	return nil
})

func publishLayer(ctx context.Context, l layer, below *layer) error {
	if below != nil {
		if err := bindLayer(ctx, l.provider, *below); err != nil {
			return err
		}
	}
	return bed.OfferFile(ctx, l.provider, testdata("nested/"+l.resource.Resource+".yaml"))
}

// bindLayer binds a layer's export for somebody, accepting all that it claims but the resources named.
func bindLayer(ctx context.Context, user testbed.User, l layer, rejected ...string) error {
	if err := bed.AllowBinding(ctx, l.provider, user); err != nil {
		return err
	}
	manifest, err := bed.Binding(ctx, l.provider, l.resource.Resource, rejected...)
	if err != nil {
		return err
	}
	if err := bed.ApplyBinding(ctx, user, manifest); err != nil {
		return err
	}
	_, err = bed.Kubectl(user).Run(ctx, "get", l.export()) // renews the discovery that kubectl has cached
	return err
}

// newGrower is a consumer who has bound all three layers.
func newGrower(t *testing.T, name string) actor {
	t.Helper()
	must(t, nestedReady())
	user := bed.NewConsumer(t, name)
	for _, l := range []layer{leaves, branches, trees} {
		must(t, bindLayer(t.Context(), user, l))
	}
	return as(t, user)
}

// nestedInstance is one of a layer.
func nestedInstance(l layer, name, text string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": l.resource.GroupVersion().String(),
		"kind":       l.kind,
		"metadata":   map[string]any{"name": name, "namespace": namespace},
		"spec":       map[string]any{"text": text},
	}}
}

// grows makes a tree that must be accepted.
func (a actor) grows(name, text string) *unstructured.Unstructured {
	a.t.Helper()
	tree, err := a.in(trees.resource).Create(a.t.Context(), nestedInstance(trees, name, text), metav1.CreateOptions{})
	must(a.t, err)
	return tree
}

// names of what a tree consists of.
func branchOf(tree string) string { return tree + "-branch" }
func leafOf(tree string) string   { return branchOf(tree) + "-leaf" }
func mapOf(tree string) string    { return leafOf(tree) + "-leaf" }

// writtenLeaf returns a leaf once it has its far child. If a request runs out of time for the last level, the loop writes it.
func (a actor) writtenLeaf(name string) (leaf *unstructured.Unstructured) {
	a.t.Helper()
	leafer := as(a.t, leaves.provider)
	eventually(a.t, "the leaf is written", func() (err error) {
		if leaf, err = a.in(leaves.resource).Get(a.t.Context(), name, metav1.GetOptions{}); err != nil {
			return err
		}
		far, err := leafer.children(configMaps, leaf, "far")
		if err == nil && len(far) == 0 {
			return fmt.Errorf("%s has no far child", name)
		}
		return err
	})
	return leaf
}

// writesToken does what a controller of the provider of leaves would do.
func writesToken(t *testing.T, consumer actor, tree, token string) {
	t.Helper()
	leafer := as(t, leaves.provider)
	far := leafer.child(configMaps, consumer.writtenLeaf(leafOf(tree)), "far")
	leafer.patch(configMaps, far.GetName(), fmt.Sprintf(`{"data":{"token":%q}}`, token))
}

// shownTo says whether an object has a label by which kcp shows it to an export.
func shownTo(object *unstructured.Unstructured) bool {
	for key := range object.GetLabels() {
		if strings.HasPrefix(key, "claimed.internal.apis.kcp.io/") {
			return true
		}
	}
	return false
}
