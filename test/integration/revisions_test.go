package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	crates         = schema.GroupVersionResource{Group: "revisions.example.org", Version: "v1alpha1", Resource: "crates"}
	graphRevisions = schema.GroupVersionResource{Group: "krop.opendefense.cloud", Version: "v1alpha1", Resource: "graphrevisions"}
)

const crateBinding = `
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: crates}
spec:
  reference: {export: {path: "root:offers", name: crates.revisions.example.org}}
  permissionClaims:
  - {group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}
`

// crateResources are what the blueprint writes into consumers' workspaces, by their kind.
var crateResources = map[string]string{
	"ConfigMap":      "data: {text: '${schema.spec.text}'}",
	"Secret":         "stringData: {text: '${schema.spec.text}'}",
	"ServiceAccount": "automountServiceAccountToken: false",
}

// publishCrates applies the blueprint with these kinds of children, and returns what kubectl warns of.
func (a actor) publishCrates(kinds ...string) string {
	a.t.Helper()
	text := `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: crates}
spec:
  schema: {group: revisions.example.org, apiVersion: v1alpha1, kind: Crate, spec: {text: string}}
  resources:
`
	for _, kind := range kinds {
		text += fmt.Sprintf(`
  - id: %s
    template: {apiVersion: v1, kind: %s, metadata: {name: "${schema.metadata.name}"}, %s}
`, strings.ToLower(kind), kind, crateResources[kind])
	}
	output, err := bed.Kubectl(a.user).Apply(a.t.Context(), text)
	must(a.t, err)
	a.awaitPublished("crates")
	return output.Stderr
}

// acceptCrates binds the offering and accepts the claims on these resources.
func (a actor) acceptCrates(resources ...string) {
	a.t.Helper()
	binding := crateBinding
	for _, resource := range resources {
		binding += fmt.Sprintf("  - {group: \"\", resource: %s, verbs: [\"*\"], state: Accepted, selector: {matchAll: true}}\n", resource)
	}
	a.appliesBinding(binding)
}

