package functionclient

import (
	"encoding/json"
	"fmt"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/types/known/structpb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/engine"
)

func encodeObserved(call *engine.Call) (_ []byte, err error) {
	observed := &fnv1.State{Resources: make(map[string]*fnv1.Resource, len(call.Children))}
	if observed.Composite, err = resourceOf(call.Instance); err != nil {
		return nil, err
	}
	observed.Composite.ConnectionDetails = call.Details
	for key, child := range call.Children {
		if observed.Resources[key], err = resourceOf(child); err != nil {
			return nil, err
		}
		observed.Resources[key].ConnectionDetails = call.ChildDetails[key]
	}
	return encode(&fnv1.RunFunctionRequest{Observed: observed})
}

// firstRequest has what a step gets in its first call, except for required resources and schemas.
func (p *run) firstRequest(step engine.Step) (*fnv1.RunFunctionRequest, error) {
	request := &fnv1.RunFunctionRequest{Desired: p.desired, Context: p.context, Credentials: map[string]*fnv1.Credentials{}}
	for name, data := range step.Credentials {
		request.Credentials[name] = &fnv1.Credentials{Source: &fnv1.Credentials_CredentialData{CredentialData: &fnv1.CredentialData{Data: data}}}
	}
	if step.Input == nil {
		return request, nil
	}
	request.Input = &structpb.Struct{}
	if err := request.Input.UnmarshalJSON(step.Input); err != nil {
		return nil, fmt.Errorf("the step's input can't be sent: %w", err)
	}
	return request, nil
}

func resourceOf(object *unstructured.Unstructured) (*fnv1.Resource, error) {
	encoded, err := structpb.NewStruct(object.Object)
	if err != nil { // its message may quote a value of a Secret
		return nil, fmt.Errorf("%s %q can't be sent: it has a value that is not JSON", object.GetKind(), object.GetName())
	}
	return &fnv1.Resource{Resource: encoded}, nil
}

// schemaOf is empty for nil, which says that the kind is not known.
func schemaOf(known *spec.Schema) (*fnv1.Schema, error) {
	if known == nil {
		return &fnv1.Schema{}, nil
	}
	encoded := &structpb.Struct{}
	data, err := json.Marshal(known)
	if err == nil {
		err = encoded.UnmarshalJSON(data)
	}
	if err != nil {
		return nil, fmt.Errorf("a schema can't be sent: %w", err)
	}
	return &fnv1.Schema{OpenapiV3: encoded}, nil
}
