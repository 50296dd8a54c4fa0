package redact

import (
	"errors"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// maxWord is the length of "elasticsearch". Longer runs of letters are unlikely to be in a field's name by chance.
	maxWord = 13
	// maxPublicPath bounds the work for each byte of a text. Longer paths are redacted like any text.
	maxPublicPath = 256
)

// StatusError hides the values in the message and the causes of an API server's answer. Other errors stay as they are, and so do the
// public phrases. The result wraps err, which is not changed.
func (r *Redactor) StatusError(err error, public ...string) error {
	var answer apierrors.APIStatus
	if r == nil || !errors.As(err, &answer) {
		return err
	}
	status := new(answer.Status()).DeepCopy()
	var causes []metav1.StatusCause
	if status.Details != nil {
		causes = status.Details.Causes
	}
	public = slices.Clone(public)
	for _, cause := range causes {
		if r.isPublicPath(cause.Field) {
			public = append(public, cause.Field, cause.Field+":")
		}
	}
	slices.Sort(public)
	status.Message = r.textOutside(status.Message, public)
	for i, cause := range causes {
		causes[i].Field, causes[i].Message = r.textOutside(cause.Field, public), r.textOutside(cause.Message, public)
	}
	if reflect.DeepEqual(*status, answer.Status()) {
		return err
	}
	return &redactedError{text: r.textOutside(err.Error(), public), answer: &apierrors.StatusError{ErrStatus: *status}, original: err}
}

// isPublicPath says whether a field's path has values only by chance, as spec.postgresql.size has the user name postgres. Such a value
// is a lowercase word. It is neither in brackets nor the whole last element, where paths have the keys of maps.
func (r *Redactor) isPublicPath(path string) bool {
	if len(path) > maxPublicPath {
		return false
	}
	last := path[strings.LastIndex(path, ".")+1:]
	for i := range len(path) {
		value := path[i : i+longestPrefix(r.sortedPieces(), path[i:])]
		if value == "" {
			continue
		}
		isWord := len(value) <= maxWord && strings.Trim(value, "abcdefghijklmnopqrstuvwxyz") == ""
		isInBrackets := strings.LastIndex(path[:i], "[") > strings.LastIndex(path[:i], "]")
		if !isWord || isInBrackets || value == last {
			return false
		}
	}
	return true
}

type redactedError struct {
	text             string
	answer, original error
}

func (e *redactedError) Error() string { return e.text }

// Unwrap has the redacted answer first, so that errors.As finds it. The original may wrap other errors that callers look for.
func (e *redactedError) Unwrap() []error { return []error{e.answer, e.original} }
