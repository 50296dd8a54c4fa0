package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	addHold    = `{"metadata":{"finalizers":["example.org/hold"]}}`
	removeHold = `{"metadata":{"finalizers":null}}`
)

// withOwners is a bundle or a ConfigMap.
func withOwners(resource schema.GroupVersionResource, name string, owners ...*unstructured.Unstructured) *unstructured.Unstructured {
	object := bundle(name, nil)
	if resource == configMaps {
		object.SetGroupVersionKind(configMaps.GroupVersion().WithKind("ConfigMap"))
		delete(object.Object, "spec")
	}
	for _, owner := range owners {
		object.SetOwnerReferences(append(object.GetOwnerReferences(), metav1.OwnerReference{
			APIVersion: owner.GetAPIVersion(), Kind: owner.GetKind(), Name: owner.GetName(), UID: owner.GetUID(), BlockOwnerDeletion: new(true),
		}))
	}
	return object
}

func (a actor) createOwned(resource schema.GroupVersionResource, name string, owners ...*unstructured.Unstructured) *unstructured.Unstructured {
	a.t.Helper()
	created, err := a.in(resource).Create(a.t.Context(), withOwners(resource, name, owners...), metav1.CreateOptions{})
	must(a.t, err)
	return created
}

func (a actor) deleteCascading(resource schema.GroupVersionResource, name string, policy metav1.DeletionPropagation) {
	a.t.Helper()
	must(a.t, a.in(resource).Delete(a.t.Context(), name, metav1.DeleteOptions{PropagationPolicy: &policy}))
}

func (a actor) awaitCollected(resource schema.GroupVersionResource, name string) {
	a.t.Helper()
	eventually(a.t, name+" goes", func() error { return a.missing(resource, name) })
}

func (a actor) awaitOwned(resource schema.GroupVersionResource, name, what string, is func(*unstructured.Unstructured) bool) {
	a.t.Helper()
	eventually(a.t, name+" "+what, func() error {
		if object := a.get(resource, name); !is(object) {
			return fmt.Errorf("it is %v", object)
		}
		return nil
	})
}

func (a actor) staysWithOwners(resource schema.GroupVersionResource, name string, owners int) {
	a.t.Helper()
	a.awaitOwned(resource, name, fmt.Sprintf("stays with %d owners", owners), func(object *unstructured.Unstructured) bool {
		return len(object.GetOwnerReferences()) == owners && !isCollected(object) && !hasDeletedOwners(object)
	})
}

func isCollected(object *unstructured.Unstructured) bool { return object.GetDeletionTimestamp() != nil }

func hasDeletedOwners(object *unstructured.Unstructured) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationDeletedOwners] != ""
}

// awaitCollector returns when krop has answered a later deletion of a ConfigMap than all before.
func (a actor) awaitCollector() {
	a.t.Helper()
	sentinel := withOwners(bundles, "sentinel", a.createOwned(configMaps, "sentinels-owner"))
	eventually(a.t, "instances are accepted", func() error {
		_, err := a.in(bundles).Create(a.t.Context(), sentinel, metav1.CreateOptions{})
		return err
	})
	a.delete(configMaps, "sentinels-owner")
	a.awaitCollected(bundles, "sentinel")
}

func TestOwnerReferencesFollowThePolicyOfADeletion(t *testing.T) {
	t.Parallel()
	user := newConsumer(t, "cascades").user
	for _, kinds := range [][2]schema.GroupVersionResource{{configMaps, bundles}, {bundles, bundles}, {bundles, configMaps}} {
		for _, policy := range []metav1.DeletionPropagation{metav1.DeletePropagationBackground, metav1.DeletePropagationForeground, metav1.DeletePropagationOrphan} {
			upper, lower := kinds[0], kinds[1]
			name := strings.ToLower(fmt.Sprintf("%s-own-%s-%s", upper.Resource, lower.Resource, policy))
			t.Run(name, func(t *testing.T) {
				a := as(t, user)
				owner := a.createOwned(upper, name)
				a.createOwned(lower, name+"-shared", owner, a.createOwned(configMaps, name+"-other"))
				a.createOwned(lower, name+"-only", owner)
				a.deleteCascading(upper, name, policy)
				a.awaitCollected(upper, name)
				a.staysWithOwners(lower, name+"-shared", 1)
				if policy == metav1.DeletePropagationOrphan {
					a.staysWithOwners(lower, name+"-only", 0)
				} else {
					a.awaitCollected(lower, name+"-only")
				}
				a.delete(configMaps, name+"-other")
				a.awaitCollected(lower, name+"-shared")
			})
		}
	}
}

