package kro

import (
	"errors"

	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Status implements engine.Evaluation.
func (ev *evaluation) Status() (fields map[string]any, pending []*engine.Waiting, err error) {
	err = ev.step("", func() error {
		fields, pending, err = ev.statusFields()
		return err
	})
	return fields, pending, err
}

func (ev *evaluation) statusFields() (map[string]any, []*engine.Waiting, error) {
	object := runtime.DeepCopyJSON(ev.graph.status.object)
	var pending []*engine.Waiting
	var failures []error
	for _, field := range ev.graph.status.fields {
		value, err := ev.statusValue(field)
		if err == nil {
			err = ev.checkState(field, value)
		}
		if err == nil {
			err = put(object, field.segments, value)
		}
		if err == nil {
			continue
		}
		leaveOut(object, field.segments)
		var waiting *engine.Waiting
		switch {
		case errors.As(err, &waiting):
			pending = append(pending, waiting)
		case !errors.Is(err, errIgnored):
			failures = append(failures, err)
		}
	}
	status, ok := compacted(object["status"]).(map[string]any)
	if !ok {
		status = map[string]any{}
	}
	return status, distinct(pending), errors.Join(failures...)
}

// errIgnored means that a status field reads an ignored resource. The field is omitted, and the instance doesn't wait for it.
var errIgnored = errors.New("reads an ignored resource")

func (ev *evaluation) statusValue(field templateField) (any, error) {
	for _, name := range field.expression.references {
		id := v1alpha1.NodeID(name)
		if s := ev.states[id]; s != nil && s.isLeftOut() {
			return nil, errIgnored
		}
	}
	if err := ev.meter.project(0); err != nil { // no room for another field
		return nil, ev.failed("", field.expression, err)
	}
	scope := &scope{evaluation: ev}
	result, err := field.expression.eval(scope)
	if err != nil {
		return nil, ev.failure("", field.expression, scope, err)
	}
	value, size, err := field.statusOf(result)
	if err == nil {
		err = ev.meter.project(size)
	}
	if err != nil {
		return nil, ev.failed("", field.expression, err)
	}
	return omitNull(value), nil
}

// leaveOut marks the value at a place of the template as omitted.
func leaveOut(object map[string]any, segments []fieldpath.Segment) {
	_ = put(object, segments, sentinels.Omit{}) // the path is the template's own, so that it can't fail
}

// compacted is a value without omitted fields and without objects that have no others. A list with such an element is
// omitted as a whole: the other elements would change their places.
func compacted(value any) any {
	switch v := value.(type) {
	case map[string]any:
		before := len(v)
		for key, element := range v {
			if v[key] = compacted(element); sentinels.IsOmit(v[key]) {
				delete(v, key)
			}
		}
		if before > 0 && len(v) == 0 {
			return sentinels.Omit{}
		}
	case []any:
		for i, element := range v {
			if v[i] = compacted(element); sentinels.IsOmit(v[i]) {
				return sentinels.Omit{}
			}
		}
	}
	return value
}

// distinct removes duplicates and keeps the order.
func distinct(pending []*engine.Waiting) []*engine.Waiting {
	seen := make(map[string]bool, len(pending))
	var out []*engine.Waiting
	for _, waiting := range pending {
		if text := waiting.String(); !seen[text] {
			seen[text] = true
			out = append(out, waiting)
		}
	}
	return out
}