func (a actor) revisionOf(name string, want int64) error {
	crate, err := a.in(crates).Get(a.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if got, _, _ := unstructured.NestedInt64(crate.Object, "status", "composition", "graphRevision"); got != want {
		return fmt.Errorf("%s has revision %d, want %d", name, got, want)
	}
	return nil
}

// TestInstancesFollowTheirBlueprintAsFarAsConsumersLetThem adds a kind of children, takes it back, and drops the last one.
func TestInstancesFollowTheirBlueprintAsFarAsConsumersLetThem(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	provider.publishCrates("ConfigMap")
	tenants := map[testbed.User]actor{}
	for _, name := range []testbed.User{"slow", "quick"} {
		tenants[name] = newUser(t, "crates-"+string(name))
		tenants[name].acceptCrates("configmaps")
		tenants[name].makes(crates, crate("orders"))
		must(t, tenants[name].revisionOf("orders", 1))
	}
	slow, quick := tenants["slow"], tenants["quick"]

	// A new kind of children needs a claim that nobody has accepted yet.
	if warned := provider.publishCrates("ConfigMap", "Secret"); !strings.Contains(warned, "2 of 2 consumers must accept") || !strings.Contains(warned, "secrets") {
		t.Errorf("the provider is warned: %q", warned)
	}
	quick.acceptCrates("configmaps", "secrets")
	eventually(t, "instances of consumers who accept the claim follow", func() error {
		if err := quick.revisionOf("orders", 2); err != nil {
			return err
		}
		return quick.has(secrets, "orders", encoded("orders"), "data", "text")
	})
	must(t, slow.revisionOf("orders", 1))
	eventually(t, "the rollout skips those who have yet to accept it, and counts them", func() error {
		counted := provider.kubectl("get", "rgd/crates", "-o", "jsonpath={.status.rollout.state} {.status.rollout.instances}")
		if want := `Complete [{"ready":1,"revision":2},{"revision":1,"waitingForClaim":1}]`; counted != want {
			return fmt.Errorf("%s, want %s", counted, want)
		}
		return nil
	})
	slow.patch(crates, "orders", `{"metadata":{"labels":{"team":"a"}}}`)
	slow.patch(crates, "orders", `{"spec":{"text":"changed"}}`)
	must(t, slow.has(configMaps, "orders", "changed", "data", "text"))
	must(t, slow.revisionOf("orders", 1))
	eventually(t, "a condition names the claim", func() error {
		return slow.progresses("orders", "ClaimNotAccepted", "secrets")
	})
	if _, err := slow.in(crates).Create(t.Context(), crate("second"), metav1.CreateOptions{}); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "secrets") {
		t.Errorf("a new instance that can't be composed is answered with %v, want 403 that names the claim", err)
	}
	slow.delete(crates, "orders")
	eventually(t, "an instance can be deleted, and waits for nothing that never was", func() error { return slow.missing(crates, "orders") })
	must(t, slow.missing(configMaps, "orders"))

	// Dropping the last resource of a kind must not take away the claim before the children are gone.
	provider.publishCrates()
	for _, resource := range []schema.GroupVersionResource{configMaps, secrets} {
		eventually(t, resource.Resource+" of a kind that the blueprint has dropped are deleted", func() error { return quick.missing(resource, "orders") })
	}
	quick.patch(crates, "orders", `{"spec":{"text":"still here"}}`)
	eventually(t, "claims that nothing needs any more are withdrawn", func() error {
		export, err := provider.Resource(exports).Get(t.Context(), "crates.revisions.example.org", metav1.GetOptions{})
		if err != nil {
			return err
		}
		claims, _, _ := unstructured.NestedSlice(export.Object, "spec", "permissionClaims")
		if text := fmt.Sprint(claims); strings.Contains(text, "secrets") || strings.Contains(text, "configmaps") {
			return fmt.Errorf("claims are %s", text)
		}
		return nil
	})
	quick.delete(crates, "orders")
	eventually(t, "the instance is gone", func() error { return quick.missing(crates, "orders") })

	revisions, err := provider.Resource(graphRevisions).List(t.Context(), metav1.ListOptions{LabelSelector: "krop.opendefense.cloud/blueprint=crates"})
	must(t, err)
	if len(revisions.Items) != 3 {
		t.Errorf("the provider sees %d revisions, want 3", len(revisions.Items))
	}
	if err := provider.Resource(graphRevisions).Delete(t.Context(), "crates-r1", metav1.DeleteOptions{}); !apierrors.IsMethodNotSupported(err) {
		t.Errorf("deleting a revision is answered with %v, want 405", err)
	}
}

func crate(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "revisions.example.org/v1alpha1", "kind": "Crate",
		"metadata": map[string]any{"name": name, "namespace": namespace}, "spec": map[string]any{"text": name},
	}}
}

func (a actor) progresses(name, reason, about string) error {
	crate, err := a.in(crates).Get(a.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	conditions, _, _ := unstructured.NestedSlice(crate.Object, "status", "conditions")
	for _, each := range conditions {
		condition, _ := each.(map[string]any)
		if condition["type"] == "Progressing" && condition["reason"] == reason && strings.Contains(fmt.Sprint(condition["message"]), about) {
			return nil
		}
	}
	return fmt.Errorf("conditions are %v", conditions)
}

const (
	// idleWithin is how long krop may have something to do after any trouble.
	idleWithin = time.Minute
	// idleWindow is how long it must not have used more than idleShare of a core.
	idleWindow = 3 * time.Second
	idleShare  = 0.1
)

// idle waits until krop is idle.
func idle() error {
	return poll.Within(idleWithin).Until(context.Background(), func() error {
		before, err := bed.Krop.Usage()
		if err != nil {
			return err
		}
		time.Sleep(idleWindow)
		after, err := bed.Krop.Usage()
		if err != nil {
			return err
		}
		if share := (after.CPU - before.CPU).Seconds() / idleWindow.Seconds(); share > idleShare {
			return fmt.Errorf("krop uses %.0f %% of a core", 100*share)
		}
		return nil
	})
}
