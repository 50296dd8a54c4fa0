package integration

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

// TestDescribeTellsWhatHappenedToChildren works without the optional claim on events first.
func TestDescribeTellsWhatHappenedToChildren(t *testing.T) {
	t.Parallel()
	_, consumer := theOffers(t), newConsumer(t, "describes")
	consumer.create(bundle("seen", nil))
	consumer.acceptEvents()

	edits := 0
	eventually(t, "a reverted change is told with its author", func() error {
		edits++ // the claim takes effect a moment after it is accepted
		consumer.kubectl("patch", "configmap", "seen", "--field-manager=the-intruder", "--type=merge", "-p", fmt.Sprintf(`{"data":{"text":"edit %d"}}`, edits))
		return consumer.describes("bundle", "seen", "ChangeReverted", `"the-intruder"`)
	})

	consumer.patch(configMaps, "seen-map", `{"metadata":{"finalizers":["example.org/hold"]}}`)
	consumer.kubectl("delete", "bundle", "seen", "--wait=false")
	eventually(t, "a blocked deletion is told", func() error {
		return consumer.describes("bundle", "seen", "DeletionBlocked", "example.org/hold")
	})
	consumer.patch(configMaps, "seen-map", `{"metadata":{"finalizers":null}}`)
	eventually(t, "the instance goes", func() error { return consumer.missing(bundles, "seen") })

	consumer.create(bundle("kept", nil))
	consumer.kubectl("delete", "bundle", "kept", "--cascade=orphan", "--timeout=60s")
	consumer.create(bundle("kept", nil))
	eventually(t, "an adoption is told", func() error { return consumer.describes("bundle", "kept", "Adopted", "existed before") })
}

func TestDescribeTellsWhyChildrenAreMissing(t *testing.T) {
	t.Parallel()
	_, consumer := theOffers(t), newConsumer(t, "lacks")
	consumer.create(bundle("lacking", nil))
	consumer.acceptEvents()

	quota := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ResourceQuota", "metadata": map[string]any{"name": "none"},
		"spec": map[string]any{"hard": map[string]any{"count/configmaps": "0"}},
	}}
	_, err := consumer.in(quotas).Create(t.Context(), quota, metav1.CreateOptions{})
	must(t, err)
	eventually(t, "a rejected child is told", func() error {
		// The quota, and the claim on events, take effect a moment later. Until then, krop creates it again.
		err := consumer.in(configMaps).Delete(t.Context(), "lacking-map", metav1.DeleteOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		return consumer.describes("bundle", "lacking", "ChildFailed", "lacking-map")
	})

	consumer.kubectl("patch", "apibindings.apis.kcp.io", "bundles", "--type=json", "-p", `[
		{"op": "test", "path": "/spec/permissionClaims/0/resource", "value": "configmaps"},
		{"op": "replace", "path": "/spec/permissionClaims/0/state", "value": "Rejected"}]`)
	eventually(t, "a missing claim is told", func() error {
		return consumer.describes("bundle", "lacking", "ClaimNotAccepted", "resource: configmaps")
	})
}

// acceptEvents accepts the optional claim on events.
func (a actor) acceptEvents() {
	a.t.Helper()
	a.kubectl("patch", "apibindings.apis.kcp.io", "bundles", "--type=json", "-p", `[{"op": "add", "path": "/spec/permissionClaims/-", "value":
		{"group": "", "resource": "events", "verbs": ["create", "patch"], "state": "Accepted", "selector": {"matchAll": true}}}]`)
}

func TestDescribeTellsWhatHappenedToABlueprint(t *testing.T) {
	t.Parallel()
	eventually(t, "it was published", func() error { return theOffers(t).describes("rgd", "bundles", "Published", "consumers can bind") })
}

// describes says what is wrong unless kubectl describe shows an event.
func (a actor) describes(kind, name, reason, message string) error {
	a.t.Helper()
	_, events, _ := strings.Cut(a.kubectl("describe", kind, name), "\nEvents:")
	for line := range strings.Lines(events) {
		if strings.Contains(line, reason) && strings.Contains(line, message) {
			return nil
		}
	}
	return fmt.Errorf("no event %s with %s in: %s", reason, message, events)
}

func TestMetricsTellWhatWasDone(t *testing.T) {
	alone(t) // other tests would raise the counters too
	_, consumer := theOffers(t), newConsumer(t, "measures")
	before := scrape(t)
	consumer.create(bundle("counted", nil))
	_, err := consumer.in(bundles).Create(t.Context(), bundle("refused", map[string]any{"labels": map[string]any{"no key!": "x"}}), metav1.CreateOptions{})
	if !apierrors.IsInvalid(err) {
		t.Fatalf("%v, want a rejected child", err)
	}
	consumer.patch(configMaps, "counted", `{"data":{"text":"changed"}}`)
	eventually(t, "the change is reverted", func() error { return consumer.has(configMaps, "counted", "hello", "data", "text") })

	eventually(t, "all of it is counted", func() error {
		now := scrape(t)
		for _, grows := range []string{
			`krop_compose_requests_total{code="201",phase="apply",verb="create"}`,
			`krop_compose_requests_total{code="422",phase="preflight",verb="create"}`,
			`krop_compose_phase_duration_seconds_count{phase="store",verb="create"}`,
			`krop_compose_phase_duration_seconds_count{phase="apply",verb="reconcile"}`,
			`krop_compose_children_total{action="created",target="provider"}`,
			`krop_compose_children_total{action="reverted",target="consumer"}`,
			`krop_plane_calls_total{code="ok",target="consumer"}`,
			`krop_plane_calls_total{code="422",target="provider"}`,
		} {
			if now[grows] <= before[grows] {
				return fmt.Errorf("%s is %v, and was %v", grows, now[grows], before[grows])
			}
		}
		for _, positive := range []string{`krop_gc_instances{state="IN_PROGRESS"}`, `krop_gc_blueprints{condition="Ready",status="True"}`} {
			if now[positive] <= 0 {
				return fmt.Errorf("%s is %v", positive, now[positive])
			}
		}
		for _, exists := range []string{`krop_apiserver_waiting_requests{slots="reads"}`, `krop_apiserver_waiting_requests{slots="writes"}`, "krop_gc_queue_oldest_seconds"} {
			if _, is := now[exists]; !is {
				return fmt.Errorf("there is no %s", exists)
			}
		}
		return nil
	})
}

var sample = regexp.MustCompile(`(?m)^(krop_\S+) (\S+)$`)

// scrape reads krop's own metrics as a shard, which may.
func scrape(t *testing.T) map[string]float64 {
	t.Helper()
	code, body := ask(t, clientOf(t, pki.Client, pki.Identity{Name: "kcp-shard"}), "https://"+bed.Krop.Address()+"/metrics")
	if code != http.StatusOK {
		t.Fatalf("/metrics: %d", code)
	}
	samples := map[string]float64{}
	for _, match := range sample.FindAllStringSubmatch(body, -1) {
		value, err := strconv.ParseFloat(match[2], 64)
		must(t, err)
		samples[match[1]] = value
	}
	return samples
}
