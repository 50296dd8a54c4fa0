package kro

import (
	"github.com/google/cel-go/cel"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// compileRepeatOn returns the expression of a resource's repeatOn, if it has one.
func (x *checker) compileRepeatOn(r *resource, n *node, env *cel.Env) []*checked {
	path := r.path.Child("repeatOn")
	switch {
	case r.RepeatOn == "":
		return nil
	case isAbsent(r.Template) || r.UpdatePolicy != v1alpha1.UpdateRunOnce || r.BeforeDeletion != nil:
		x.reject(field.Forbidden(path, x.about(r, "", "only a template with updatePolicy: RunOnce can be repeated, and no last step")))
		return nil
	}
	n.repeatOn.text = r.RepeatOn
	e := x.compileText(site{resource: r, path: path, env: env, role: "repeatOn", local: axisNames(r)}, r.RepeatOn)
	if e == nil {
		return nil
	}
	n.repeatOn.expression = e.compiled
	return []*checked{e}
}

func (ev *evaluation) renderRepeatOn(n *node, scope *scope, run *unstructured.Unstructured) error {
	if n.repeatOn.text == "" {
		return nil
	}
	result, err := ev.renewOn(n, n.repeatOn, scope)
	if err != nil {
		return err
	}
	engine.PlanRepetition(run, result)
	return ev.meter.render(len(result))
}