func TestOwnerReferencesWaitForFinalizersAndPausesButNotInACycle(t *testing.T) {
	t.Parallel()
	a := newConsumer(t, "foreground")
	top := a.createOwned(bundles, "top")
	a.createOwned(configMaps, "held", top)
	a.patch(configMaps, "held", addHold)
	a.createOwned(bundles, "paused", top)
	a.kubectl("annotate", "bundle/paused", v1alpha1.AnnotationPaused+"=true")
	a.deleteCascading(bundles, "top", metav1.DeletePropagationForeground)
	a.awaitOwned(bundles, "paused", "is being deleted", isCollected)
	a.awaitOwned(bundles, "top", "names what it waits for", func(object *unstructured.Unstructured) bool {
		status := fmt.Sprint(object.Object["status"])
		return strings.Contains(status, "Bundle default/paused") && strings.Contains(status, "ConfigMap default/held")
	})
	must(t, errors.Join(a.has(configMaps, "top", "hello", "data", "text"), a.has(configMaps, "paused", "hello", "data", "text")))
	a.patch(configMaps, "held", removeHold)
	a.kubectl("annotate", "bundle/paused", v1alpha1.AnnotationPaused+"-")
	a.awaitCollected(bundles, "top")

	a.createOwned(bundles, "late", a.createOwned(configMaps, "slow"))
	a.patch(configMaps, "slow", addHold)
	a.delete(configMaps, "slow")
	a.awaitCollector()
	a.staysWithOwners(bundles, "late", 1)
	a.patch(configMaps, "slow", removeHold)
	a.awaitCollected(bundles, "late")

	a.applyOwned(withOwners(bundles, "hen", a.createOwned(bundles, "egg", a.createOwned(bundles, "hen"))))
	a.deleteCascading(bundles, "hen", metav1.DeletePropagationForeground)
	a.awaitCollected(bundles, "hen")
	a.awaitCollected(bundles, "egg")
}

// applyOwned returns the warnings.
func (a actor) applyOwned(object *unstructured.Unstructured) string {
	a.t.Helper()
	manifest, err := object.MarshalJSON()
	must(a.t, err)
	output, err := bed.Kubectl(a.user).Apply(a.t.Context(), string(manifest), "--server-side", "--validate=false")
	must(a.t, err)
	return output.Stderr
}

