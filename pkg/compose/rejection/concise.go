package rejection

import (
	"encoding/json"
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

const (
	// invalidValue begins the message about a field. The whole value follows, and then what is wrong with it.
	invalidValue = "Invalid value: "
	// maxQuotedValue is about a line. A Job's template takes twenty.
	maxQuotedValue = 120
)

// Concise shortens what an API server says about the fields of a child, and says what helps against immutable ones.
func Concise(err error, policy v1alpha1.UpdatePolicy) error {
	answer := apierrors.APIStatus(nil)
	if !errors.As(err, &answer) || len(FieldCauses(answer.Status())) == 0 {
		return err
	}
	said := new(answer.Status()).DeepCopy()
	for i, cause := range said.Details.Causes {
		short := withoutLongValue(cause.Message)
		isImmutable := strings.Contains(short, "immutable") || strings.Contains(short, "cannot change") || strings.Contains(short, "may not change")
		if isImmutable && !strings.Contains(short, "updatePolicy") && !policy.Replaces() {
			short += " (the blueprint doesn't set updatePolicy: Replace, which would delete the child and create it again"
			if said.Details.Kind == workloads.Deployment.Kind {
				short += "; with another name, the old one serves until the new one has Pods"
			}
			short += ")"
		}
		if !strings.Contains(said.Message, cause.Field+": "+short) || len(short) < len(cause.Message) {
			said.Message = strings.Replace(said.Message, cause.Field+": "+cause.Message, cause.Field+": "+short, 1)
		}
		said.Details.Causes[i].Message = short
	}
	return &apierrors.StatusError{ErrStatus: *said}
}

// withoutLongValue also drops the lines with which Kubernetes shows the changes of a Pod.
func withoutLongValue(message string) string {
	if strings.HasPrefix(message, "Forbidden: ") {
		message, _, _ = strings.Cut(message, "\n")
	}
	rest, hasValue := strings.CutPrefix(message, invalidValue)
	end := strings.LastIndex(rest, "}: ") + 1 // older servers print values as Go does
	if decoder := json.NewDecoder(strings.NewReader(rest)); decoder.Decode(new(json.RawMessage)) == nil {
		end = int(decoder.InputOffset())
	}
	if why, ok := strings.CutPrefix(rest[end:], ": "); hasValue && ok && end > maxQuotedValue {
		return invalidValue + why
	}
	return message
}
