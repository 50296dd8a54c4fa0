package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/test/poll"
)

// isProtected checks that an object can't be deleted, not even as a dry run, and that the answer has all reasons.
func (a actor) isProtected(resource schema.GroupVersionResource, name string, reasons ...string) {
	a.t.Helper()
	for _, options := range []metav1.DeleteOptions{{DryRun: []string{metav1.DryRunAll}}, {}} {
		err := a.in(resource).Delete(a.t.Context(), name, options)
		if !apierrors.IsConflict(err) {
			a.t.Fatalf("deleting %s is answered with %v, want 409", name, err)
		}
		for _, reason := range reasons {
			if !strings.Contains(err.Error(), reason) {
				a.t.Errorf("deleting %s is answered with %v, want %q", name, err, reason)
			}
		}
	}
	if a.get(resource, name).GetDeletionTimestamp() != nil {
		a.t.Errorf("%s is being deleted", name)
	}
}

// TestAProtectedInstanceCanNotBeDeleted by name or with others. That of the same name in another workspace can.
func TestAProtectedInstanceCanNotBeDeleted(t *testing.T) {
	t.Parallel()
	theOffers(t)
	consumer, other := newConsumer(t, "protects"), newConsumer(t, "unprotected")
	for _, actor := range []actor{consumer, other} {
		actor.create(bundle("precious", nil))
	}
	consumer.kubectl("annotate", "bundle", "precious", "krop.opendefense.cloud/deletion-protection=true")
	consumer.isProtected(bundles, "precious", "the annotation krop.opendefense.cloud/deletion-protection protects it")
	if err := consumer.in(bundles).DeleteCollection(t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}); !apierrors.IsConflict(err) {
		t.Errorf("deleting all is answered with %v, want 409", err)
	}
	must(t, consumer.has(configMaps, "precious", "hello", "data", "text"))
	other.delete(bundles, "precious")
	mistyped, err := bed.Kubectl(consumer.user).Run(t.Context(), "annotate", "bundle", "precious", "krop.opendefense.cloud/deletion-protection=yes", "--overwrite")
	if err != nil || !strings.Contains(mistyped.Stderr, "has no effect") {
		t.Errorf("a value that doesn't protect is answered with %q, %v, want a warning", mistyped.Stderr, err)
	}
	consumer.kubectl("annotate", "bundle", "precious", "krop.opendefense.cloud/deletion-protection-")
	consumer.delete(bundles, "precious")
}

func TestAProtectedInstanceGoesWithItsNamespaceAndOutlivesItsBinding(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "protectedends")
	inTeam := newInstanceIn(t, consumer, "team", "precious")
	left := consumer.create(bundle("precious", nil))
	for _, space := range []string{"team", namespace} {
		consumer.kubectl("annotate", "bundle", "precious", "-n", space, "krop.opendefense.cloud/deletion-protection=true")
	}
	must(t, consumer.Resource(namespaces).Delete(t.Context(), "team", metav1.DeleteOptions{}))
	consumer.awaitsEndOf("team")
	must(t, nothingOf(inTeam, provider))
	consumer.kubectl("delete", "apibinding", "bundles", "--timeout=60s")
	provider.deletesOrphan(".spec.instance.uid", string(left.GetUID()))
	must(t, nothingOf(left, provider))
	must(t, consumer.has(configMaps, "precious", "hello", "data", "text"))
}

// gazesReady publishes gazes, which read leaves.
var gazesReady = sync.OnceValue(func() error {
	if err := nestedReady(); err != nil {
		return err
	}
	return publishLayer(context.Background(), gazes, nil)
})

// newGazer is a consumer who has bound gazes and all that they may read.
func newGazer(t *testing.T, name string) actor {
	t.Helper()
	must(t, gazesReady())
	consumer := newGrower(t, name)
	must(t, bindLayer(t.Context(), consumer.user, gazes))
	return consumer
}

// nests makes an instance of a layer that must be accepted.
func (a actor) nests(of layer, space, name, text string) *unstructured.Unstructured {
	a.t.Helper()
	instance := nestedInstance(of, name, text)
	instance.SetNamespace(space)
	created, err := a.Resource(of.resource).Namespace(space).Create(a.t.Context(), instance, metav1.CreateOptions{})
	must(a.t, err)
	return created
}

// TestAnInstanceThatAnotherUsesCanNotBeDeleted has krop restarted, so that nothing of it is only in memory.
func TestAnInstanceThatAnotherUsesCanNotBeDeleted(t *testing.T) {
	alone(t)
	consumer, other := newGazer(t, "uses"), newGazer(t, "usesnot")
	for _, actor := range []actor{consumer, other} {
		actor.grows("oak", "text")
		actor.nests(leaves, namespace, "leaf", "text")
	}
	consumer.nests(gazes, namespace, "gaze", "leaf")
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))

	consumer.isProtected(leaves.resource, "leaf", "Gaze default/gaze uses it")
	consumer.isProtected(branches.resource, branchOf("oak"), "it is part of Tree default/oak")
	other.delete(leaves.resource, "leaf")
	eventually(t, "what nobody uses goes", func() error { return other.missing(leaves.resource, "leaf") })

	// Both at once are fine: the used one goes last.
	consumer.delete(gazes.resource, "gaze")
	consumer.delete(leaves.resource, "leaf")
	consumer.delete(trees.resource, "oak")
	eventually(t, "all are gone", func() error {
		for _, of := range []layer{leaves, gazes, trees, branches} {
			if list, err := consumer.in(of.resource).List(t.Context(), metav1.ListOptions{}); err != nil || len(list.Items) > 0 {
				return fmt.Errorf("%s: %v, %v", of.kind, list, err)
			}
		}
		return nil
	})
}

