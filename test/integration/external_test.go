package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// reader is an instance as a user writes it.
func reader(name string, spec map[string]any) string {
	raw, err := yaml.Marshal(instance("Reader", name, spec).Object)
	if err != nil {
		panic(err)
	}
	return string(raw)
}

// applies has kubectl apply a manifest.
func (a actor) applies(manifest string) {
	a.t.Helper()
	_, err := bed.Kubectl(a.user).Apply(a.t.Context(), manifest)
	must(a.t, err)
}

// TestWhatIsMissingIsNamedAndHoldsBackItsDependentsOnly is about requests: each step is seen in what kubectl has applied.
func TestWhatIsMissingIsNamedAndHoldsBackItsDependentsOnly(t *testing.T) {
	t.Parallel()
	provider, consumer, _ := theReaders(t)
	consumer.applies(reader("waits", map[string]any{"settings": "waits", "prices": "waits"}))
	must(t, consumer.has(configMaps, "waits-plain", "waits", "data", "for"))
	must(t, consumer.has(configMaps, "waits-listed", "", "data", "keys"))
	must(t, consumer.missing(configMaps, "waits-valued"))
	shown := consumer.kubectl("get", "reader", "waits", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].message}`)
	const missing = "ConfigMap default/waits does not exist yet"
	if strings.Count(shown, missing) != 2 || strings.Count(shown, "the provider's "+missing) != 1 {
		t.Errorf("Ready says %q, want the consumer's and the provider's to be named", shown)
	}
	described := consumer.kubectl("describe", "reader", "waits")
	if blocked := strings.Index(described, "Blocked By: "); blocked < 0 || blocked > strings.Index(described, "Composition:") {
		t.Errorf("kubectl describe doesn't begin the status with what is missing:\n%s", described)
	}
	waiting := row(consumer.get(readers, "waits"), "valued")
	if waiting["state"] != "Pending" || waiting["waitingFor"] != "settings (consumer ConfigMap default/waits does not exist)" {
		t.Errorf("the row of what waits is %v", waiting)
	}

	consumer.writes(configMaps, "ConfigMap", "waits", nil, map[string]any{"value": "v1"})
	provider.writes(configMaps, "ConfigMap", "waits", nil, map[string]any{"price": "10"})
	consumer.applies(reader("waits", map[string]any{"settings": "waits", "prices": "waits", "tier": "gold"}))
	must(t, consumer.has(configMaps, "waits-valued", "v1", "data", "value"))
	must(t, consumer.has(configMaps, "waits-priced", "10", "data", "price"))
}

// TestASelectionOfTheProvidersIsAList has it grow and shrink, and one of its objects keep the others waiting.
func TestASelectionOfTheProvidersIsAList(t *testing.T) {
	t.Parallel()
	provider, consumer, _ := theReaders(t)
	onShelf := map[string]string{"shelf": "top"}
	provider.writes(configMaps, "ConfigMap", "chair", onShelf, map[string]any{"state": "sold"})
	provider.writes(configMaps, "ConfigMap", "table", onShelf, map[string]any{"state": "new"})
	spec := map[string]any{"settings": "none", "shelf": "top"}
	consumer.applies(reader("shop", spec))
	if got := row(consumer.get(readers, "shop"), "sold")["waitingFor"]; got != "goods[1] (each.data.state == 'sold')" {
		t.Errorf("children wait for %v, want the object that isn't ready", got)
	}
	provider.patch(configMaps, "table", `{"data":{"state":"sold"}}`)
	spec["tier"] = "gold"
	consumer.applies(reader("shop", spec))
	must(t, consumer.has(configMaps, "shop-chair", "sold", "data", "state"))
	must(t, consumer.has(configMaps, "shop-table", "sold", "data", "state"))

	provider.delete(configMaps, "chair")
	spec["tier"] = "tin"
	consumer.applies(reader("shop", spec))
	eventually(t, "the child of what is gone goes", func() error { return consumer.missing(configMaps, "shop-chair") })
	must(t, consumer.has(configMaps, "shop-table", "sold", "data", "state"))
}

// TestWhatIsOnlyReadIsClaimedForReading has one consumer accept the claim as it is, like all others in these tests, and
// one reject it.
func TestWhatIsOnlyReadIsClaimedForReading(t *testing.T) {
	t.Parallel()
	provider, _, _ := theReaders(t)
	blueprint, err := provider.Resource(blueprints).Get(t.Context(), "readers", metav1.GetOptions{})
	must(t, err)
	claims, _, _ := unstructured.NestedSlice(blueprint.Object, "status", "permissionClaims")
	claimed := slices.IndexFunc(claims, func(claim any) bool { return claim.(map[string]any)["resource"] == "secrets" })
	if claimed < 0 {
		t.Fatalf("secrets aren't claimed: %v", claims)
	}
	if verbs, _, _ := unstructured.NestedStringSlice(claims[claimed].(map[string]any), "verbs"); !slices.Equal(verbs, []string{"get", "list", "watch"}) {
		t.Errorf("secrets, which are only read, are claimed with %v", verbs)
	}

	rejects := newUser(t, "rejectsreads")
	binding, err := bed.Binding(t.Context(), offers, "readers", "secrets")
	must(t, err)
	rejects.applies(binding)
	rejects.awaitBound("readers")
	eventually(t, "what can't be read is refused", func() error {
		_, err := rejects.in(readers).Create(t.Context(), instance("Reader", "refused", map[string]any{"settings": "x"}), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		want := `resource "keys" (consumer Secret): krop may not list secrets in this workspace: accept the permission claim on secrets in the APIBinding: {group: "", resource: secrets, verbs: [get, list, watch], state: Accepted`
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), want) {
			return fmt.Errorf("the answer is %w, want 403 and %s", err, want)
		}
		return nil
	})
}
