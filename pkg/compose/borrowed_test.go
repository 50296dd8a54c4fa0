package compose_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	onSharedHost = "target: host\n    naming: {exact: true}"
	consentToAPI = v1alpha1.AnnotationAdoptableBy + "=provider1/" + export
)

// newAdopter has an object on the shared host, and an instance that is about to adopt it.
func newAdopter(t *testing.T, more string) *fixture {
	t.Helper()
	f := newFixture(t, fmt.Sprintf(adoptingTemplate, onSharedHost+"\n    "+more), nil)
	f.createBooks(metav1.ObjectMeta{})
	return f
}

// newBorrower has a child as earlier releases have left it, which adopted objects without their consent.
func newBorrower(t *testing.T, more string) *fixture {
	t.Helper()
	f := newAdopter(t, more)
	f.editBooks(giveConsent)
	f.write()
	f.editBooks(func(books *corev1.ConfigMap) {
		delete(books.Annotations, v1alpha1.AnnotationAdoptableBy)
		books.Annotations[v1alpha1.AnnotationBorrowed] = "true"
	})
	f.settle()
	return f
}

func (f *fixture) books() *corev1.ConfigMap {
	f.Helper()
	books, err := f.client.CoreV1().ConfigMaps(f.consumerNamespace).Get(f.Context(), "books", metav1.GetOptions{})
	f.succeeds(err)
	return books
}

func (f *fixture) editBooks(edit func(*corev1.ConfigMap)) {
	f.Helper()
	books := f.books()
	edit(books)
	_, err := f.client.CoreV1().ConfigMaps(books.Namespace).Update(f.Context(), books, metav1.UpdateOptions{})
	f.succeeds(err)
}

func giveConsent(books *corev1.ConfigMap) {
	v1alpha1.Annotate(books, v1alpha1.AnnotationAdoptableBy, exportKey.String())
}

func (f *fixture) expectBorrowed(want bool, after string) {
	f.Helper()
	if marks := f.books().Annotations; (marks[v1alpha1.AnnotationBorrowed] == "true") != want {
		f.Fatalf("after %s, it has %v, want borrowed to be %t", after, marks, want)
	}
}

func TestAnObjectStaysBorrowedUntilItConsents(t *testing.T) {
	f := newBorrower(t, "deletionPolicy: Orphan")
	f.editBooks(func(books *corev1.ConfigMap) { books.Data["size"] = "2" })
	if warned := f.userWrites(nil); warned != "" {
		t.Errorf("an update warns of %q", warned)
	}
	f.expectBorrowed(true, "an update")

	f.editBooks(func(books *corev1.ConfigMap) { books.Labels, books.Annotations = nil, nil })
	f.settle()
	f.expectBorrowed(true, "kubectl replace")

	f.replaceInstance()
	f.write()
	f.expectBorrowed(true, "lost storage")

	f.restoreChild("store")
	f.settle()
	f.expectBorrowed(true, "a restore of the host")

	f.editBooks(giveConsent)
	f.settle()
	f.expectBorrowed(false, "its consent")
}

func TestABorrowedObjectSurvivesItsInstance(t *testing.T) {
	f := newBorrower(t, "")
	if !f.teardown() {
		t.Error("the deletion waits")
	}
	f.expectBorrowed(true, "the deletion")
}

func TestAnObjectThatHasConsentedLaterGoesWithItsInstance(t *testing.T) {
	f := newBorrower(t, "")
	f.editBooks(giveConsent)
	f.settle()
	f.teardown()
	f.nothingWritten()
}

func TestNeitherTemplatesNorFunctionsGiveConsent(t *testing.T) {
	computed := fmt.Sprintf(`name: books, annotations: '${{%q: %q, %q: "false"}}',`, v1alpha1.AnnotationAdoptableBy, exportKey, v1alpha1.AnnotationBorrowed)
	f := newFixture(t, fmt.Sprintf(strings.Replace(adoptingTemplate, "name: books,", computed, 1), onSharedHost), nil)
	f.createBooks(metav1.ObjectMeta{})
	f.expectConflictAbout(consentToAPI)

	f, fn := newPipeline(t, fmt.Sprintf(adoptingPipeline, onSharedHost), "books")
	f.createBooks(metav1.ObjectMeta{})
	f.expectConflictAbout(consentToAPI)
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		v1alpha1.Annotate(answer.Objects["books"].Object, v1alpha1.AnnotationAdoptableBy, exportKey.String())
	})
	if got := f.refused(); !strings.Contains(got.Message, v1alpha1.AnnotationAdoptableBy) {
		t.Errorf("the function's consent is answered with %s", got.Message)
	}
}

func TestAdoptionOnTheSharedHostNeedsConsent(t *testing.T) {
	f := newAdopter(t, "")
	f.expectConflictAbout(consentToAPI)
	f.editBooks(giveConsent)
	f.write()
	f.expectBorrowed(false, "an adoption with consent")
}

func TestABorrowedObjectNeedsConsentOnceItIsReleased(t *testing.T) {
	f := newBorrower(t, "deletionPolicy: Orphan")
	f.replaceInstance()
	f.expectTakenBack("store", f.books())
	f.teardown()
	f.replaceInstance()
	f.expectConflictAbout(consentToAPI)
}