// TestWhatIsUsedGoesAfterItsUsers holds the user by a finalizer while their namespace is being deleted.
func TestWhatIsUsedGoesAfterItsUsers(t *testing.T) {
	t.Parallel()
	consumer := newGazer(t, "order")
	made := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": "team"}}}
	_, err := consumer.Resource(namespaces).Create(t.Context(), made, metav1.CreateOptions{})
	must(t, err)
	leaf := consumer.nests(leaves, "team", "leaf", "text")
	consumer.nests(gazes, "team", "gaze", "leaf")
	consumer.kubectl("patch", "gaze", "gaze", "-n", "team", "--type=merge", "-p", `{"metadata":{"finalizers":["krop.opendefense.cloud/composition","example.org/hold"]}}`)
	must(t, consumer.Resource(namespaces).Delete(t.Context(), "team", metav1.DeleteOptions{}))
	eventually(t, "the leaf waits for its user", func() error {
		if blocked := consumer.kubectl("get", "leaf", "leaf", "-n", "team", "-o", "jsonpath={.status.blockedBy}"); blocked != "Gaze team/gaze uses it" {
			return fmt.Errorf("it is blocked by %q", blocked)
		}
		return nil
	})
	as(t, leaves.provider).child(configMaps, leaf, "far")
	consumer.kubectl("patch", "gaze", "gaze", "-n", "team", "--type=merge", "-p", `{"metadata":{"finalizers":null}}`)
	consumer.awaitsEndOf("team")
}

// TestANewRevisionLeavesAProtectedChild that it no longer has, until the protection ends.
func TestANewRevisionLeavesAProtectedChild(t *testing.T) {
	t.Parallel()
	consumer, provider := newGrower(t, "twigs"), as(t, branches.provider)
	const blueprint = `{apiVersion: krop.opendefense.cloud/v1alpha1, kind: ResourceGraphDefinition,
  metadata: {name: twigs, annotations: {krop.opendefense.cloud/allow-data-loss-once: leaf}},
  spec: {schema: {group: nested.example.org, apiVersion: v1alpha1, kind: Twig, spec: {text: string}}, resources: [%s]}}`
	provider.applies(fmt.Sprintf(blueprint, `{id: leaf, template: {apiVersion: nested.example.org/v1alpha1, kind: Leaf, metadata: {name: "${schema.metadata.name}-leaf"}, spec: {text: "${schema.spec.text}"}}}`))
	provider.kubectl("wait", "--for=condition=Published", "rgd/twigs", "--timeout=60s")
	twigs := layer{branches.provider, nestedResource("twigs"), "Twig"}
	must(t, bindLayer(t.Context(), consumer.user, twigs))
	consumer.nests(twigs, namespace, "twig", "text")
	consumer.kubectl("annotate", "leaf", "twig-leaf", "krop.opendefense.cloud/deletion-protection=true")

	provider.applies(fmt.Sprintf(blueprint, ""))
	eventually(t, "the twig says what keeps its leaf", func() error {
		message := consumer.kubectl("get", "twig", "twig", "-o", "jsonpath={.status.conditions}")
		if !strings.Contains(message, "it holds protected data") {
			return fmt.Errorf("it says %q", message)
		}
		t.Log(message)
		return nil
	})
	t.Log(provider.kubectl("krop", "rollout", "status", "rgd/twigs", "--timeout=60s"))
	must(t, consumer.has(configMaps, "twig-leaf-leaf", "text", "data", "text"))
	consumer.kubectl("annotate", "leaf", "twig-leaf", "krop.opendefense.cloud/deletion-protection-")
	eventually(t, "the leaf is gone", func() error { return consumer.missing(leaves.resource, "twig-leaf") })
}

