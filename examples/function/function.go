package main

import (
	"context"
	"encoding/json"
	"maps"
	"net/netip"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/types/known/structpb"
)

// network and configMap have the fields that the function reads.
type network struct {
	Metadata struct{ Name string }
	Spec     struct {
		Range   netip.Prefix
		Subnets map[string]int
	}
}

type configMap struct {
	Data struct{ Range netip.Prefix }
}

type allocator struct {
	fnv1.UnimplementedFunctionRunnerServiceServer
}

// RunFunction passes on what earlier steps have returned, and adds a ConfigMap for each subnet.
func (allocator) RunFunction(_ context.Context, request *fnv1.RunFunctionRequest) (*fnv1.RunFunctionResponse, error) {
	response := &fnv1.RunFunctionResponse{
		Meta:    &fnv1.ResponseMeta{Tag: request.GetMeta().GetTag()},
		Context: request.GetContext(),
		Desired: &fnv1.State{Composite: request.GetDesired().GetComposite(), Resources: map[string]*fnv1.Resource{}},
	}
	maps.Copy(response.Desired.Resources, request.GetDesired().GetResources())
	if err := compose(request.GetObserved(), response.Desired); err != nil {
		// A fatal result rejects the consumer's request. An error of gRPC would say that the function is unavailable.
		response.Results = []*fnv1.Result{{Severity: fnv1.Severity_SEVERITY_FATAL, Message: err.Error()}}
	}
	return response, nil
}

func compose(observed, desired *fnv1.State) error {
	instance, err := decode[network](observed.GetComposite())
	if err != nil {
		return err
	}
	existing := map[string]netip.Prefix{}
	for name := range instance.Spec.Subnets {
		if child, found := observed.GetResources()[name]; found {
			subnet, err := decode[configMap](child)
			if err != nil {
				return err
			}
			existing[name] = subnet.Data.Range
		}
	}
	subnets, err := allocate(instance.Spec.Range, instance.Spec.Subnets, existing)
	if err != nil {
		return err
	}
	for name, subnet := range subnets {
		object, err := structpb.NewStruct(map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap",
			"metadata": map[string]any{"name": instance.Metadata.Name + "-subnet-" + name},
			"data":     map[string]any{"range": subnet.String()},
		})
		if err != nil {
			return err
		}
		desired.Resources[name] = &fnv1.Resource{Resource: object}
	}
	composite := desired.GetComposite().GetResource().AsMap()
	status, _ := composite["status"].(map[string]any)
	if status == nil {
		status = map[string]any{}
	}
	status["allocated"], composite["status"] = len(subnets), status
	desired.Composite = &fnv1.Resource{Ready: desired.GetComposite().GetReady()}
	desired.Composite.Resource, err = structpb.NewStruct(composite)
	return err
}

func decode[T network | configMap](resource *fnv1.Resource) (object T, err error) {
	raw, err := resource.GetResource().MarshalJSON()
	if err == nil {
		err = json.Unmarshal(raw, &object)
	}
	return object, err
}
