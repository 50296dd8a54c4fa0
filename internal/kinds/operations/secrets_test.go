package operations

import (
	"encoding/base64"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

func TestASecretIsHiddenPlainAndEncodedAtAnyDepth(t *testing.T) {
	hidden := &redact.Redactor{Marker: functionclient.OperationMarker}
	hidden.AddSecrets(&unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "stringData": map[string]any{"short": "hunter2", "long": "hunter2-more"},
	}})
	output := map[string]any{"all": []any{"is hunter2-more", map[string]any{"encoded": base64.StdEncoding.EncodeToString([]byte("hunter2"))}}}
	if got, want := asJSON(redactOutput(hidden, output)), `{"all":["is (secret)",{"encoded":"(secret)"}]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAServersWordsAboutASecretAreDropped(t *testing.T) {
	secret := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret"}}
	rejection := apierrors.NewBadRequest("1234 is too short")
	rejection.ErrStatus.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{{Field: "data.pin", Message: "1234"}}}
	if text := withoutValues(secret, rejection).Error(); strings.Contains(text, "1234") || !strings.Contains(text, "data.pin") {
		t.Error(text)
	}
}

func TestAStoredAnswerOpensOnlyForItsOperationAndRun(t *testing.T) {
	keysOf := func(op string) *keys {
		derived, err := newKeys("root", op)
		if err != nil {
			t.Fatal(err)
		}
		return derived
	}
	sealed, err := keysOf("op").seal("run", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		op, run string
		opens   bool
	}{{"op", "run", true}, {"op", "another", false}, {"another", "run", false}} {
		if _, err := keysOf(c.op).open(c.run, sealed); (err == nil) != c.opens {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
