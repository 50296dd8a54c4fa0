package crdimport

import (
	"errors"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// The names of two of Files.
const (
	BlueprintFile = "blueprint.yaml"
	InstanceFile  = "instance.yaml"
)

type testCase struct {
	Blueprint string   `yaml:"blueprint"`
	Instance  string   `yaml:"instance"`
	Schemas   []string `yaml:"schemas,flow"`
	// Objects are those that the instance cannot do without.
	Objects map[string]struct{} `yaml:"objects,omitempty,flow"`
	Expect  struct {
		Children map[string]map[string]any `yaml:"children"`
	} `yaml:"expect"`
}

// Files are the blueprint, an instance, krop's role on the host, and a test case with the definition.
func (o *Offer) Files(instance *unstructured.Unstructured) (files []manifest.File, err error) {
	add := func(name string) func(string, error) {
		return func(text string, failure error) {
			files, err = append(files, manifest.File{Name: name, Text: text}), errors.Join(err, failure)
		}
	}
	add(BlueprintFile)(o.Blueprint())
	add(InstanceFile)(manifest.Encode(instance.Object))
	add("host-role.yaml")(manifest.Encode(o.role()))
	add(manifest.CaseFolder + "/example.case.yaml")(manifest.Encode(o.testCase(instance)))
	add(manifest.CaseFolder + "/crd.yaml")(manifest.Encode(object{
		o.source.GetAPIVersion(), o.source.GetKind(), metadata{Name: o.crd.Name}, map[string]any{"spec": o.source.Object["spec"]},
	}))
	return files, err
}

// testCase expects the consumer's values and the fixed ones in the operator's object.
func (o *Offer) testCase(instance *unstructured.Unstructured) testCase {
	child := specOf(instance)
	if len(o.kind.Root) > 0 {
		child = map[string]any{"spec": child}
	}
	for _, reference := range o.kind.References(child) { // these, and the names of copies, have a hash
		delete(reference.Fields, reference.At[len(reference.At)-1])
	}
	needed := map[string]struct{}{}
	for _, s := range o.sent {
		name, _, _ := unstructured.NestedString(child, s.field...)
		if s.field != nil {
			unstructured.RemoveNestedField(child, s.field...)
		}
		if !s.optional && (s.field == nil || name != "") {
			needed[s.id] = struct{}{}
		}
	}
	merge(child, runtime.DeepCopyJSON(o.fixed.Object))
	for _, s := range o.sent {
		if s.namespace != nil {
			unstructured.RemoveNestedField(child, s.namespace...)
		}
	}
	dropEmpty(child)
	child["kind"] = o.crd.Spec.Names.Kind
	c := testCase{Blueprint: "../" + BlueprintFile, Instance: "../" + InstanceFile, Schemas: []string{"crd.yaml"}, Objects: needed}
	c.Expect.Children = map[string]map[string]any{mainID: child}
	return c
}

func merge(into, from map[string]any) {
	for name, value := range from {
		present, isPresent := into[name].(map[string]any)
		if below, isObject := value.(map[string]any); isObject && isPresent {
			merge(present, below)
		} else {
			into[name] = value
		}
	}
}

// dropEmpty removes the objects that say nothing, since defaults may fill them.
func dropEmpty(object map[string]any) {
	for name, value := range object {
		if below, isObject := value.(map[string]any); isObject {
			dropEmpty(below)
			if len(below) == 0 {
				delete(object, name)
			}
		}
	}
}

// role has no binding: only the provider knows who krop is on the host.
func (o *Offer) role() object {
	rules := []rbacv1.PolicyRule{{
		APIGroups: []string{o.crd.Spec.Group}, Resources: []string{o.crd.Spec.Names.Plural},
		Verbs: []string{"get", "list", "watch", "create", "update", "patch", "delete"},
	}}
	// The operator of a cluster-scoped kind may write its Secret into an isolated namespace.
	if _, writesSecret := o.taken.Spec.Properties[composite.ConnectionField]; o.isNamespaced() || writesSecret {
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"get", "create"}})
	}
	read, written := sets.New[string](), sets.New[string]()
	for _, c := range o.copies {
		read.Insert(strings.ToLower(c.kind) + "s")
	}
	for _, s := range o.sent {
		written.Insert(strings.ToLower(s.kind) + "s")
	}
	if read = read.Difference(written); len(read) > 0 {
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: sets.List(read), Verbs: []string{"get", "list", "watch"}})
	}
	if len(written) > 0 {
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: sets.List(written), Verbs: rules[0].Verbs})
	}
	return object{rbacv1.SchemeGroupVersion.String(), "ClusterRole", metadata{Name: "krop-" + o.name()}, map[string]any{"rules": lines(rules...)}}
}
