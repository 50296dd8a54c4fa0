package kind

import (
	"context"
	"fmt"
	"maps"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/engine/kro"
)

// structural is the kind's schema at work: it does to unstructured objects what decoding into a Go
// type does to others.
type structural struct {
	gvk    schema.GroupVersionKind
	schema *structuralschema.Structural
}

func (k *Kind) buildSchema() error {
	written, err := k.openAPISchema()
	if err != nil {
		return err
	}
	root, err := structuralschema.NewStructural(written)
	if err != nil {
		return fmt.Errorf("converting the schema: %w", err)
	}
	root = root.DeepCopy() // defaults are shared with the definition, and are pruned next
	if err := defaulting.PruneDefaults(root); err != nil {
		return fmt.Errorf("pruning defaults: %w", err)
	}
	k.schema = &structural{gvk: k.GVK(), schema: root}
	return nil
}

// openAPISchema is the version's schema in the form that apiextensions-apiserver works with. krop's own status fields have no schema there:
// krop makes them from Go types, so that they are valid, and they would take more time and memory than all others.
func (k *Kind) openAPISchema() (*apiextensions.JSONSchemaProps, error) {
	root := *k.version.Schema.OpenAPIV3Schema
	if status, ok := root.Properties["status"]; ok {
		root.Properties, status.Properties = maps.Clone(root.Properties), maps.Clone(status.Properties)
		for _, own := range kro.OwnStatusFields() {
			if _, ok := status.Properties[own]; ok {
				status.Properties[own] = apiextensionsv1.JSONSchemaProps{XPreserveUnknownFields: ptr.To(true)}
			}
		}
		root.Properties["status"] = status
	}
	internal := &apiextensions.CustomResourceValidation{}
	if err := definitions.Convert(&apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &root}, internal, nil); err != nil {
		return nil, fmt.Errorf("converting the schema: %w", err)
	}
	return internal.OpenAPIV3Schema, nil
}

// Default fills in defaults, of objects of the kind only.
func (s *structural) Default(in runtime.Object) {
	if object, ok := in.(runtime.Unstructured); ok && s.describes(in) {
		defaulting.Default(object.UnstructuredContent(), s.schema)
	}
}

var _ runtime.ObjectDefaulter = &structural{}

func (s *structural) describes(object runtime.Object) bool {
	return object.GetObjectKind().GroupVersionKind().GroupKind() == s.gvk.GroupKind()
}

// coercion is how strictly objects are made to fit. The zero value is for what comes from clients.
type coercion struct {
	// isStored says that krop has stored the object. Then its metadata stays as it is, and malformed metadata of embedded objects is
	// dropped.
	isStored bool
	// reportUnknown asks for the paths of what was pruned.
	reportUnknown bool
}

// coerce prunes unknown fields and nulls that aren't allowed, and checks the metadata, at the root and
// of embedded objects. Objects of other kinds (DeleteOptions pass through here too) only have their metadata checked.
func (s *structural) coerce(object *unstructured.Unstructured, how coercion) (unknown []string, err error) {
	kind, apiVersion, err := typeOf(object)
	if err != nil {
		return nil, err
	}
	metadata, hasMetadata := object.Object["metadata"]
	if hasMetadata && !how.isStored {
		if metadata, unknown, err = checkedMetadata(object, how); err != nil {
			return nil, err
		}
	}
	if s.describes(object) {
		pruned, err := s.prune(object.Object, how)
		if err != nil {
			return nil, err
		}
		unknown = append(unknown, pruned...)
	}
	// Pruning knows nothing of these three: put them back.
	restoreType(object, kind, apiVersion)
	if hasMetadata {
		object.Object["metadata"] = metadata
	}
	return unknown, nil
}

