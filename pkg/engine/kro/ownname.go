package kro

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/cel-go/cel"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/engine"
)

// ownVariable is the variable by which a template reads its object's final name. The id of a resource with forEach is a list.
func (n *node) ownVariable() string {
	if n.Collection {
		return graph.EachVarName
	}
	return string(n.ID)
}

// templateSite returns the site of a template's expressions, without a path.
func templateSite(r *resource, n *node, env *cel.Env) site {
	at := site{resource: r, env: env, local: axisNames(r)}
	if isAbsent(r.Template) {
		return at
	}
	if at.own = n.ownVariable(); n.Collection {
		if extended, err := env.Extend(cel.Variable(at.own, r.types.object())); err == nil {
			at.env = extended
		}
	}
	return at
}

// unreadableOwn says why a template can't read its own object in this way; it is empty if it can.
func (e *checked) unreadableOwn(name string) string {
	if name != e.own || slices.ContainsFunc(e.chains, func(chain path) bool { return chain.root == name && !isIdentity(chain.String()) }) {
		return fmt.Sprintf("a resource can't read itself, except for %[1]s.%[2]s and %[1]s.%[3]s", e.own, namePath, namespacePath)
	}
	return ""
}

func isIdentity(path string) bool { return path == namePath || path == namespacePath }

// checkOwnName says whether the expression of a field reads its own object. That is no resource to wait for.
func (x *checker) checkOwnName(e *checked, path string) bool {
	if e.compiled == nil || !slices.Contains(e.names, e.own) {
		return false
	}
	if isIdentity(path) {
		x.rejectExpression(e, "a resource can't read itself in its name or namespace")
	}
	e.compiled.references = slices.DeleteFunc(slices.Clone(e.names), func(name string) bool { return name == e.own })
	return true
}

// NameWith takes the function by which the planner names children.
func (ev *evaluation) NameWith(final func(*engine.Node, types.NamespacedName) (types.NamespacedName, error)) {
	ev.finalName = final
}

// withOwnName returns a scope that also has the final name of an object whose name and namespace are rendered.
func (ev *evaluation) withOwnName(n *node, outer *scope, object *unstructured.Unstructured) (*scope, error) {
	if ev.finalName == nil {
		return nil, errors.New("the final name of a child is only known in a plan")
	}
	written := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
	if n.Namespaced && written.Namespace == "" {
		written.Namespace = ev.instance.GetNamespace()
	}
	final, err := ev.finalName(&n.Node, written)
	if err != nil {
		return nil, err
	}
	own := &unstructured.Unstructured{}
	own.SetName(final.Name)
	_ = unstructured.SetNestedField(own.Object, final.Namespace, "metadata", "namespace") // also if it is empty: nobody would set it later
	inner := ev.scopeOf(n, n.ownVariable(), own)
	maps.Copy(inner.local, outer.local)
	return inner, nil
}
