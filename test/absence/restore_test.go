package absence

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestARestoreOfKropDeletesNothingAndInstancesTakeTheirChildrenBack(t *testing.T) {
	s := newScene(t, "restored").bind()
	for _, name := range []string{"again", "repaired", "grown", "dropped"} {
		s.applyCrate(name, "", "")
	}
	var restore func()
	whileDown(t, func() { restore = backUp(t, "krop") })
	retained := v1alpha1.AnnotationDataPolicy + ": Retain"
	s.applyCrate("safe", protected, "")
	s.applyCrate("new", retained, "")
	s.applyCrate("grown", "", "extra: [more]")
	s.applyCrate("dropped", "", "extra: [more]")
	s.kubectl(s.consumer, "delete", "crate/again", "configmap/repaired-near")
	s.applyCrate("again", "", "")
	s.awaitSyncedAnd(func(crate *unstructured.Unstructured) error {
		return errors.Join(testbed.ConditionIs(crate, "Ready", "False"), testbed.ConditionIs(crate, v1alpha1.ConditionDataRecreated, "True"))
	}, "repaired")
	before := s.children()

	whileDown(t, restore)
	kept := []string{
		"safe-near InstanceAbsent InConsumerWorkspace", "safe-far InstanceAbsent Protected", "safe-disk InstanceAbsent Protected",
		"safe-plain InstanceAbsent Protected", "new-near InstanceAbsent InConsumerWorkspace", "new-far InstanceAbsent HoldsData",
		"new-disk InstanceAbsent HoldsData", "grown-more NotInInventory HoldsData", "dropped-more NotInInventory HoldsData",
	}
	s.awaitSynced("again", "grown")
	s.awaitSyncedAnd(func(crate *unstructured.Unstructured) error { // the backup is from before the loss
		return poll.Want(engine.IsReady(crate), "its children are not ready")
	}, "repaired")
	s.awaitChildren(before)
	found := s.awaitOrphans(append(kept, "new-plain InstanceAbsent")...)
	if plain := found["new-plain"].Spec; plain.DeleteAfter.Sub(plain.Since.Time) != 24*time.Hour || plain.Instance.Name != "new" {
		t.Errorf("an ordinary orphan is %+v, want it to name its instance and to be kept for a day", plain)
	}
	if err := s.client(s.provider, orphans).Delete(t.Context(), found["new-near"].Name, metav1.DeleteOptions{}); !apierrors.IsConflict(err) {
		t.Errorf("the provider deletes an object of the consumer: %v, want 409", err)
	}
	if err := s.client(testbed.Provider, orphans).Delete(t.Context(), found["new-far"].Name, metav1.DeleteOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("another provider deletes an orphan: %v, want 404", err)
	}

	// The grace period ends while the blueprint is paused, and then without the pause.
	s.kubectl(s.provider, "annotate", "rgd/crates", v1alpha1.AnnotationPaused+"=true")
	whileDown(t, func() {}, "--orphan-grace-period=1s")
	if now := s.awaitOrphans(append(kept, "new-plain InstanceAbsent Paused")...)["new-plain"].Spec.Since; !now.Time.Equal(found["new-plain"].Spec.Since.Time) {
		t.Errorf("after a restart, the absence counts from %s", now)
	}
	s.awaitChildren(before)
	s.kubectl(s.provider, "annotate", "rgd/crates", v1alpha1.AnnotationPaused+"-")
	s.awaitOrphans(kept...)
	s.awaitChildren(before.without("new-plain"))

	s.applyCrate("safe", protected, "")
	s.applyCrate("new", retained, "")
	s.applyCrate("grown", "", "extra: [more]")
	s.kubectl(s.consumer, "delete", "crate/dropped")
	s.awaitOrphans()
	before["new-plain"] = s.children()["new-plain"]
	s.awaitChildren(before.without("dropped-*"))
}