// checkedMetadata is the metadata with the fields that it can have.
func checkedMetadata(object *unstructured.Unstructured, how coercion) (metadata any, unknown []string, err error) {
	typed, _, unknown, err := objectmeta.GetObjectMetaWithOptions(object.Object, objectmeta.ObjectMetaOptions{ReturnUnknownFieldPaths: how.reportUnknown})
	if err != nil {
		return nil, nil, err
	}
	checked := map[string]any{}
	err = objectmeta.SetObjectMeta(checked, typed)
	return checked["metadata"], unknown, err
}

func (s *structural) prune(content map[string]any, how coercion) (unknown []string, err error) {
	unknown = pruning.PruneWithOptions(content, s.schema, true, structuralschema.UnknownFieldPathOptions{
		TrackUnknownFieldPaths: how.reportUnknown,
	})
	defaulting.PruneNonNullableNullsWithoutDefaults(content, s.schema)

	failure, embedded := objectmeta.CoerceWithOptions(nil, content, s.schema, false, objectmeta.CoerceOptions{
		DropInvalidFields:       how.isStored,
		ReturnUnknownFieldPaths: how.reportUnknown,
	})
	if failure != nil {
		return nil, failure
	}
	return append(unknown, embedded...), nil
}

func typeOf(object *unstructured.Unstructured) (kind, apiVersion string, err error) {
	if kind, _, err = unstructured.NestedString(object.Object, "kind"); err != nil {
		return "", "", err
	}
	if apiVersion, _, err = unstructured.NestedString(object.Object, "apiVersion"); err != nil {
		return "", "", err
	}
	if _, err := schema.ParseGroupVersion(apiVersion); err != nil {
		return "", "", err
	}
	return kind, apiVersion, nil
}

func restoreType(object *unstructured.Unstructured, kind, apiVersion string) {
	if kind != "" {
		object.SetKind(kind)
	}
	if apiVersion != "" {
		object.SetAPIVersion(apiVersion)
	}
}

// Normalize prunes the object, fills in defaults, and validates spec, status and the kind's rules. old is the stored object, or nil on
// create: rules may compare with it, and what was invalid before and hasn't changed is accepted.
func (k *Kind) Normalize(ctx context.Context, object, old *unstructured.Unstructured) field.ErrorList {
	if _, err := k.schema.coerce(object, coercion{}); err != nil {
		return field.ErrorList{field.Invalid(nil, object.GetName(), err.Error())}
	}
	k.schema.Default(object)
	if old == nil {
		return k.strategy.Validate(ctx, object)
	}
	return k.strategy.ValidateUpdate(ctx, object, old)
}

// Prepare prunes an object and fills in its defaults, as decoding a request does. It returns the fields that the kind doesn't have.
func (k *Kind) Prepare(object *unstructured.Unstructured) (unknown []string, err error) {
	if unknown, err = k.schema.coerce(object, coercion{reportUnknown: true}); err == nil {
		k.schema.Default(object)
	}
	return unknown, err
}

// NormalizeStatus is Normalize for the status that krop gives an object after the store has validated what the user has sent. Nothing
// else is looked at: no rule of the kind reads status, since its author can't write one there.
func (k *Kind) NormalizeStatus(object, old *unstructured.Unstructured) field.ErrorList {
	status, found := object.Object["status"]
	if !found {
		return nil
	}
	path, schema := field.NewPath("status"), k.schema.schema.Properties["status"]
	if _, err := k.schema.prune(map[string]any{"status": status}, coercion{}); err != nil {
		return field.ErrorList{field.Invalid(path, field.OmitValueType{}, err.Error())}
	}
	defaulting.Default(status, &schema)
	if old == nil {
		return ordered(validation.ValidateCustomResource(path, status, k.statusValidator))
	}
	return ordered(validation.ValidateCustomResourceUpdate(path, status, old.Object["status"], k.statusValidator, validation.WithRatcheting(nil)))
}

// Adopt returns an object that was stored under an earlier schema of the kind as if it had just been read with this one. It may change the
// argument.
func (k *Kind) Adopt(stored *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	adopted, err := k.all.read(stored)
	if err != nil {
		return nil, err
	}
	k.all.stored().schema.Default(adopted)
	return adopted, nil
}
