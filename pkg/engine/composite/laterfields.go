package composite

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// fieldPaths are paths of an object, in which * stands for any element. The empty path is the whole object.
type fieldPaths []string

// overlap says whether a field is within one of the paths, or has one within it.
func (paths fieldPaths) overlap(field string) bool {
	b := segmentsOf(field)
	return slices.ContainsFunc(paths, func(path string) bool {
		a := segmentsOf(path)
		common := min(len(a), len(b))
		return slices.EqualFunc(a[:common], b[:common], func(a, b string) bool {
			return a == b || a == "*" || b == "*" || a == "initProvider" && b == "forProvider" // either satisfies a required parameter
		})
	})
}

const patchingGroup = "pt.fn.crossplane.io"

// stepInput has what krop knows of the inputs of function-patch-and-transform and function-go-templating.
type stepInput struct {
	APIVersion           string
	Inline               struct{ Template string }
	Resources, PatchSets []struct {
		Name    string
		Patches []inputPatch
	}
}

type inputPatch struct {
	Type, FromFieldPath, ToFieldPath, PatchSetName string
	Combine                                        struct{ Variables []inputPatch }
}

// readsSiblings matches each way in which a template gets at other objects, or at what earlier passes and steps have made of them.
var readsSiblings = regexp.MustCompile(`(?i)resources|composed|status|context|connectionDetails|desired`)

// laterFields are the fields of the object with a key that siblings may fill in. That is all of them, unless the inputs show otherwise.
func laterFields(inputs [][]byte, key string) (paths fieldPaths) {
	all := fieldPaths{""}
	if len(inputs) == 0 {
		return all
	}
	for _, raw := range inputs {
		var input stepInput
		if json.Unmarshal(raw, &input) != nil {
			return all
		}
		switch group, _, _ := strings.Cut(input.APIVersion, "/"); {
		case group == patchingGroup:
			paths = append(paths, input.patchedLater(key)...)
		case group == "gotemplating.fn.crossplane.io" && input.Inline.Template != "" && !readsSiblings.Match(raw):
		case group == "environmentconfigs.fn.crossplane.io": // it changes no object
		default:
			return all
		}
	}
	return paths
}

func (in *stepInput) patchesOf(key string) (patches []inputPatch) {
	for _, resource := range in.Resources {
		if resource.Name == key {
			patches = append(patches, resource.Patches...)
		}
	}
	for _, set := range in.PatchSets {
		if slices.ContainsFunc(patches, func(p inputPatch) bool { return p.PatchSetName == set.Name }) {
			patches = append(patches, set.Patches...)
		}
	}
	return patches
}

func (in *stepInput) patchedLater(key string) (paths fieldPaths) {
	for _, patch := range in.patchesOf(key) {
		if patch.isLater() {
			paths = append(paths, cmp.Or(patch.ToFieldPath, patch.FromFieldPath))
		}
	}
	return paths
}

// isLater says whether a patch reads the composite's status or the environment. Siblings can write to these.
func (p inputPatch) isLater() bool {
	switch p.Type {
	case "", "FromCompositeFieldPath":
		return strings.HasPrefix(p.FromFieldPath, "status")
	case "CombineFromComposite":
		return slices.ContainsFunc(p.Combine.Variables, inputPatch.isLater)
	default:
		return p.Type == "FromEnvironmentFieldPath" || p.Type == "CombineFromEnvironment"
	}
}
