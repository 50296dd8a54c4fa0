package redact_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/message/redact"
)

func knowing(values ...string) *redact.Redactor {
	return redact.Lazy(func(r *redact.Redactor) { r.Add(values...) })
}

func TestEachEncodingIsHidden(t *testing.T) {
	r := knowing(`a"b &@c`)
	for _, text := range []string{
		`a"b &@c`, `a\"b &@c`, `a\\\"b &@c`, `a\"b \u0026@c`, `a\\\"b \\u0026@c`, `a%22b+%26%40c`, `a%22b%20&@c`, `a%22b%20&%40c`, `YSJiICZAYw==`,
	} {
		if got := r.Text("near " + text + "."); got != "near (hidden)." {
			t.Errorf("%s: got %s", text, got)
		}
	}
}

func TestValuesAreHiddenWhole(t *testing.T) {
	long := strings.Repeat("0123456789", 15)
	r := knowing("app", "admin", "5432", "sesame", "sesame-more", "open-ses", "hidden", "first-line\n  second-line\n", long)
	for text, want := range map[string]string{
		"admin can't apply on 5432": "admin can't apply on 5432",
		"sesame-more, sesame-most":  "(hidden), (hidden)-most",
		"open-sesame":               "(hidden)",
		"xsesamesesamex":            "x(hidden)x",
		"(hidden) hidden":           "(hidden) (hidden)",
		"bad second-line":           "bad (hidden)",
		"is " + long + ".":          "is (hidden).",
		long[:64] + "...":           "(hidden)...",
	} {
		if got := r.Text(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestOnlySecretsHaveValues(t *testing.T) {
	for kind, want := range map[string]string{"Secret": "(hidden) (hidden) (hidden)", "ConfigMap": "sesame not-encoded 123456"} {
		var r redact.Redactor
		r.AddSecrets(nil, &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1", "kind": kind, "data": map[string]any{"a": "c2VzYW1l", "b": "not-encoded"}, "stringData": map[string]any{"c": int64(123456)},
		}})
		if got := r.Text("sesame not-encoded 123456"); got != want {
			t.Errorf("%s: got %s", kind, got)
		}
	}
}

func TestValuesAreCollectedOnceAndOnlyForAText(t *testing.T) {
	calls := 0
	r := redact.Lazy(func(*redact.Redactor) { calls++ })
	if r.Text("") != "" || r.StatusError(nil) != nil || calls != 0 {
		t.Errorf("%d calls without a text", calls)
	}
	r.Text("one text")
	r.Text("another")
	if calls != 1 {
		t.Errorf("%d calls", calls)
	}
}

func TestAnAnswerKeepsItsPathsAndWhatItWraps(t *testing.T) {
	r, long := knowing("postgres", "Xy12abcd", "correcthorsebattery", "support"), strings.Repeat("a.", 128)
	for path, want := range map[string]string{
		"spec.postgres.size":            "spec.postgres.size",
		"spec.users[0].postgresVersion": "spec.users[0].postgresVersion",
		"data[postgres]":                "data[(hidden)]",
		"spec.tags.postgres":            "spec.tags.(hidden)",
		"spec.Xy12abcd.size":            "spec.(hidden).size",
		"spec.correcthorsebattery.size": "spec.(hidden).size",
		long + "postgres.size":          long + "(hidden).size",
	} {
		invalid := func(path, value string) *apierrors.StatusError {
			return apierrors.NewInvalid(schema.GroupKind{Kind: "Cluster"}, "db", field.ErrorList{field.Invalid(field.NewPath(path), value, "no support")})
		}
		err := r.StatusError(fmt.Errorf("%w: %w", io.EOF, invalid(path, "postgres")), "no support")
		wanted := invalid(want, "(hidden)")
		got, _ := errors.AsType[*apierrors.StatusError](err)
		if got.ErrStatus.String() != wanted.ErrStatus.String() || err.Error() != "EOF: "+wanted.Error() || !errors.Is(err, io.EOF) {
			t.Errorf("%s: got %v, with %+v", path, err, got.ErrStatus.Details)
		}
	}
}
