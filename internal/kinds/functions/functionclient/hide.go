package functionclient

import (
	"cmp"
	"errors"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

// redacted removes the values of Secrets from the messages of an exchange. A template that fails quotes what it has rendered.
func (p *run) redacted(answer reply, err error) (reply, error) {
	secrets := redact.Lazy(func(r *redact.Redactor) {
		addSentSecrets(r, p.call)
		addDesiredSecrets(r, p.desired)
		addDesiredSecrets(r, answer.GetDesired())
	})
	secrets.Marker = p.marker
	for _, result := range answer.GetResults() {
		result.Message = secrets.Text(result.GetMessage())
	}
	for _, condition := range answer.GetConditions() {
		condition.Message = new(secrets.Text(condition.GetMessage()))
	}
	if problem, is := errors.AsType[*Problem](err); is && problem.Cause != nil {
		hidden := *problem
		cause := problem.Cause.Error()
		if shown := secrets.Text(cause); shown != cause {
			hidden.Cause = errors.New(shown)
		}
		err = hidden.with(secrets.Text(cmp.Or(problem.wholeDetail, problem.Detail)))
	}
	return answer, err
}

// addSentSecrets adds those of all steps, since one may pass a value on to the next.
func addSentSecrets(r *redact.Redactor, call *engine.Call) {
	r.AddData(call.Details)
	for _, details := range call.ChildDetails {
		r.AddData(details)
	}
	for _, child := range call.Children {
		r.AddSecrets(child)
	}
	for _, objects := range call.Reads {
		r.AddSecrets(objects...)
	}
	for _, step := range call.Steps {
		for _, data := range step.Credentials {
			r.AddData(data)
		}
		for _, objects := range step.RequiredResources {
			r.AddSecrets(objects...)
		}
	}
}

func addDesiredSecrets(r *redact.Redactor, desired *fnv1.State) {
	r.AddData(desired.GetComposite().GetConnectionDetails())
	for _, resource := range desired.GetResources() {
		if object := resource.GetResource(); object.GetFields()["kind"].GetStringValue() == "Secret" {
			r.AddSecrets(&unstructured.Unstructured{Object: object.AsMap()})
		}
	}
}
