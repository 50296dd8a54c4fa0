package kro

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

func hostsPath() *field.Path { return field.NewPath("spec", "hosts") }

func (c *compilation) hosts() v1alpha1.Hosts {
	if c.spec.Hosts == nil {
		return v1alpha1.Hosts{}
	}
	return *c.spec.Hosts
}

func (c *compilation) checkHosts() {
	hosts, path := c.hosts(), hostsPath()
	for i, name := range hosts.Names {
		if slices.Index(hosts.Names, name) < i {
			c.reject(field.Duplicate(path.Child("names").Index(i), name))
		}
		if len(validation.IsDNS1123Subdomain(name)) > 0 {
			c.reject(field.Invalid(path.Child("names").Index(i), name, "expected the name of a Host"))
		}
	}
	if len(hosts.Names) == 0 && hosts.Select != "" {
		c.reject(field.Required(path.Child("names"), "select chooses one of them"))
	}
	if hosts.Namespaces != "" {
		c.enum(path.Child("namespaces"), string(hosts.Namespaces), string(v1alpha1.NamespacesAsWritten), string(v1alpha1.NamespacesIsolated))
	}
}

func (c *compilation) unusedHosts() []engine.Warning {
	if c.spec.Hosts == nil || slices.ContainsFunc(c.resources, func(r *resource) bool { return r.Target == v1alpha1.TargetHost }) {
		return nil
	}
	return []engine.Warning{{Field: hostsPath().String(), Message: "no resource has target host: set that, or spec.defaultTarget"}}
}

// hostSelection is spec.hosts, compiled.
type hostSelection struct {
	*expression
	names []string
}

// compileHostSelection returns nil if the blueprint has no expression, or one with errors.
func (x *checker) compileHostSelection() *hostSelection {
	hosts := x.hosts()
	if hosts.Select == "" {
		return nil
	}
	at := site{path: hostsPath().Child("select"), env: x.env, role: "select", only: graph.SchemaVarName}
	source := x.standalone(at, hosts.Select)
	if source == nil {
		return nil
	}
	e := x.compileExpression(at, source)
	if !x.isUntyped(e) && e.output.Kind() != cel.StringKind {
		x.rejectExpression(e, "expected string, found "+typeName(e.output)+e.dynHint("string(%s)"))
	}
	if e.compiled == nil {
		return nil
	}
	return &hostSelection{e.compiled, hosts.Names}
}

// SelectHost implements engine.Evaluation. A missing value is an error, since no controller will set a field of the instance.
func (ev *evaluation) SelectHost() (selected engine.HostSelection, _ error) {
	selection := ev.graph.host
	if selection == nil {
		return selected, nil
	}
	selected.Fields = selection.instanceFields(nil)
	err := ev.step("", func() error {
		value, err := selection.eval(&scope{evaluation: ev})
		if err != nil {
			return fmt.Errorf("no host is selected: %w", err)
		}
		name, _ := value.(types.String)
		if selected.Name = string(name); !slices.Contains(selection.names, selected.Name) {
			return errors.New(engine.UnknownHost(selected.Name, selection.names))
		}
		return nil
	})
	if err != nil {
		return selected, &engine.ExpressionError{Fields: selected.Fields, Message: err.Error(), Cause: err}
	}
	return selected, nil
}

// isIsolated says whether a resource belongs into the consumer's own namespaces on the host. Only a namespace that the author has
// written out is shared, unless the blueprint creates it.
func (c *compilation) isIsolated(r *resource) bool {
	if r.Target != v1alpha1.TargetHost || c.hosts().Namespaces != v1alpha1.NamespacesIsolated {
		return false
	}
	if r.isNamespace() && r.ExternalRef == nil {
		return true
	}
	written := r.literalMetadata("namespace")
	switch {
	case r.isNamespace() && !r.selects():
		written = r.literalMetadata("name")
	case !r.kind.Namespaced:
		return false
	}
	return written == "" || slices.ContainsFunc(c.resources, func(other *resource) bool {
		return other.Target == v1alpha1.TargetHost && other.ExternalRef == nil && other.isNamespace() && other.literalMetadata("name") == written
	})
}

func (r *resource) isNamespace() bool { return r.gvk().Group == "" && r.gvk().Kind == "Namespace" }

// literalMetadata is empty if the field is absent, or has an expression.
func (r *resource) literalMetadata(name string) string {
	value, _, _ := unstructured.NestedString(r.object, "metadata", name)
	if strings.Contains(value, "${") {
		return ""
	}
	return value
}

// shareNamespace sets the policies of an isolated namespace that is a child. Other instances of the consumer may have caused it to be
// created, and may have data in it.
func shareNamespace(node *engine.Node) {
	node.ConflictPolicy = v1alpha1.ConflictAdopt
	if !node.DeletionPolicy.Keeps() {
		node.DeletionPolicy = v1alpha1.DeletionOrphan
	}
}

// templateScope has the variables of a node's template. On a host with isolated namespaces, the instance's namespace is the isolated
// one, so that a subject of a RoleBinding or the DNS name of a Service leads there too. An instance that was moved has the name and the
// namespace of the object that it has taken over.
func (ev *evaluation) templateScope(n *node) *scope {
	if !ev.graph.isolates || n.Target != v1alpha1.TargetHost {
		return &scope{evaluation: ev}
	}
	if ev.schemaOnHost == nil {
		onHost := ev.instance.DeepCopy()
		consumer := logicalcluster.Name(onHost.GetAnnotations()[v1alpha1.AnnotationConsumerCluster])
		onHost.SetNamespace(engine.Isolation{Provider: ev.graph.provider, Consumer: consumer}.Namespace(onHost.GetNamespace()))
		if moved := composite.Moved(onHost); moved != nil && moved.Namespace != "" {
			onHost.SetNamespace(moved.Namespace)
			onHost.SetName(moved.Name)
		}
		ev.schemaOnHost = map[string]any{graph.SchemaVarName: ev.graph.instance.value(withoutStatus(onHost.Object))}
	}
	return &scope{evaluation: ev, local: ev.schemaOnHost}
}
