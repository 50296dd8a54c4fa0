package crossplane

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// patchingInput is the input of function-patch-and-transform. Its parts also describe a Composition with mode: Resources.
type patchingInput struct {
	typeRef
	Environment environmentPatches `json:"environment,omitzero"`
	PatchSets   []patchSet         `json:"patchSets,omitempty"`
	Resources   []patchedResource  `json:"resources,omitempty"`
}

type environmentPatches struct {
	Patches []patch `json:"patches,omitempty"`
}

type patchSet struct {
	Name    string  `json:"name"`
	Patches []patch `json:"patches,omitempty"`
}

type patchedResource struct {
	Name              string             `json:"name"`
	Base              json.RawMessage    `json:"base,omitempty"`
	Patches           []patch            `json:"patches,omitempty"`
	ConnectionDetails []connectionDetail `json:"connectionDetails,omitempty"`
	ReadinessChecks   []readinessCheck   `json:"readinessChecks,omitempty"`
}

type patch struct {
	Type          string `json:"type,omitempty"`
	PatchSetName  string `json:"patchSetName,omitempty"`
	FromFieldPath string `json:"fromFieldPath,omitempty"`
	Combine       struct {
		Variables []struct {
			FromFieldPath string `json:"fromFieldPath"`
		} `json:"variables"`
		Strategy string `json:"strategy"`
		String   struct {
			Format string `json:"fmt"`
		} `json:"string,omitzero"`
	} `json:"combine,omitzero"`
	ToFieldPath string      `json:"toFieldPath,omitempty"`
	Transforms  []transform `json:"transforms,omitempty"`
	Policy      struct {
		FromFieldPath string        `json:"fromFieldPath,omitempty"`
		ToFieldPath   string        `json:"toFieldPath,omitempty"`
		MergeOptions  *mergeOptions `json:"mergeOptions,omitempty"`
	} `json:"policy,omitzero"`
}

func (in patchingInput) inspect(at string) findings {
	found := findings{complete: true}
	for i, r := range in.Resources {
		o := object{key: r.Name, at: fmt.Sprintf("%s.resources[%d]", at, i), gives: []string{keyPlace + r.Name}}
		o.values, _ = scalarsOf("", escapeControls(string(r.Base))) // JSON is YAML
		o.gvk, o.targets = o.literalType().gvk(), in.targets(o.at, r.Patches)
		for _, p := range in.expand(r.Patches) {
			o.patch(p.flow())
		}
		found.objects, found.connects = append(found.objects, o), found.connects || len(r.ConnectionDetails) > 0
	}
	return found
}

// expand replaces the names of patch sets by their patches.
func (in patchingInput) expand(patches []patch) (all []patch) {
	for _, p := range patches {
		if p.Type != "PatchSet" {
			all = append(all, p)
		} else if i := slices.IndexFunc(in.PatchSets, func(set patchSet) bool { return set.Name == p.PatchSetName }); i >= 0 {
			all = append(all, in.PatchSets[i].Patches...)
		}
	}
	return all
}

// Values flow between objects through places: a path in the composite, or a path or a key with one of these prefixes.
const environmentPlace, keyPlace = "environment:", "key:"

var dotted = strings.NewReplacer(".[", ".", "[", ".", "]", "", `"`, "", "'", "")

func (p patch) target() string { return dotted.Replace(cmp.Or(p.ToFieldPath, p.FromFieldPath)) }

// flow is what the patch adds to the knowledge of its object.
func (p patch) flow() (change object) {
	place := ""
	if strings.Contains(p.Type, "Environment") {
		place = environmentPlace
	}
	if !p.writesResource() {
		return object{gives: []string{place + p.target()}}
	}
	for _, variable := range p.Combine.Variables {
		change.needs = append(change.needs, place+dotted.Replace(variable.FromFieldPath))
	}
	v := fieldValue{path: p.target(), text: anyText}
	if len(change.needs) == 0 {
		change.needs = []string{place + dotted.Replace(p.FromFieldPath)}
		if len(p.Transforms) == 0 {
			v.copies = change.needs[0]
		}
	}
	for _, from := range change.needs {
		v.origin = max(v.origin, originOf(from))
	}
	transforms, _ := json.Marshal(p.Transforms) // they were read from JSON
	v.source = fmt.Sprint(change.needs, p.Combine.String.Format, string(transforms))
	change.values = []fieldValue{v}
	return change
}

// patch takes the literal in a patched field for a placeholder.
func (o *object) patch(change object) {
	for _, v := range change.values {
		o.values = append(slices.DeleteFunc(slices.Clone(o.values), func(old fieldValue) bool { return old.path == v.path && old.source == "" }), v)
	}
	o.needs, o.gives = append(o.needs, change.needs...), append(o.gives, change.gives...)
	o.targets = append(o.targets, change.targets...)
}

// without returns the raw input without the resources of these names; nil if nothing is left to do.
func (in patchingInput) without(raw *runtime.RawExtension, names []string) (*runtime.RawExtension, error) {
	var exact struct {
		Resources []json.RawMessage `json:"resources"`
	}
	if err := json.Unmarshal(raw.Raw, &exact); err != nil || len(exact.Resources) != len(in.Resources) {
		return raw, err
	}
	kept := []json.RawMessage{}
	for i, r := range in.Resources {
		if !slices.Contains(names, r.Name) {
			kept = append(kept, exact.Resources[i])
		}
	}
	switch {
	case len(kept) == len(in.Resources):
		return raw, nil
	case len(kept) == 0 && len(in.Environment.Patches) == 0:
		return nil, nil
	default:
		return withField(raw.Raw, "resources", kept)
	}
}
