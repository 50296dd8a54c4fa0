package functionclient

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// extraResources are the requirements in the field that older functions use.
func extraResources(asked *fnv1.Requirements) map[string]*fnv1.ResourceSelector {
	//lint:ignore SA1019 older functions use it
	return asked.GetExtraResources()
}

func sameRequirements(a, b *fnv1.Requirements) bool {
	none := &fnv1.Requirements{}
	return proto.Equal(cmp.Or(a, none), cmp.Or(b, none))
}

// provide replaces the request's resources and schemas by those that the step gets in advance, and those that it has asked for.
func (p *run) provide(request *fnv1.RunFunctionRequest, step engine.Step, asked *fnv1.Requirements) error {
	if err := p.Limits.Check(budget.FunctionRequirements, len(extraResources(asked))+len(asked.GetResources())+len(asked.GetSchemas())); err != nil {
		return err
	}
	extra, err := p.selectAll(extraResources(asked), nil)
	if err != nil {
		return err
	}
	required, err := p.selectAll(asked.GetResources(), step.RequiredResources)
	if err != nil {
		return err
	}
	schemas := map[string]*spec.Schema{}
	maps.Copy(schemas, step.RequiredSchemas)
	for name, selector := range asked.GetSchemas() {
		schemas[name] = p.call.Schemas[schema.FromAPIVersionAndKind(selector.GetApiVersion(), selector.GetKind())]
	}

	to := &packer{run: p}
	//lint:ignore SA1019 older functions use it
	request.ExtraResources = to.resources(extra)
	request.RequiredResources, request.RequiredSchemas = to.resources(required), to.schemas(schemas)
	return to.err
}

// selectAll answers each requirement from the objects that the pipeline reads.
func (p *run) selectAll(asked map[string]*fnv1.ResourceSelector, given map[string][]*unstructured.Unstructured) (map[string][]*unstructured.Unstructured, error) {
	selected := map[string][]*unstructured.Unstructured{}
	maps.Copy(selected, given)
	for _, name := range slices.Sorted(maps.Keys(asked)) {
		selector := asked[name]
		objects, isRead := p.call.Reads[kindOf(selector)]
		if !isRead {
			return nil, fmt.Errorf("it asks for %s, which the pipeline does not read: add an externalRef of this kind to the blueprint, and its id to spec.pipeline.reads",
				text(selector.GetApiVersion()+" "+selector.GetKind()))
		}
		selected[name] = matching(selector, objects)
	}
	return selected, nil
}

func kindOf(selector *fnv1.ResourceSelector) schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(selector.GetApiVersion(), selector.GetKind())
}

// matching selects as an API server would. Without a namespace, a name selects a cluster-scoped object, and labels select in all namespaces.
func matching(selector *fnv1.ResourceSelector, objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	_, byName := selector.GetMatch().(*fnv1.ResourceSelector_MatchName)
	namespace, wanted := selector.GetNamespace(), labels.ValidatedSetSelector(selector.GetMatchLabels().GetLabels())
	return slices.DeleteFunc(slices.Clone(objects), func(object *unstructured.Unstructured) bool {
		if byName {
			return object.GetName() != selector.GetMatchName() || object.GetNamespace() != namespace
		}
		return namespace != "" && object.GetNamespace() != namespace || !wanted.Matches(labels.Set(object.GetLabels()))
	})
}

// packer converts what a request carries. It stops at its first error, and once that is too much: a function can ask for the same many times.
type packer struct {
	*run
	size int
	err  error
}

func (to *packer) add(message proto.Message, err error) bool {
	if to.err = err; err == nil {
		to.size += proto.Size(message)
		to.err = to.checkRequestSize(to.size)
	}
	return to.err == nil
}

func (to *packer) resources(selected map[string][]*unstructured.Unstructured) map[string]*fnv1.Resources {
	packed := make(map[string]*fnv1.Resources, len(selected))
	for name, objects := range selected {
		packed[name] = &fnv1.Resources{}
		for _, object := range objects {
			if to.err != nil {
				return nil
			}
			if resource, err := resourceOf(object); to.add(resource, err) {
				packed[name].Items = append(packed[name].Items, resource)
			}
		}
	}
	return packed
}

func (to *packer) schemas(selected map[string]*spec.Schema) map[string]*fnv1.Schema {
	packed := make(map[string]*fnv1.Schema, len(selected))
	for name, known := range selected {
		if to.err != nil {
			return nil
		}
		if converted, err := schemaOf(known); to.add(converted, err) {
			packed[name] = converted
		}
	}
	return packed
}
