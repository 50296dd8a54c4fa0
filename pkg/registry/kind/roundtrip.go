package kind

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// roundTripTime bounds how long conversions are checked. An instance takes less than a millisecond.
const roundTripTime = 2 * time.Second

// CheckRoundTrips converts instances between the blueprint's apiVersion and each earlier version, and back: made-up ones, and those that are
// given. It reports the first value for each version that is lost or changed. checked is how many of the given ones there was time for.
func CheckRoundTrips(ctx context.Context, schema *v1alpha1.Schema, program *engine.Program, instances []unstructured.Unstructured) (errs field.ErrorList, checked int) {
	if len(schema.PreviousVersions) == 0 {
		return nil, len(instances)
	}
	of, err := Of(program)
	if err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "schema"), field.OmitValueType{}, err.Error())}, 0
	}
	ctx, cancel := context.WithTimeout(ctx, roundTripTime)
	defer cancel()
	for _, earlier := range of.all.kinds[1:] {
		loss := earlier.lossOfExamples(ctx)
		for checked = 0; checked < len(instances) && loss == "" && ctx.Err() == nil; checked++ {
			loss = earlier.lossOf(&instances[checked])
		}
		if loss != "" {
			errs = append(errs, field.Invalid(engine.VersionPath(schema, earlier.version.Name).Child("conversion"), field.OmitValueType{}, loss))
		}
	}
	return errs, checked
}

func (k *Kind) lossOfExamples(ctx context.Context) string {
	for _, from := range []*Kind{k, k.all.stored()} {
		spec, hasSpec := from.schema.schema.Properties["spec"]
		if !hasSpec {
			continue
		}
		for _, example := range crdschema.Samples(&spec) {
			if ctx.Err() != nil {
				return ""
			}
			object := &unstructured.Unstructured{Object: map[string]any{"spec": example, "metadata": map[string]any{"name": "example"}}}
			object.SetGroupVersionKind(from.GVK())
			if from.Namespaced() {
				object.SetNamespace("example")
			}
			from.schema.Default(object)
			if len(from.validateSpec(ctx, object, nil)) > 0 {
				continue
			}
			if loss := k.loss(object); loss != "" {
				return loss
			}
		}
	}
	return ""
}

// lossOf is loss for an instance that exists. If it is of a version that the kind no longer has, there is none.
func (k *Kind) lossOf(instance *unstructured.Unstructured) string {
	if k.all.named(instance.GroupVersionKind().Version) == nil {
		return ""
	}
	if loss := k.loss(instance); loss != "" {
		return fmt.Sprintf("%s %s: %s", instance.GetKind(), instance.GetName(), loss)
	}
	return ""
}

// loss converts an object between this version and the stored one, in the direction that the object's version allows, and back. What an
// earlier version has must all come back. It may lack fields of the stored version, which updates keep, but it must not change any.
func (k *Kind) loss(object *unstructured.Unstructured) string {
	from, to := k, k.all.stored()
	isEarlier := object.GroupVersionKind().Version == k.version.Name
	if !isEarlier {
		from, to = to, from
	}
	there, err := to.Convert(object)
	if err != nil {
		return fmt.Sprintf("it can't be converted to %s: %v; the example is %s", to.version.Name, err, shown(object))
	}
	back, err := from.convert(there)
	if err != nil {
		return fmt.Sprintf("it can't be converted back from %s: %v; the example is %s", to.version.Name, err, shown(object))
	}
	path, was, is := difference(field.NewPath("spec"), object.Object["spec"], back.Object["spec"], isEarlier)
	if path == nil {
		return ""
	}
	return fmt.Sprintf("%s is %s, and %s after a conversion to %s and back; the example is %s", path, asText(was), asText(is), to.version.Name, shown(object))
}

// difference finds a value that has changed. Missing ones count if all must be there. Additional ones don't count.
func difference(path *field.Path, was, is any, all bool) (at *field.Path, before, after any) {
	if is == nil && !all || equality.Semantic.DeepEqual(was, is) {
		return nil, nil, nil
	}
	fields, remaining := asObject(was), asObject(is)
	if fields == nil || remaining == nil {
		return path, was, is
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if at, before, after := difference(path.Child(name), fields[name], remaining[name], all); at != nil {
			return at, before, after
		}
	}
	return nil, nil, nil
}

func shown(object *unstructured.Unstructured) string { return asText(object.Object["spec"]) }

func asText(value any) string {
	if value == nil {
		return "missing"
	}
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Sprint(value)
	}
	return budget.Cut(string(text), 1)
}
