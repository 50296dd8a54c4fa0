package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// workspaceEnds bounds how long kcp takes to delete a workspace: it looks again every 15 s.
const workspaceEnds = 2 * time.Minute

// childless is a blueprint whose one child, if it has any, is in the provider's workspace.
func childless(name, kind string, resources ...any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "krop.opendefense.cloud/v1alpha1", "kind": "ResourceGraphDefinition",
		"metadata": map[string]any{"name": name},
		"spec": map[string]any{
			"schema":    map[string]any{"group": "test.example.org", "apiVersion": "v1alpha1", "kind": kind, "spec": map[string]any{"size": "integer"}},
			"resources": resources,
		},
	}}
}

func TestPublishedObjectsThatSomebodyDeletesComeBack(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	_, err := provider.Resource(blueprints).Create(t.Context(), childless("keepsakes", "Keepsake"), metav1.CreateOptions{})
	must(t, err)
	const export = "keepsakes.test.example.org"
	endpointSlices, slice, err := bed.EndpointSlice(t.Context(), export)
	must(t, err)
	for resource, name := range map[schema.GroupVersionResource]string{exports: export, endpointSlices: slice} {
		objects := provider.Resource(resource)
		var before types.UID
		eventually(t, resource.Resource+" is published", func() error {
			found, err := objects.Get(t.Context(), name, metav1.GetOptions{})
			if err == nil {
				before = found.GetUID()
			}
			return err
		})
		must(t, objects.Delete(t.Context(), name, metav1.DeleteOptions{}))
		eventually(t, resource.Resource+" comes back", func() error {
			found, err := objects.Get(t.Context(), name, metav1.GetOptions{})
			if err == nil && found.GetUID() == before {
				return fmt.Errorf("it is not even gone")
			}
			return err
		})
	}
	must(t, provider.Resource(blueprints).Delete(t.Context(), "keepsakes", metav1.DeleteOptions{}))
	eventually(t, "the export goes with its blueprint", func() error {
		if _, err := provider.Resource(exports).Get(t.Context(), "keepsakes.test.example.org", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return fmt.Errorf("the export: %v", err)
		}
		return nil
	})
}

func TestBlueprintIsRefusedWhereKropMayNotComposeItsKinds(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	role := map[string]any{"id": "role", "target": "provider", "template": map[string]any{
		"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": map[string]any{"name": "any"},
	}}
	_, err := provider.Resource(blueprints).Create(t.Context(), childless("grabs", "Grab", role), metav1.CreateOptions{})
	if !apierrors.IsForbidden(err) {
		t.Fatalf("the answer is %v, want 403", err)
	}
	for _, word := range []string{"clusterroles.rbac.authorization.k8s.io", "delete", "kubectl create clusterrolebinding", "--user=krop`"} {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("the answer lacks %q: %v", word, err)
		}
	}
}

// deleteWorkspace asks for the deletion of the actor's workspace, and doesn't wait for it.
func (a actor) deleteWorkspace() {
	a.t.Helper()
	_, err := bed.Kubectl(testbed.Admin).Run(a.t.Context(), "delete", "workspaces.tenancy.kcp.io", string(a.user), "--wait=false")
	must(a.t, err)
}

func (a actor) hasNoWorkspace() error {
	if _, err := bed.Kubectl(testbed.Admin).Run(a.t.Context(), "get", "workspaces.tenancy.kcp.io", string(a.user)); err == nil {
		return fmt.Errorf("the workspace is still there")
	}
	return nil
}

// TestProviderWhoDeletesItsWorkspace: what its instances have on the host goes, and what they have with consumers is the consumers'.
func TestProviderWhoDeletesItsWorkspace(t *testing.T) {
	alone(t)
	theOffers(t) // the neighbour binds them
	host := theHost(t)
	provider, consumer := newRigProvider(t, "leaves", "leftbehind")
	consumer.create(bundle("another", nil))
	created := consumer.createRig("one", nil)
	far := host.child(configMaps, created, "far").GetName()
	held := consumer.createRig("held", nil)
	consumer.patch(rigs, held.GetName(), `{"metadata":{"finalizers":["krop.opendefense.cloud/composition","example.org/others"]}}`)

	must(t, bed.Krop.Stop()) // it is not needed at the moment of the deletion
	provider.deleteWorkspace()
	must(t, bed.Krop.Start(t.Context()))

	poll.Within(workspaceEnds).Succeeds(t, provider.hasNoWorkspace)
	must(t, host.missing(configMaps, far))
	if err := consumer.has(configMaps, "one", "hello", "data", "text"); err != nil {
		t.Errorf("what the consumer has is the consumer's to delete: %v", err)
	}
	consumer.kubectl("delete", "apibinding", "rigs", "bundles")
	eventually(t, "it goes with the binding", func() error { return consumer.missing(configMaps, "one") })
}

// TestProviderThatKropHasLost takes krop's rights and its finalizer away before it deletes its workspace.
func TestProviderThatKropHasLost(t *testing.T) {
	alone(t)
	host := theHost(t)
	provider, consumer := newRigProvider(t, "vanishes", "forgotten")
	far := host.child(configMaps, consumer.createRig("one", nil), "far").GetName()

	provider.kubectl("delete", "clusterrolebinding", "krop-publisher")
	provider.deleteWorkspace()
	poll.Within(workspaceEnds).Succeeds(t, func() error {
		for _, export := range []string{"rigs.host.example.org", "bundles.test.example.org"} {
			_, _ = provider.Resource(exports).Patch(t.Context(), export, mergePatch, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
		}
		return provider.hasNoWorkspace()
	})
	must(t, host.has(configMaps, far, "hello", "data", "text")) // it may be a mistake

	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context(), testbed.WithFlags("--provider-grace-period=1s")))
	defer func() {
		must(t, bed.Krop.Stop())
		must(t, bed.Krop.Start(t.Context()))
	}()
	poll.Within(workspaceEnds).Succeeds(t, func() error { return host.missing(configMaps, far) })
	consumer.kubectl("delete", "apibinding", "rigs", "bundles")
}