// TestADeclaredUseProtectsAnInstance by another object, and for a reason alone.
func TestADeclaredUseProtectsAnInstance(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "declares")
	consumer.kubectl("krop", "bind", "root:krop:usages.krop.opendefense.cloud")
	used := consumer.create(bundle("used", nil))
	consumer.create(bundle("user", nil))
	const usage = `{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Usage, metadata: {name: %s}, spec: {%s, of: {apiVersion: test.example.org/v1alpha1, kind: Bundle, resourceRef: {namespace: default, name: used}}}}`
	consumer.applies(fmt.Sprintf(usage, "audit", "reason: it is audited until May"))
	consumer.applies(fmt.Sprintf(usage, "needed", "by: {apiVersion: test.example.org/v1alpha1, kind: Bundle, resourceRef: {namespace: default, name: user}}"))
	consumer.isProtected(bundles, "used", "Usage audit protects it: it is audited until May", "Bundle default/user uses it, says Usage needed")
	if _, err := bed.Kubectl(consumer.user).Apply(t.Context(), fmt.Sprintf(usage, "empty", `reason: ""`)); err == nil {
		t.Error("a usage without a user or a reason is accepted")
	}

	consumer.kubectl("delete", "usage", "audit")
	consumer.delete(bundles, "user")
	eventually(t, "the user is gone", func() error { return consumer.missing(bundles, "user") })
	consumer.delete(bundles, "used")
	eventually(t, "the used one is gone", func() error { return nothingOf(used, consumer, provider) })
}

// TestNothingHoldsAWorkspaceOrABlueprintForEver deletes what protected, paused and used instances are in.
func TestNothingHoldsAWorkspaceOrABlueprintForEver(t *testing.T) {
	t.Parallel()
	theOffers(t)
	provider := newProvider(t, "forces")
	consumer, leaver := newConsumerOf(t, "forced", provider.user), newGazer(t, "leaver")
	for _, annotation := range []string{"deletion-protection", "paused"} {
		consumer.create(bundle(annotation, nil))
		consumer.kubectl("annotate", "bundle", annotation, "krop.opendefense.cloud/"+annotation+"=true")
	}
	leaf := leaver.nests(leaves, namespace, "leaf", "text")
	leaver.nests(gazes, namespace, "gaze", "leaf")
	leaver.kubectl("annotate", "leaf", "leaf", "krop.opendefense.cloud/deletion-protection=true")
	leaver.kubectl("annotate", "gaze", "gaze", "krop.opendefense.cloud/paused=true")

	leaver.deleteWorkspace()
	provider.kubectl("annotate", "rgd", "bundles", "krop.opendefense.cloud/force-delete=true", "krop.opendefense.cloud/paused=true")
	provider.kubectl("delete", "rgd", "bundles", "--wait=false")
	eventually(t, "the deletion of the blueprint waits", func() error {
		if reason := provider.kubectl("get", "rgd", "bundles", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].reason}`); reason != "Paused" {
			return fmt.Errorf("the reason is %q", reason)
		}
		return nil
	})
	must(t, consumer.has(configMaps, "paused", "hello", "data", "text"))
	provider.kubectl("annotate", "rgd", "bundles", "krop.opendefense.cloud/paused-")
	eventually(t, "the blueprint is gone with its instances", func() error {
		if found := provider.kubectl("get", "rgd", "bundles", "-o", "name", "--ignore-not-found"); found != "" {
			return fmt.Errorf("%s is there", found)
		}
		if err := consumer.missing(configMaps, "deletion-protection"); err != nil {
			return err
		}
		return consumer.missing(configMaps, "paused")
	})
	poll.Within(workspaceEnds).Succeeds(t, leaver.hasNoWorkspace)
	if nothingOf(leaf, as(t, leaves.provider)) != nil { // kcp has deleted the binding before the namespace
		as(t, leaves.provider).deletesOrphan(".spec.instance.uid", string(leaf.GetUID()))
	}
	must(t, nothingOf(leaf, as(t, leaves.provider)))
}

// TestLongReplicasAgreeOnWhatIsUsedAndPaused has one replica asked right after the other has stored what matters.
func TestLongReplicasAgreeOnWhatIsUsedAndPaused(t *testing.T) {
	alone(t)
	provider, consumer := theOffers(t), newGazer(t, "agreed")
	must(t, bed.AllowBinding(t.Context(), offers, consumer.user))
	consumer.bind()
	calm := []actor{consumer, newConsumer(t, "calmone"), newConsumer(t, "calmtwo"), newConsumer(t, "calmthree")}
	for _, each := range calm {
		each.create(bundle("calm", nil))
	}
	r := startReplicas(t)
	for i, at := range []replica{r.first, r.second} {
		r.leads(consumer, at)
		leaf, gaze := fmt.Sprintf("leaf%d", i), fmt.Sprintf("gaze%d", i)
		consumer.nests(leaves, namespace, leaf, "text")
		consumer.nests(gazes, namespace, gaze, leaf)
		r.leads(consumer, map[int]replica{0: r.second, 1: r.first}[i])
		consumer.isProtected(leaves.resource, leaf, "Gaze default/"+gaze+" uses it")
	}

	provider.kubectl("annotate", "rgd", "bundles", "krop.opendefense.cloud/paused=true")
	for _, each := range calm {
		each.awaitsReason("calm", "Progressing", "Paused")
		each.delete(configMaps, "calm")
	}
	provider.kubectl("annotate", "rgd", "bundles", "krop.opendefense.cloud/paused-")
	for _, each := range calm {
		each.awaitsField(configMaps, "calm", "hello", "data", "text")
	}
}
