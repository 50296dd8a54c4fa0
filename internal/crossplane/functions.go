package crossplane

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Function returns krop's Function of this name as YAML. Unless one of Crossplane's Functions has its image by digest, the text is a
// comment: a Function can't be changed once it is applied.
func Function(name string, objects []*unstructured.Unstructured) (text string, complete bool, err error) {
	packages, image := ofKind(objects, packageKind), ""
	if i := slices.IndexFunc(packages, func(p *unstructured.Unstructured) bool { return FunctionName(p.GetName()) == name }); i >= 0 {
		image, _, _ = unstructured.NestedString(packages[i].Object, "spec", "package")
	}
	if complete = strings.Contains(image, "@sha256:"); !complete {
		image = cmp.Or(image, "REPOSITORY") + "@sha256:DIGEST"
	}
	text, err = write("Function", name, v1alpha1.FunctionSpec{Image: image})
	if err != nil || complete {
		return text, complete, err
	}
	return "# " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n# ") + "\n", false, nil
}