func TestInstancesTakeTheirChildrenBackAfterTheVolumeWasLostAndWhenItIsBack(t *testing.T) {
	s := newScene(t, "lost").bind()
	s.applyCrate("a", "", "")
	s.applyCrate("b", "", "data: false")
	before := s.children()
	var restore func()
	whileDown(t, func() {
		restore = backUp(t, "krop")
		must(t, os.RemoveAll(filepath.Join(bed.Dir(), "data", "krop")))
	})
	s.apply(s.provider, crateBlueprint)
	s.applyCrate("a", "", "")
	s.awaitOrphans("b-plain InstanceAbsent OlderThanStorage")
	s.awaitChildren(before)

	whileDown(t, restore)
	s.applyCrate("a", "", "extra: [more]")
	s.applyCrate("a", v1alpha1.AnnotationAllowDataLossOnce+": extras", "")
	s.awaitChildren(before)
	s.awaitOrphans()
}

func TestLongARestoreOfKcpToBeforeABindingKeepsTheInstances(t *testing.T) {
	s := newScene(t, "rewound")
	withoutKcp := func(do func()) {
		must(t, bed.KCP.Stop())
		do()
		must(t, bed.KCP.Start(context.Background()))
	}
	var restore func()
	whileDown(t, func() { withoutKcp(func() { restore = backUp(t, "kcp-etcd") }) })
	s.bind().applyCrate("a", "", "")
	uid := s.kubectl(s.consumer, "get", "crate/a", "-o=jsonpath={.metadata.uid}")

	whileDown(t, func() { withoutKcp(restore) })
	s.awaitOrphans("a BindingAbsent HoldsData")
	s.bind().awaitSynced("a")
	s.awaitOrphans()
	if now := s.kubectl(s.consumer, "get", "crate/a", "-o=jsonpath={.metadata.uid}"); now != uid {
		t.Errorf("the instance is %s, want %s", now, uid)
	}
}

// replace deletes the child of a node, and creates it again as from a backup.
func (s scene) replace(user testbed.User, resource schema.GroupVersionResource, node string, meanwhile func()) {
	s.Helper()
	objects := s.client(user, resource).Namespace("default")
	list, err := objects.List(s.Context(), metav1.ListOptions{LabelSelector: v1alpha1.LabelConsumerCluster + "=" + s.cluster + "," + v1alpha1.LabelNode + "=" + node})
	must(s.T, err)
	child := &list.Items[0]
	must(s.T, objects.Delete(s.Context(), child.GetName(), metav1.DeleteOptions{}))
	meanwhile()
	child.SetUID("")
	child.SetResourceVersion("")
	child.SetManagedFields(nil)
	_, err = objects.Create(s.Context(), child, metav1.CreateOptions{})
	must(s.T, err)
}

func TestLongRestoredChildrenAreTakenBackUnlessAConsumerHasReplacedThem(t *testing.T) {
	t.Parallel()
	s := newScene(t, "replaced").bind()
	s.applyCrate("a", "", "")
	s.kubectl(s.consumer, "annotate", "crate/a", v1alpha1.AnnotationPaused+"=true")
	s.replace(testbed.Host, secrets, "disk", func() {})
	s.replace(s.provider, configMaps, "far", func() {})
	s.replace(s.consumer, configMaps, "near", func() {})
	restored := s.children()
	s.kubectl(s.consumer, "annotate", "crate/a", v1alpha1.AnnotationPaused+"-")
	s.kubectl(s.consumer, "wait", "crate/a", "--for=jsonpath={.status.state}=ERROR", "--timeout="+patience.String())
	said := s.kubectl(s.consumer, "get", "crate/a", `-o=jsonpath={.status.composition.resources[?(@.state=="Failed")].message}`)
	_, annotation, _ := strings.Cut(said, "hand it over with the annotation ")
	s.kubectl(s.consumer, "annotate", "configmap/a-near", strings.ReplaceAll(annotation, "'", ""))
	s.awaitSynced("a")
	s.awaitChildren(restored)

	// Children are restored, and then their instance.
	s.replace(s.consumer, configMaps, "near", func() {
		s.replace(testbed.Host, secrets, "plain", func() { s.kubectl(s.consumer, "delete", "crate/a") })
	})
	near := s.children()["a-near"]
	s.awaitOrphans("a-near InstanceAbsent InConsumerWorkspace", "a-plain InstanceAbsent Copied")
	s.applyCrate("a", "", "")
	if now := s.children()["a-near"]; now != near {
		t.Errorf("the child is %s, want the restored %s", now, near)
	}
	s.awaitOrphans()
}
