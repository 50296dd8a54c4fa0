package crossplane

import (
	"cmp"
	"path"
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
		return image
	}
	for _, image := range imagesInSteps(objects) {
		if short, exact := namesOf(image); name == short || name == exact {
			return image
		}
	}
	return ""
}

// imagesInSteps are those that Compositions and Operations name in the place of a Function.
func imagesInSteps(objects []*unstructured.Unstructured) (images []string) {
	for _, object := range objects {
		for _, at := range [][]string{{"spec", "pipeline"}, {"spec", "operationTemplate", "spec", "pipeline"}} {
			steps, _, _ := unstructured.NestedSlice(object.Object, at...)
			for _, step := range steps {
				fields, _ := step.(map[string]any)
				if image, _ := fields["function"].(string); image != "" {
					images = append(images, image)
				}
			}
		}
	}
	return images
}

// digestInName tells two versions of a function apart.
const digestInName = 8

// namesOf are two names for the Function of an image: that of its repository, and that with a part of its digest.
func namesOf(image string) (short, exact string) {
	repository, digest, _ := strings.Cut(image, "@sha256:")
	name, _, _ := strings.Cut(path.Base(repository), ":")
	short = FunctionName(label(name))
	return short, short + "-" + digest[:min(len(digest), digestInName)]
}

// nameImage gives a step with an image the name under which ImageOf finds that among the objects.
func (s *step) nameImage(objects []*unstructured.Unstructured) {
	if s.Image == "" {
		return
	}
	short, exact := namesOf(s.Image)
	s.FunctionRef.Name = exact
	if ImageOf(short, objects) == s.Image {
		s.FunctionRef.Name = short
	}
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