func TestOwnerReferencesThatKropCanNotFollowGetAWarningAndDeleteNothing(t *testing.T) {
	t.Parallel()
	a := newConsumer(t, "unfollowed")
	a.awaitCollector()
	owner := a.createOwned(configMaps, "owner")
	absent, unclaimed := owner.DeepCopy(), owner.DeepCopy()
	absent.SetUID("of-a-backup")
	unclaimed.SetUID("of-an-account")
	unclaimed.SetKind("ServiceAccount")
	for want, object := range map[string]*unstructured.Unstructured{
		"":                    withOwners(bundles, "hidden", owner),
		"does not exist":      withOwners(bundles, "dangling", absent),
		"only follows owners": withOwners(bundles, "unclaimed", unclaimed),
	} {
		if got := a.applyOwned(object); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s gets the warning %q, want %q", object.GetName(), got, want)
		}
	}
	output, err := bed.Kubectl(a.user).Run(t.Context(), "delete", "bundle/unclaimed", "--cascade=orphan")
	if err != nil || !strings.Contains(output.Stderr, "instances, configmaps, secrets.") {
		t.Errorf("orphaning is answered with %q, %v, want the kinds that it applies to", output.Stderr, err)
	}

	const setClaim = `-p=[{"op":"replace","path":"/spec/permissionClaims/0/state","value":%q}]`
	a.kubectl("patch", "apibinding/bundles", "--type=json", fmt.Sprintf(setClaim, "Rejected"))
	eventually(t, "kcp has hidden all ConfigMaps", func() error {
		if applied := a.kubectl("get", "apibinding/bundles", "-o=jsonpath={.status.appliedPermissionClaims}"); strings.Contains(applied, "configmaps") {
			return errors.New(applied)
		}
		return nil
	})
	a.deleteCascading(configMaps, "owner", metav1.DeletePropagationOrphan)
	a.awaitCollected(configMaps, "owner")
	a.kubectl("patch", "apibinding/bundles", "--type=json", fmt.Sprintf(setClaim, "Accepted"))
	a.awaitCollector()
	a.staysWithOwners(bundles, "hidden", 1)
	a.staysWithOwners(bundles, "dangling", 1)
}

func TestOwnerReferencesAfterARestartOnlyDeleteForWhatWasSeen(t *testing.T) {
	alone(t)
	a := newConsumer(t, "ownersrestart")
	for _, name := range []string{"protected", "unseen", "later"} {
		a.createOwned(bundles, name, a.createOwned(configMaps, "owns-"+name))
	}
	a.createOwned(bundles, "rescued", a.get(configMaps, "owns-protected"))
	a.kubectl("annotate", "bundle/protected", "bundle/rescued", v1alpha1.AnnotationProtected+"=true")
	a.delete(configMaps, "owns-protected")
	for _, name := range []string{"protected", "rescued"} {
		a.awaitOwned(bundles, name, "records the deletion", hasDeletedOwners)
	}
	must(t, bed.Krop.Stop())
	a.deleteCascading(configMaps, "owns-unseen", metav1.DeletePropagationOrphan)
	a.awaitCollected(configMaps, "owns-unseen")
	must(t, bed.Krop.Start(t.Context()))

	a.awaitCollector()
	a.isProtected(bundles, "protected")
	a.patch(bundles, "rescued", `{"metadata":{"ownerReferences":null}}`)
	a.kubectl("annotate", "bundle/protected", "bundle/rescued", v1alpha1.AnnotationProtected+"-")
	a.delete(configMaps, "owns-later")
	a.awaitCollected(bundles, "protected")
	a.awaitCollected(bundles, "later")
	a.staysWithOwners(bundles, "rescued", 0)
	a.staysWithOwners(bundles, "unseen", 1)
}

// kcp leaves an object alone while it doesn't know the kind of one owner. So only krop can have removed the other reference.
func TestOwnerReferencesToADeletedInstanceDoNotWaitForKcp(t *testing.T) {
	t.Parallel()
	a := newConsumer(t, "sweptowners")
	unknown := bundle("unknown", nil)
	unknown.SetKind("NeverServed")
	unknown.SetUID("unknown")
	a.createOwned(configMaps, "owned", unknown, a.createOwned(bundles, "owner"))
	a.delete(bundles, "owner")
	a.staysWithOwners(configMaps, "owned", 1)
	a.delete(configMaps, "owned")
}

func TestOwnerReferencesCrossAPIsAndLeaveNestedInstancesToTheirParent(t *testing.T) {
	t.Parallel()
	a := newGrower(t, "nestedowners")
	a.grows("oak", "text")
	owner := a.nests(leaves, namespace, "owner", "text")
	a.nests(branches, namespace, "loose", "text")
	for _, name := range []string{branchOf("oak"), "loose"} {
		a.addOwner(branches.resource, name, owner)
	}
	nested := a.get(branches.resource, branchOf("oak"))
	a.delete(leaves.resource, "owner")
	a.awaitCollected(branches.resource, "loose")
	a.staysWithOwners(branches.resource, nested.GetName(), 1)
	must(t, a.has(branches.resource, nested.GetName(), string(nested.GetUID()), "metadata", "uid"))
}

