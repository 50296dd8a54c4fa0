package cli

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// unpackagedKinds are those of krop that providers write, and may keep among a package's files.
var unpackagedKinds = []string{"Host", "Package"}

// useKindsOf compiles the blueprints again, with the kinds that other packages define.
func (in *inputs) useKindsOf(packages []*artifact.Package) error {
	if len(packages) == 0 {
		return nil
	}
	for _, p := range packages {
		for _, object := range p.Objects {
			text, err := object.MarshalJSON()
			if err != nil {
				return err
			}
			documents, err := readStream(p.String(), text)
			if err != nil {
				return err
			}
			in.schemas = append(in.schemas, slices.DeleteFunc(documents, func(d *document) bool { return !d.definesKind() && !isBlueprint(d.Object) })...)
		}
	}
	return in.compile()
}

// checkPackage returns the problems of the documents as the root of the graph.
func (in *inputs) checkPackage(graph *artifact.Graph) []problem {
	problems := append(in.ignored(), in.siteSettings()...)
	for _, d := range in.documents {
		switch {
		case isPackageHeader(d):
		case isBlueprint(d.Object):
			problems = append(problems, in.problemsOf(in.blueprintIn(d))...)
			problems = append(problems, d.missingFunctions(graph, "spec", "pipeline", "steps")...)
		case isFunction(d.Object):
			problems = append(problems, checkFunction(d)...)
			if image, _, _ := unstructured.NestedString(d.Object.Object, "spec", "image"); image != "" && !strings.Contains(image, "@sha256:") {
				problems = append(problems, d.problem("spec.image", "expected REPOSITORY@sha256:DIGEST, so that the function never changes"))
			}
		case isOperation(d.Object):
			problems = slices.Concat(problems, in.checkOperation(d), d.missingFunctions(graph, "spec", "steps"))
		case artifact.Holds(d.Object):
		case artifact.HoldsKind(d.Object.GetKind()):
			problems = append(problems, d.problem("apiVersion", fmt.Sprintf("a package holds no %s of %q", d.Object.GetKind(), d.Object.GetAPIVersion())))
		case d.Object.GroupVersionKind().Group == v1alpha1.GroupVersion.Group && !slices.Contains(unpackagedKinds, d.Object.GetKind()):
			problems = append(problems, d.problem("kind", fmt.Sprintf("a package holds no %q: check the spelling", d.Object.GetKind())))
		default:
			problems = append(problems, d.warning("", d.title()+" is left out: a package holds blueprints, Functions, Operations and CustomResourceDefinitions"))
		}
	}
	return problems
}

// missingFunctions are only warnings: who installs the package may run the function. There are none while the dependencies are unknown.
func (d *document) missingFunctions(graph *artifact.Graph, path ...string) (warnings []problem) {
	if len(graph.Root().DependsOn) > 0 && len(graph.Packages) == 1 {
		return nil
	}
	steps, _, _ := unstructured.NestedSlice(d.Object.Object, path...)
	composite, _, _ := unstructured.NestedMap(d.Object.Object, "spec", "pipeline", "composite")
	for i, step := range steps {
		fields, _ := step.(map[string]any)
		name, _ := fields["function"].(string)
		if composite != nil && name == v1alpha1.FunctionAutoReady {
			continue
		}
		if !slices.ContainsFunc(graph.Packages, func(p *artifact.Package) bool {
			return slices.ContainsFunc(p.Objects, func(object *unstructured.Unstructured) bool { return isFunction(object) && object.GetName() == name })
		}) {
			warnings = append(warnings, d.warning(fmt.Sprintf("%s[%d].function", strings.Join(path, "."), i),
				fmt.Sprintf("the package doesn't have the Function %q: who installs it has to create that", name)))
		}
	}
	return warnings
}

// siteSettings warns of what an installation drops from a package's Functions.
func (in *inputs) siteSettings() (warnings []problem) {
	for _, d := range in.documents {
		for _, name := range []string{"pullSecretRef", "mirror", "egress"} {
			if value, _, _ := unstructured.NestedFieldNoCopy(d.Object.Object, "spec", "runtime", name); isFunction(d.Object) && value != nil && value != false {
				warnings = append(warnings, d.warning("spec.runtime."+name, "an installation ignores it: providers set it in their Package's spec.overrides"))
			}
		}
	}
	return warnings
}
