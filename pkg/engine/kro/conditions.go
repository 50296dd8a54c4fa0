package kro

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	krolibrary "github.com/kubernetes-sigs/kro/pkg/cel/library"
	"github.com/kubernetes-sigs/kro/pkg/graph"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// reservedConditions are the types of krop's own conditions, which authors can't use.
var reservedConditions = map[string]bool{v1alpha1.ConditionProgressing: true, v1alpha1.ConditionSynced: true}

// kroConditions maps condition types that authors can read in kro to krop's conditions with the same meaning.
var kroConditions = map[string]string{
	"InstanceManaged": v1alpha1.ConditionSynced,
	"GraphResolved":   v1alpha1.ConditionSynced,
	"ResourcesReady":  v1alpha1.ConditionReady,
	"WatchesHealthy":  v1alpha1.ConditionSynced,
}

// Conditions implements engine.Evaluation.
func (ev *evaluation) Conditions(own []engine.Condition) (conditions []engine.Condition, pending []*engine.Waiting, err error) {
	err = ev.step("", func() error {
		conditions, pending, err = ev.authorsConditions(own)
		return err
	})
	return conditions, pending, err
}

func (ev *evaluation) authorsConditions(own []engine.Condition) ([]engine.Condition, []*engine.Waiting, error) {
	scope := &scope{evaluation: ev, local: map[string]any{
		graph.SchemaVarName:       ev.withConditions(own),
		krolibrary.RuntimeVarName: krolibrary.RuntimeSingleton,
	}}
	var out []engine.Condition
	var pending []*engine.Waiting
	var failures []error
	for _, e := range ev.graph.conditions {
		conditions, err := ev.guardedCondition(e, scope)
		var waiting *engine.Waiting
		switch {
		case errors.As(err, &waiting):
			pending = append(pending, waiting)
		case err != nil:
			failures = append(failures, err)
		}
		out = append(out, conditions...)
	}
	kept, duplicates := unique(out)
	for _, name := range duplicates {
		failures = append(failures, &engine.ExpressionError{Message: fmt.Sprintf("condition type %q is reserved or given more than once", name)})
	}
	return kept, distinct(pending), errors.Join(failures...)
}

// guardedCondition returns Ready=Unknown with the error of an expression that gives Ready, so that an instance is not ready before its
// author says so. That needs the type before the evaluation.
func (ev *evaluation) guardedCondition(e *expression, scope *scope) ([]engine.Condition, error) {
	conditions, err := ev.condition(e, scope)
	isReady := func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionReady }
	switch {
	case e.givesReady && err != nil:
		unknown := engine.UnknownCondition("", err.Error())
		unknown.Type = v1alpha1.ConditionReady
		return []engine.Condition{*unknown}, err
	case !e.givesReady && slices.ContainsFunc(conditions, isReady):
		return slices.DeleteFunc(conditions, isReady), ev.failed("", e, errors.New(`condition type "Ready" must be a literal`))
	default:
		return conditions, err
	}
}

func (ev *evaluation) condition(e *expression, scope *scope) ([]engine.Condition, error) {
	result, err := e.eval(scope)
	if err != nil {
		return nil, ev.failure("", e, scope, err)
	}
	if one, ok := asCondition(result); ok {
		return []engine.Condition{one}, nil
	}
	list, ok := result.(traits.Lister)
	if !ok {
		return nil, ev.failed("", e, fmt.Errorf("it gives %s, expected a condition or a list of conditions", result.Type().TypeName()))
	}
	var out []engine.Condition
	for it := list.Iterator(); it.HasNext() == types.True; {
		element := it.Next()
		one, ok := asCondition(element)
		if !ok {
			return nil, ev.failed("", e, fmt.Errorf("it gives a list with %s, expected conditions", element.Type().TypeName()))
		}
		if out = append(out, one); len(out) > maxConditions {
			return nil, ev.failed("", e, fmt.Errorf("it gives more than %d conditions", maxConditions))
		}
	}
	return out, nil
}

// maxConditions is the maximum number of conditions per expression. People read them.
const maxConditions = 100

func asCondition(value ref.Val) (engine.Condition, bool) {
	c, ok := value.Value().(*krolibrary.Condition)
	if !ok {
		return engine.Condition{}, false
	}
	return engine.Condition{Type: c.ConditionType, Status: c.Status, Reason: c.Reason, Message: c.Message}, true
}

// withConditions returns the instance with krop's own conditions, which only expressions of conditions can read.
func (ev *evaluation) withConditions(own []engine.Condition) any {
	object := withoutStatus(ev.instance.Object)
	list := make([]any, 0, 2*len(own))
	for _, c := range own {
		list = append(list, asMap(c, c.Type))
		for name, same := range kroConditions {
			if same == c.Type {
				list = append(list, asMap(c, name))
			}
		}
	}
	object["status"] = map[string]any{"conditions": list}
	return ev.graph.instance.value(object)
}

func asMap(c engine.Condition, name string) map[string]any {
	return map[string]any{"type": name, "status": c.Status, "reason": c.Reason, "message": c.Message}
}

// unique removes conditions of reserved types, and all conditions that share a type.
func unique(conditions []engine.Condition) (kept []engine.Condition, rejected []string) {
	count := make(map[string]int, len(conditions))
	for _, c := range conditions {
		count[c.Type]++
	}
	for _, c := range conditions {
		switch {
		case count[c.Type] == 1 && !reservedConditions[c.Type]:
			kept = append(kept, c)
		case count[c.Type] > 0:
			rejected = append(rejected, c.Type)
			count[c.Type] = 0
		}
	}
	return kept, rejected
}