func (a actor) addOwner(resource schema.GroupVersionResource, name string, owner *unstructured.Unstructured) {
	a.t.Helper()
	eventually(a.t, name+" gets the owner", func() error {
		object := a.get(resource, name)
		object.SetOwnerReferences(append(object.GetOwnerReferences(), withOwners(bundles, name, owner).GetOwnerReferences()...))
		_, err := a.in(resource).Update(a.t.Context(), object, metav1.UpdateOptions{})
		return err
	})
}

func TestOwnerReferencesToChildrenGetAWarningAndDeleteNothing(t *testing.T) {
	t.Parallel()
	a := newGrower(t, "childowners")
	a.grows("oak", "text")
	owners := map[string]*unstructured.Unstructured{"of-nested": a.get(branches.resource, branchOf("oak")), "of-map": a.get(configMaps, mapOf("oak"))}
	for name, owner := range owners {
		leaf := nestedInstance(leaves, name, "text")
		leaf.SetOwnerReferences(withOwners(bundles, name, owner).GetOwnerReferences())
		if got := a.applyOwned(leaf); !strings.Contains(got, "it is the child of an instance") {
			t.Errorf("%s gets the warning %q", name, got)
		}
	}
	a.delete(trees.resource, "oak")
	a.awaitCollected(trees.resource, "oak")
	a.nests(leaves, namespace, "sentinel", "text")
	a.addOwner(leaves.resource, "sentinel", a.createOwned(configMaps, "later"))
	a.delete(configMaps, "later")
	a.awaitCollected(leaves.resource, "sentinel")
	for name := range owners {
		a.staysWithOwners(leaves.resource, name, 1)
	}
}

func TestOwnerReferencesWaitForTheUsersOfTheOwnerUnlessItOwnsThem(t *testing.T) {
	t.Parallel()
	a := newGazer(t, "usedowners")
	owner := a.nests(leaves, namespace, "owner", "text")
	a.nests(gazes, namespace, "stranger", "owner")
	a.nests(gazes, namespace, "owned", "owner")
	a.addOwner(gazes.resource, "owned", owner)
	a.patch(leaves.resource, "owner", fmt.Sprintf(`{"metadata":{"annotations":{%q:"true"}}}`, v1alpha1.AnnotationWaitForOthers))
	a.delete(leaves.resource, "owner")
	a.awaitOwned(leaves.resource, "owner", "waits", func(object *unstructured.Unstructured) bool {
		return strings.Contains(fmt.Sprint(object.Object["status"]), "default/stranger uses it")
	})
	a.staysWithOwners(gazes.resource, "owned", 1)
	a.delete(gazes.resource, "stranger")
	a.awaitCollected(gazes.resource, "owned")
	a.awaitCollected(leaves.resource, "owner")
}

func TestOwnerReferencesDoNotWaitForWhatAChildOfTheOwnerUses(t *testing.T) {
	t.Parallel()
	a := newGrower(t, "heldowners")
	a.kubectl("krop", "bind", "root:krop:usages.krop.opendefense.cloud")
	owner := a.grows("oak", "text")
	for _, name := range []string{"owned", "used"} {
		next := a.nests(leaves, namespace, name, "text")
		a.addOwner(leaves.resource, name, owner)
		owner = next
	}
	const leaf = `{apiVersion: nested.example.org/v1alpha1, kind: Leaf, resourceRef: {namespace: default, name: %s}}`
	a.applies(fmt.Sprintf(`{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Usage, metadata: {name: needed}, spec: {by: `+leaf+`, of: `+leaf+`}}`, leafOf("oak"), "used"))
	a.isProtected(leaves.resource, "used", leafOf("oak"))
	a.deleteCascading(trees.resource, "oak", metav1.DeletePropagationForeground)
	a.awaitCollected(leaves.resource, "used")
	a.awaitCollected(leaves.resource, "owned")
	a.awaitCollected(trees.resource, "oak")
}
