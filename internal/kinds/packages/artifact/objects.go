package artifact

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

const blueprintKind = "ResourceGraphDefinition"

// kinds are those that a package can hold, in the order in which they need each other.
var kinds = []schema.GroupVersionKind{
	{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"},
	v1alpha1.GroupVersion.WithKind("Function"),
	v1alpha1.GroupVersion.WithKind(blueprintKind),
	v1alpha1.GroupVersion.WithKind("Operation"),
}

// Holds says whether a package can hold objects of this kind.
func Holds(object *unstructured.Unstructured) bool {
	return slices.Contains(kinds, object.GroupVersionKind())
}

// HoldsKind is Holds without the group and the version.
func HoldsKind(name string) bool {
	return slices.ContainsFunc(kinds, func(kind schema.GroupVersionKind) bool { return kind.Kind == name })
}

// arranged returns the objects as a package has them. The result shares their specs.
func arranged(objects []*unstructured.Unstructured) ([]*unstructured.Unstructured, error) {
	if err := (budget.Limits{}).Check(budget.PackageObjects, len(objects)); err != nil {
		return nil, err
	}
	var all []*unstructured.Unstructured
	for _, object := range objects {
		bare, err := bareOf(object)
		if err != nil {
			return nil, fmt.Errorf("%s %q: %w", quoted(object.GetKind()), quote.Shorten(object.GetName(), maxQuoted), err)
		}
		all = append(all, bare)
	}
	slices.SortFunc(all, byKindAndName)
	for i := 1; i < len(all); i++ {
		if byKindAndName(all[i-1], all[i]) == 0 {
			return nil, fmt.Errorf("%s %q is there twice", all[i].GetKind(), all[i].GetName())
		}
	}
	return nestedFirst(all), nil
}

func byKindAndName(a, b *unstructured.Unstructured) int {
	return cmp.Or(cmp.Compare(slices.Index(kinds, a.GroupVersionKind()), slices.Index(kinds, b.GroupVersionKind())), cmp.Compare(a.GetName(), b.GetName()))
}

// bareOf leaves out what belongs to one server's copy of an object: status, owners, finalizers and the like.
func bareOf(object *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if !Holds(object) {
		return nil, fmt.Errorf("a package holds only CustomResourceDefinitions, and Functions, blueprints and Operations of %s", v1alpha1.GroupVersion)
	}
	if problems := validation.IsDNS1123Subdomain(object.GetName()); len(problems) > 0 {
		return nil, fmt.Errorf("metadata.name: %s", problems[0])
	}
	bare := &unstructured.Unstructured{Object: map[string]any{"spec": object.Object["spec"]}}
	bare.SetGroupVersionKind(object.GroupVersionKind())
	bare.SetName(object.GetName())
	for key, set := range map[string]func(map[string]string){"labels": bare.SetLabels, "annotations": bare.SetAnnotations} {
		if value, _, _ := unstructured.NestedFieldNoCopy(object.Object, "metadata", key); value == nil {
			continue
		}
		values, _, err := unstructured.NestedNullCoercingStringMap(object.Object, "metadata", key)
		if err != nil {
			return nil, fmt.Errorf("metadata.%s must be a map of strings", key)
		}
		delete(values, corev1.LastAppliedConfigAnnotation)
		delete(values, "kcp.io/cluster")
		if len(values) > 0 {
			set(values)
		}
	}
	return bare, nil
}

// nestedFirst moves each blueprint before those that use its kind.
func nestedFirst(objects []*unstructured.Unstructured) (ordered []*unstructured.Unstructured) {
	byKind, seen := map[string][]*unstructured.Unstructured{}, map[*unstructured.Unstructured]bool{}
	for _, object := range objects {
		if kind, _, _ := unstructured.NestedString(object.Object, "spec", "schema", "kind"); object.GetKind() == blueprintKind {
			byKind[kind] = append(byKind[kind], object)
		}
	}
	var add func(*unstructured.Unstructured)
	add = func(object *unstructured.Unstructured) {
		if seen[object] {
			return
		}
		seen[object] = true
		for _, used := range kindsUsedBy(object) {
			for _, other := range byKind[used.Kind] {
				if group, _, _ := unstructured.NestedString(other.Object, "spec", "schema", "group"); cmp.Or(group, engine.DefaultGroup) == used.Group {
					add(other)
				}
			}
		}
		ordered = append(ordered, object)
	}
	for _, object := range objects {
		add(object)
	}
	return ordered
}

func kindsUsedBy(blueprint *unstructured.Unstructured) (used []schema.GroupVersionKind) {
	value, _, _ := unstructured.NestedFieldNoCopy(blueprint.Object, "spec", "resources")
	resources, _ := value.([]any)
	for _, resource := range resources {
		fields, _ := resource.(map[string]any)
		for _, key := range []string{"template", "externalRef", "produced"} {
			if content, has := fields[key].(map[string]any); has {
				used = append(used, (&unstructured.Unstructured{Object: content}).GroupVersionKind())
			}
		}
	}
	return used
}
