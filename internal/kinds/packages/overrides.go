package packages

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func overridesOf(p *v1alpha1.Package) []v1alpha1.FunctionOverride {
	if p.Spec.Overrides == nil {
		return nil
	}
	return p.Spec.Overrides.Functions
}

// overrideIn is nil if a Package has none for a Function.
func overrideIn(p *v1alpha1.Package, name string) *v1alpha1.FunctionRuntime {
	for _, override := range overridesOf(p) {
		if override.Name == name {
			return &override.Runtime
		}
	}
	return nil
}

// override applies spec.overrides to a Function. Packages that share it must want the same, so all take that of the first by name.
func (in *installation) override(it *item, name string) error {
	sharers := slices.DeleteFunc(append(slices.Clone(in.others), in.p), func(p *v1alpha1.Package) bool {
		return p.DeletionTimestamp != nil || overrideIn(p, name) == nil || !hasDigest(currentPins(p), it.from.Digest) && !wants(p, it.objectKey, it.owner)
	})
	if len(sharers) == 0 {
		return nil
	}
	in.overridden[name] = slices.MinFunc(sharers, func(a, b *v1alpha1.Package) int { return cmp.Compare(a.Name, b.Name) })
	wanted := overrideIn(in.overridden[name], name)
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&v1alpha1.Function{Spec: v1alpha1.FunctionSpec{Runtime: wanted}})
	from := &unstructured.Unstructured{Object: fields}
	it.mark.Overrides = hashesIn(from, runtimeSettings)
	for s, isGiven := range map[setting]bool{"runtime.args": wanted.Args != nil, "runtime.env": wanted.Env != nil} {
		if isGiven { // an empty list is not encoded, and removes the package's
			it.mark.Overrides[s] = cmp.Or(it.mark.Overrides[s], "empty")
		}
	}
	for s := range it.mark.Overrides {
		s.copy(it.object, from)
	}
	return err
}

// warnOfOverrides names those without effect. They are no error, since another version may have the Function.
func (in *installation) warnOfOverrides(ctx context.Context) {
	for _, own := range overridesOf(in.p) {
		switch by := in.overridden[own.Name]; {
		case by == nil:
			warn(ctx, fmt.Sprintf("spec.overrides: the packages have no Function %q with an image", own.Name))
		case !equality.Semantic.DeepEqual(overrideIn(by, own.Name), &own.Runtime):
			warn(ctx, fmt.Sprintf("spec.overrides: Function %q is shared, and gets the settings of %s", own.Name, titleOf(by)))
		}
	}
}
