package kro

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	kroschema "github.com/kubernetes-sigs/kro/pkg/graph/schema"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

var _ engine.Conversion = &versionConversion{}

// versionConversion converts instances between the current version and earlier ones. Immutable.
type versionConversion struct {
	current string
	steps   map[string]versionSteps // by earlier version
	hash    string
}

type versionSteps struct {
	toCurrent, fromCurrent *conversionStep
	// spec is the schema of the earlier version's fields.
	spec *structuralschema.Structural
}

// conversionStep converts the spec in one direction: it copies it, and sets the fields that the author has written. Those that the other
// version doesn't have are pruned by who validates the result.
type conversionStep struct {
	// graph has no nodes. Its instance is the one that is converted.
	graph   *compiledGraph
	written *template
}

// conversionStep compiles what an author has written for one direction, like the template of a resource whose kind is the other version.
func (c *compilation) conversionStep(path *field.Path, written runtime.RawExtension, from, to *compilation) *conversionStep {
	fields, rejected := c.object(path, written)
	was, err := from.fields.schema()
	if rejected || err != nil {
		return nil
	}
	is, err := to.fields.schema()
	if err != nil {
		return nil
	}
	c.checkCopied(path, is, was, fields)
	schema, err := kroschema.ConvertJSONSchemaPropsToSpecSchema(is)
	if err != nil {
		c.reject(field.Invalid(path, field.OmitValueType{}, err.Error()))
		return nil
	}
	untyped(schema)
	r := &resource{path: path, object: fields, kind: &Kind{Schema: schema}, types: declare("converted", schema)}
	r.ID = "converted"
	of := &compilation{name: c.name, spec: from.spec, limits: c.limits, stage: c.stage, resources: []*resource{r}, isConversion: true}
	checker, err := newChecker(of, was)
	if err != nil {
		c.reject(field.Invalid(path, field.OmitValueType{}, err.Error()))
		return nil
	}
	compiled := &node{}
	checker.compileTemplate(r, compiled, checker.env)
	for _, err := range of.errs {
		err.Field = strings.Replace(err.Field, path.Child("template").String(), path.String(), 1)
		err.Detail = strings.TrimPrefix(err.Detail, fmt.Sprintf("resource %q: ", r.ID))
		c.reject(err)
	}
	return &conversionStep{graph: &compiledGraph{limits: c.limits, instance: checker.instance}, written: compiled.template}
}

// Hash implements engine.Conversion.
func (c *versionConversion) Hash() string { return c.hash }

// Convert implements engine.Conversion.
func (c *versionConversion) Convert(instance *unstructured.Unstructured, version string) (map[string]any, error) {
	from := instance.GroupVersionKind().Version
	steps, known := c.steps[version]
	step := steps.fromCurrent
	if version == c.current {
		steps, known = c.steps[from]
		step = steps.toCurrent
	}
	spec, _ := instance.Object["spec"].(map[string]any)
	spec = runtime.DeepCopyJSON(spec)
	if !known {
		return spec, fmt.Errorf("there is no conversion from version %s to %s", from, version)
	}
	if len(step.written.object) == 0 {
		return spec, nil
	}
	values, err := step.values(instance)
	overwrite(spec, step.written.object, values)
	return spec, err
}

// Default implements engine.Conversion.
func (c *versionConversion) Default(spec map[string]any, version string) {
	defaulting.Default(spec, c.steps[version].spec)
}

// values evaluates what the author has written. Fields that can't be evaluated are omitted. That is no error if the instance doesn't have
// what they read.
func (s *conversionStep) values(instance *unstructured.Unstructured) (map[string]any, error) {
	ev := s.graph.start(instance)
	values := runtime.DeepCopyJSON(s.written.object)
	var failures []error
	err := ev.step("", func() error {
		for _, field := range s.written.fields {
			value, err := ev.convertedValue(field)
			if err == nil {
				err = put(values, field.segments, value)
			}
			if err != nil {
				leaveOut(values, field.segments)
				failures = append(failures, fmt.Errorf("%s: %w", field.path, err))
			}
		}
		return nil
	})
	return values, errors.Join(append(failures, err)...)
}

func (ev *evaluation) convertedValue(field templateField) (any, error) {
	scope := &scope{evaluation: ev}
	result, err := field.expression.eval(scope)
	if err != nil && isMissing(err) {
		return sentinels.Omit{}, nil
	}
	if err != nil {
		return nil, ev.failure("", field.expression, scope, err)
	}
	value, size, err := sized(result, sentinels.Omit{})
	if err == nil {
		err = ev.meter.render(size)
	}
	if err != nil {
		return nil, ev.failed("", field.expression, err)
	}
	return omitNull(value), nil
}

// overwrite sets the fields that the author has written, and removes those that are omitted. Other fields stay, also next to a field
// in an object.
func overwrite(spec, written, values map[string]any) {
	for name := range written {
		value := values[name]
		if below, ok := written[name].(map[string]any); ok {
			object, _ := spec[name].(map[string]any)
			if object == nil {
				object = map[string]any{}
			}
			overwrite(object, below, value.(map[string]any))
			if len(object) == 0 && len(below) > 0 {
				delete(spec, name)
			} else {
				spec[name] = object
			}
			continue
		}
		if value = compacted(value); sentinels.IsOmit(value) {
			delete(spec, name)
		} else {
			spec[name] = value
		}
	}
}
