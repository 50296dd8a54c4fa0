package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// reasonOf is the reason of an instance's condition; empty if it has none.
func (a actor) reasonOf(name, condition string) string {
	a.t.Helper()
	return a.kubectl("get", "bundle", name, "-o", fmt.Sprintf(`jsonpath={.status.conditions[?(@.type==%q)].reason}`, condition))
}

// pauses annotates a bundle, and waits until its status says that it is paused.
func (a actor) pauses(name, annotation string) {
	a.t.Helper()
	a.kubectl("annotate", "bundle", name, annotation)
	a.awaitsReason(name, "Progressing", "Paused")
}

func (a actor) awaitsReason(name, condition, reason string) {
	a.t.Helper()
	eventually(a.t, name+" is "+reason, func() error {
		if now := a.reasonOf(name, condition); now != reason {
			return fmt.Errorf("the reason of %s is %q", condition, now)
		}
		return nil
	})
}

// TestAPausedInstanceIsLeftAsItIsAndCatchesUp restarts krop meanwhile. The instance of the same name in another workspace is
// reconciled all the time.
func TestAPausedInstanceIsLeftAsItIsAndCatchesUp(t *testing.T) {
	alone(t)
	provider, consumer, other := theOffers(t), newConsumer(t, "pauses"), newConsumer(t, "goeson")
	made := consumer.create(bundle("calm", map[string]any{"parts": []any{"a"}}))
	other.create(bundle("calm", map[string]any{"parts": []any{"a"}}))
	consumer.pauses("calm", "krop.opendefense.cloud/paused=true")
	if got := consumer.reasonOf("calm", "Synced"); got != "Paused" {
		t.Errorf("Synced has the reason %q", got)
	}

	answer := consumer.applied(`{apiVersion: test.example.org/v1alpha1, kind: Bundle, metadata: {name: calm, namespace: default}, spec: {text: later, parts: [b]}}`)
	if !strings.Contains(answer, "Warning: paused until the annotation krop.opendefense.cloud/paused is removed") {
		t.Errorf("a write is answered with %q", answer)
	}
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))
	for _, actor := range []actor{consumer, other} {
		actor.delete(configMaps, "calm-a")
	}
	eventually(t, "the other workspace's child is back", func() error { return other.has(configMaps, "calm-a", "a", "data", "part") })
	must(t, consumer.missing(configMaps, "calm-a"))
	must(t, consumer.missing(configMaps, "calm-b"))
	must(t, consumer.has(configMaps, "calm", "hello", "data", "text"))
	for command, want := range map[string]string{"why": "kubectl annotate bundle/calm -n default krop.opendefense.cloud/paused-", "tree": "Paused"} {
		if output := consumer.kubectl("krop", command, "bundle/calm"); !strings.Contains(output, want) {
			t.Errorf("krop %s doesn't say %q:\n%s", command, want, output)
		}
	}

	consumer.delete(bundles, "calm")
	if got := provider.child(configMaps, made, "far"); got.GetDeletionTimestamp() != nil {
		t.Error("a child of a paused instance is being deleted")
	}
	consumer.awaitsReason("calm", "Progressing", "Paused")
	consumer.kubectl("annotate", "bundle", "calm", "krop.opendefense.cloud/paused-")
	eventually(t, "the deletion continues", func() error {
		if err := consumer.missing(bundles, "calm"); err != nil {
			return err
		}
		return nothingOf(made, consumer, provider)
	})
}

// TestAPauseEndsWithWhatTheInstanceIsIn has nobody left who could end it.
func TestAPauseEndsWithWhatTheInstanceIsIn(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "pauseends")
	inTeam := newInstanceIn(t, consumer, "team", "paused")
	consumer.kubectl("annotate", "bundle", "paused", "-n", "team", "crossplane.io/paused=true")
	must(t, consumer.Resource(namespaces).Delete(t.Context(), "team", metav1.DeleteOptions{}))
	consumer.awaitsEndOf("team")
	must(t, nothingOf(inTeam, provider))

	left := consumer.create(bundle("left", nil))
	consumer.pauses("left", "krop.opendefense.cloud/paused=true")
	consumer.delete(bundles, "left")
	consumer.kubectl("delete", "apibinding", "bundles", "--timeout=60s")
	eventually(t, "the provider's children are gone", func() error { return nothingOf(left, provider) })
}

// TestAPausedBlueprintIsNotRolledOut neither to the export nor to instances.
func TestAPausedBlueprintIsNotRolledOut(t *testing.T) {
	t.Parallel()
	theOffers(t)
	provider := newProvider(t, "brakes")
	consumer := newConsumerOf(t, "brakesuser", provider.user)
	consumer.create(bundle("steady", nil))
	provider.kubectl("annotate", "rgd", "bundles", "krop.opendefense.cloud/paused=true")
	consumer.awaitsReason("steady", "Progressing", "Paused")

	edited := strings.ReplaceAll(readTestdata(t, "bundles.yaml"), "part: ${part}", `part: "${part}!"`)
	edited = strings.ReplaceAll(edited, "text: ${schema.spec.text}", `text: "${schema.spec.text}!"`)
	if answer := provider.applied(edited); !strings.Contains(answer, "Warning: paused until the annotation") {
		t.Errorf("the edit is answered with %q", answer)
	}
	if _, err := bed.Kubectl(provider.user).Apply(t.Context(), strings.ReplaceAll(edited, "${near.data.text}", "${nowhere}")); err == nil {
		t.Error("an edit that doesn't compile is accepted")
	}
	consumer.delete(configMaps, "steady")
	consumer.patch(bundles, "steady", `{"spec":{"text":"new"}}`)
	must(t, consumer.missing(configMaps, "steady"))
	if revisions := provider.kubectl("get", "graphrevisions", "-o", "name"); strings.Count(revisions, "bundles-r") != 1 {
		t.Errorf("revisions are %q", revisions)
	}

	provider.kubectl("annotate", "rgd", "bundles", "krop.opendefense.cloud/paused-")
	consumer.awaitsField(configMaps, "steady", "new!", "data", "text")
	provider.kubectl("wait", "--for=condition=Ready", "rgd/bundles", "--timeout=30s")
}

// awaitsEndOf waits until a namespace is gone.
func (a actor) awaitsEndOf(space string) {
	a.t.Helper()
	eventually(a.t, "the namespace is gone", func() error {
		found, err := a.Resource(namespaces).Get(a.t.Context(), space, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("it is there: %v, %v", err, found.Object["status"])
	})
}

// applied is what kubectl apply prints, with its warnings.
func (a actor) applied(manifest string) string {
	a.t.Helper()
	output, err := bed.Kubectl(a.user).Apply(context.WithoutCancel(a.t.Context()), manifest)
	must(a.t, err)
	return output.Stdout + output.Stderr
}
