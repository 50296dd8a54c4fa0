// Package consent reads the annotations by which somebody accepts a harmful change. A consent counts for one change, also if it stays in
// a file. It has three forms:
//
//   - A bare word, such as a resource's id, counts only in the write that adds it.
//   - A value that is tied to the change counts whenever it is there. The rejection offers it.
//   - Either of these counts in the annotation that ends in -once, which is never stored.
package consent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Subject is what somebody can consent to.
type Subject struct{ Key, OnceKey string }

// The subjects.
var (
	DataLoss = Subject{v1alpha1.AnnotationAllowDataLoss, v1alpha1.AnnotationAllowDataLossOnce}
	Breaking = Subject{v1alpha1.AnnotationAllowBreaking, v1alpha1.AnnotationAllowBreakingOnce}
)

// Subjects are all of them.
var Subjects = []Subject{DataLoss, Breaking}

// Yes is the bare word for Breaking.
const Yes = "true"

// Field is where a rejection asks for the consent.
func (s Subject) Field() *field.Path { return field.NewPath("metadata", "annotations").Key(s.Key) }

// tokenLength makes it unlikely that an old consent fits a new change. Tokens are no secrets.
const tokenLength = 7

// Tie returns the value that accepts one change for a bare word. change must differ for each change that may ever be asked about.
func Tie(word string, change ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(change, "\x00")))
	return word + "@" + hex.EncodeToString(sum[:])[:tokenLength]
}

// Word is the bare word of a value.
func Word(value string) string {
	word, _, _ := strings.Cut(value, "@")
	return word
}

// IsTied says whether a value has the form of Tie's results.
func IsTied(value string) bool { return Word(value) != value }

// Split returns the values in an annotation.
func Split(annotation string) []string {
	return strings.Fields(strings.ReplaceAll(annotation, ",", " "))
}

// Join is the annotation with these values.
func Join(values []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), ",")
}

// Write has the annotations of an object before and after one write. The zero value consents to nothing.
type Write struct{ Before, After map[string]string }

// Stored is for a check that no write has caused. Only tied values count.
func Stored(object metav1.Object) Write {
	return Write{Before: object.GetAnnotations(), After: object.GetAnnotations()}
}

// Take reads a write, and removes the annotations that are never stored from its object. old is nil for a create.
func Take(object, old *unstructured.Unstructured) Write {
	w := Write{After: object.GetAnnotations()}
	if old != nil {
		w.Before = old.GetAnnotations()
	}
	for _, subject := range Subjects {
		unstructured.RemoveNestedField(object.Object, "metadata", "annotations", subject.OnceKey)
	}
	return w
}

// Added are the values that only this write has.
func (w Write) Added(of Subject) []string {
	before := Split(w.Before[of.Key])
	added := slices.DeleteFunc(Split(w.After[of.Key]), func(value string) bool { return slices.Contains(before, value) })
	return append(added, Split(w.After[of.OnceKey])...)
}

// Accepts says whether the write consents to the change for which Tie has returned a value.
func (w Write) Accepts(of Subject, tied string) bool {
	added := w.Added(of)
	return slices.Contains(added, Word(tied)) || slices.Contains(added, tied) || slices.Contains(Split(w.After[of.Key]), tied)
}

// Advice ends a rejection. tied are the values for all that the change does, also if the write accepts some of them.
func (w Write) Advice(of Subject, tied []string) string {
	advice := fmt.Sprintf("set the annotation %s to %q", of.Key, Join(tied))
	isLeft := func(value string) bool {
		return slices.ContainsFunc(tied, func(wanted string) bool { return Word(wanted) == Word(value) && !w.Accepts(of, wanted) })
	}
	if left := slices.IndexFunc(Split(w.After[of.Key]), isLeft); left >= 0 {
		advice += fmt.Sprintf(". Its value %q is from an earlier write or for another change, and does not count", Split(w.After[of.Key])[left])
	}
	return advice
}

// Ask notes in the answer to a dry run which values the real write needs.
func Ask(answer metav1.Object, tied []string) {
	if len(tied) > 0 {
		v1alpha1.Annotate(answer, DataLoss.OnceKey, Join(tied))
	}
}

// Asked takes that note out of an answer. It is empty if the write needs no consent.
func Asked(answer *unstructured.Unstructured) string {
	asked := answer.GetAnnotations()[DataLoss.OnceKey]
	unstructured.RemoveNestedField(answer.Object, "metadata", "annotations", DataLoss.OnceKey)
	return asked
}

// CheckOnce rejects a value that can't allow a breaking change, since the annotation is not stored for anybody to see.
func CheckOnce(object metav1.Object) *field.Error {
	value, isGiven := object.GetAnnotations()[Breaking.OnceKey]
	values := Split(value)
	isWrong := len(values) == 0 || slices.ContainsFunc(values, func(value string) bool { return Word(value) != Yes })
	if isGiven && isWrong {
		return field.NotSupported(field.NewPath("metadata", "annotations").Key(Breaking.OnceKey), value, []string{Yes})
	}
	return nil
}
