package functionclient

import (
	"errors"
	"strings"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestConnectionDetailsStayOutOfConditionsAndErrors(t *testing.T) {
	p := &run{call: &engine.Call{Details: map[string][]byte{"password": []byte("sesame")}}}
	quoting := reply{RunFunctionResponse: &response{Conditions: []*fnv1.Condition{{Message: new("near sesame")}}}}
	answer, err := p.redacted(quoting, &Problem{Detail: "near sesame", Cause: errors.New("near sesame")})
	for _, text := range []string{answer.GetConditions()[0].GetMessage(), ProblemOf(err).Detail, ProblemOf(err).Cause.Error()} {
		equal(t, text, "near "+v1alpha1.HiddenValue)
	}
}

func TestADetailIsRedactedBeforeItIsTruncated(t *testing.T) {
	p := &run{call: &engine.Call{Details: map[string][]byte{"password": []byte("opensesame")}}}
	_, err := p.redacted(reply{}, unreachable("it fails", errors.New("failed")).with("near "+strings.Repeat("opensesame", 1000)))
	equal(t, ProblemOf(err).Detail, "near "+v1alpha1.HiddenValue)
}

func TestAValueThatCannotBeSentIsNotQuoted(t *testing.T) {
	_, err := resourceOf(&unstructured.Unstructured{Object: map[string]any{"password": "sesame\xff"}})
	if err == nil || strings.Contains(err.Error(), "sesame") {
		t.Errorf("got %v", err)
	}
}
