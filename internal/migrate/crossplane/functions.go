package crossplane

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ImageOf returns the package of Crossplane's Function among the objects that has this name in krop; empty if there is none.
func ImageOf(name string, objects []*unstructured.Unstructured) (image string) {
	packages := ofKind(objects, packageKind)
	if i := slices.IndexFunc(packages, func(p *unstructured.Unstructured) bool { return FunctionName(p.GetName()) == name }); i >= 0 {
		image, _, _ = unstructured.NestedString(packages[i].Object, "spec", "package")
	}
	return image
}

// Function returns krop's Function as YAML. Unless the image has a digest, the text is a comment: a Function can't be changed once it
// is applied.
func Function(name, image string) (text string, complete bool, err error) {
	if complete = strings.Contains(image, "@sha256:"); !complete {
		image = cmp.Or(image, "REPOSITORY") + "@sha256:DIGEST"
	}
	text, err = write("Function", name, v1alpha1.FunctionSpec{Image: image})
	if err != nil || complete {
		return text, complete, err
	}
	return "# " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n# ") + "\n", false, nil
}
