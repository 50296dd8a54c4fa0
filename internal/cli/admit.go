package cli

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/storage/names"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// noField is the field of an error that has none.
var noField = (*field.Path)(nil).String()

// offlineSuffix stands for the random end of a generated name.
const offlineSuffix = "xxxxx"

// admit takes a copy of an object through the server's decoding, defaulting and validation, as when kubectl creates it. The result
// can only be used if there are no errors.
func admit(of *kind.Kind, sent *unstructured.Unstructured, size *budget.Bound) (*unstructured.Unstructured, field.ErrorList) {
	object, errs := decodeStrictly(of, sent)
	if object == nil {
		return nil, errs
	}
	if !of.Namespaced() {
		object.SetNamespace("") // as kubectl and the server do
	} else if object.GetNamespace() == "" {
		object.SetNamespace(metav1.NamespaceDefault)
	}
	if prefix := object.GetGenerateName(); object.GetName() == "" && prefix != "" {
		object.SetName(prefix[:min(len(prefix), names.MaxGeneratedNameLength)] + offlineSuffix)
	}
	delete(object.Object, "status") // users can't write it
	errs = append(errs, of.Normalize(context.Background(), object, nil)...)
	if len(errs) > 1 { // one without a field only says that there may be more
		if named := slices.DeleteFunc(slices.Clone(errs), func(err *field.Error) bool { return err.Field == noField }); len(named) > 0 {
			errs = named
		}
	}
	object.SetManagedFields(nil)
	if over := overLimit(highest(size), size, object); over != "" {
		errs = append(errs, field.Forbidden(nil, over))
	}
	return object, errs
}

// highest are the limits on an object's size that no administrator can raise further.
func highest(size *budget.Bound) budget.Limits {
	return budget.Limits{size: cmp.Or(size.Most, size.Default), budget.Values: math.MaxInt}
}

// overLimit is what a server with these limits says of an object's size; empty if it accepts that.
func overLimit(limits budget.Limits, size *budget.Bound, object *unstructured.Unstructured) string {
	if err := kind.CheckSize(limits, size, object); err != nil {
		return err.Error()
	}
	return ""
}

// overDefaultLimits warns of a document that krop only accepts if its administrator has raised a limit.
func (in *inputs) overDefaultLimits(d *document) []problem {
	size := budget.BlueprintBytes
	switch {
	case in.blueprintFor(d.Object.GroupVersionKind()) != nil:
		size = budget.InstanceBytes
	case !isBlueprint(d.Object) && !isFunction(d.Object) && !isOperation(d.Object):
		return nil
	}
	if over := overLimit(nil, size, d.Object); over != "" && overLimit(highest(size), size, d.Object) == "" {
		return []problem{d.warning("", "with its default limits, krop answers: "+over)}
	}
	return nil
}

// decodeStrictly uses the decoder of requests. The object is nil if more is wrong than unknown fields.
func decodeStrictly(of *kind.Kind, sent *unstructured.Unstructured) (*unstructured.Unstructured, field.ErrorList) {
	body, err := sent.MarshalJSON()
	if err != nil {
		return nil, invalidAt(nil, err)
	}
	serializers, object := of.Scope().Serializer, &unstructured.Unstructured{}
	format, _ := runtime.SerializerInfoForMediaType(serializers.SupportedMediaTypes(), runtime.ContentTypeJSON)
	if _, _, err = serializers.DecoderToVersion(format.StrictSerializer, of.GVK().GroupVersion()).Decode(body, nil, object); err == nil {
		return object, nil
	}
	strict, is := runtime.AsStrictDecodingError(err)
	if !is {
		return nil, invalidAt(nil, err)
	}
	var errs field.ErrorList
	for _, cause := range strict.Errors() {
		var name string
		if _, err := fmt.Sscanf(cause.Error(), "unknown field %q", &name); err != nil {
			return nil, invalidAt(nil, strict)
		}
		errs = append(errs, field.Forbidden(field.NewPath(name), "there is no such field"))
	}
	return object, errs
}

func invalidAt(path *field.Path, err error) field.ErrorList {
	return field.ErrorList{field.Invalid(path, field.OmitValueType{}, err.Error())}
}
