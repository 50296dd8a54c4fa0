package gc

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAReleasedChildHasNoVersionToBeDeletedUnread(t *testing.T) {
	for owner, want := range map[string]string{"": "", "successor": "100"} {
		o, by, child := newObservedVersions(), testKey("c", "a"), &unstructured.Unstructured{}
		child.SetUID("u")
		child.SetResourceVersion("100")
		child.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: owner})
		child.SetAnnotations(map[string]string{v1alpha1.AnnotationReleasedBy: by.String()})
		o.addChildren(by, map[v1alpha1.ObjectKey]*unstructured.Unstructured{{Name: "data"}: child})
		if got := o.versionOf(by, "u"); got != want {
			t.Errorf("with the owner %q, the version is %q, want %q", owner, got, want)
		}
	}
}

func TestOnlyVersionsUpToTheObservedOneAreEchoes(t *testing.T) {
	o, by := newObservedVersions(), testKey("c", "a")
	o.add(by, version{"u", "100"})
	o.add(by, version{"u", "99"})
	for resourceVersion, echo := range map[string]bool{"9": true, "99": true, "100": true, "101": false, "1000": false, "": false, "x": false} {
		if got := o.isEcho(by, changed(version{"u", resourceVersion})); got != echo {
			t.Errorf("version %q: echo is %t, want %t", resourceVersion, got, echo)
		}
	}
	if o.isEcho(by, changed(version{"u", "99"}).And(changed(version{"u", "101"}))) {
		t.Error("an old version has hidden a new one")
	}
	if o.isEcho(by, changed(version{"other", "1"})) {
		t.Error("an object that nothing is known of counts as observed")
	}
	if o.isEcho(testKey("c", "b"), changed(version{"u", "100"})) {
		t.Error("what one instance has observed counts as observed by another, whose child it may be")
	}
	if o.isEcho(by, event) || !o.isEcho(by, labelCheck) {
		t.Error("an event without a version is an echo, or a check of labels is none")
	}
}
