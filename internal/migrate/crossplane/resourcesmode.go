package crossplane

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// rawFields is a JSON object whose values stay as they are.
type rawFields map[string]json.RawMessage

// setDefault does nothing if the object itself is absent.
func (f rawFields) setDefault(name, word string) {
	if f != nil && f[name] == nil {
		f[name] = json.RawMessage(`"` + word + `"`)
	}
}

type transform struct {
	Type    string    `json:"type"`
	Convert rawFields `json:"convert,omitempty"`
	Map     rawFields `json:"map,omitempty"`
	Math    rawFields `json:"math,omitempty"`
	String  rawFields `json:"string,omitempty"`
	Match   struct {
		Patterns      []rawFields     `json:"patterns,omitempty"`
		FallbackTo    string          `json:"fallbackTo,omitempty"`
		FallbackValue json.RawMessage `json:"fallbackValue,omitempty"`
	} `json:"match,omitzero"`
}

type mergeOptions struct {
	KeepMapValues bool `json:"keepMapValues"`
	AppendSlice   bool `json:"appendSlice"`
}

var mergePolicies = map[mergeOptions]string{
	{}:                                       "ForceMergeObjects",
	{AppendSlice: true}:                      "ForceMergeObjectsAppendArrays",
	{KeepMapValues: true}:                    "MergeObjects",
	{KeepMapValues: true, AppendSlice: true}: "MergeObjectsAppendArrays",
}

type connectionDetail struct {
	Name                    string  `json:"name"`
	Type                    string  `json:"type"`
	FromConnectionSecretKey string  `json:"fromConnectionSecretKey,omitempty"`
	FromFieldPath           string  `json:"fromFieldPath,omitempty"`
	Value                   *string `json:"value,omitempty"`
}

type readinessCheck struct {
	Type           string    `json:"type"`
	FieldPath      string    `json:"fieldPath,omitempty"`
	MatchString    *string   `json:"matchString,omitempty"`
	MatchInteger   *int64    `json:"matchInteger,omitempty"`
	MatchCondition rawFields `json:"matchCondition,omitempty"`
}

// environment is spec.environment, which Crossplane 1.x has read in both modes.
type environment struct {
	environmentPatches
	DefaultData rawFields   `json:"defaultData,omitempty"`
	Configs     []rawFields `json:"environmentConfigs,omitempty"`
	Policy      rawFields   `json:"policy,omitempty"`
}

func (c *composition) hasResourcesMode() bool {
	return c.Spec.Mode == "Resources" || c.Spec.Mode == "" && len(c.Spec.Resources) > 0
}

// convertToSteps gives functions the work that Crossplane 1.x has done itself. The functions' inputs get no defaults from an API server.
func (c *composition) convertToSteps() error {
	env := c.Spec.Environment
	in := patchingInput{typeRef: typeRef{patchingGroup + "/v1beta1", "Resources"}}
	c.convertPatches("spec.environment", env.Patches)
	in.Environment.Patches = slices.Concat(env.defaultsAsPatches(c.Spec.CompositeTypeRef.Kind), env.Patches)
	if c.hasResourcesMode() {
		c.Spec.Pipeline, in.PatchSets, in.Resources = nil, c.Spec.PatchSets, c.Spec.Resources
	}
	for i, set := range in.PatchSets {
		c.convertPatches(fmt.Sprintf("spec.patchSets[%d]", i), set.Patches)
	}
	for i := range in.Resources {
		if err := c.convertResource(i); err != nil {
			return err
		}
	}
	if len(in.Resources)+len(in.Environment.Patches) > 0 {
		if err := prependStep(c, "patch-and-transform", "spec.resources", in); err != nil {
			return err
		}
	}
	if len(env.Configs) == 0 {
		return nil
	}
	env.Patches = nil
	delete(env.Policy, "resolve") // the function resolves on each call
	return prependStep(c, "environment-configs", "spec.environment", environmentInput{typeRef{environmentGroup + "/v1beta1", "Input"}, env})
}

type environmentInput struct {
	typeRef
	Spec environment `json:"spec"`
}

func prependStep[T patchingInput | environmentInput](c *composition, function, at string, in T) error {
	raw, err := json.Marshal(in)
	name := unique(function, func(name string) bool {
		return slices.ContainsFunc(c.Spec.Pipeline, func(s step) bool { return s.Step == name })
	})
	c.Spec.Pipeline = slices.Insert(c.Spec.Pipeline, 0, step{
		Step: name, FunctionRef: nameRef{function}, Input: &runtime.RawExtension{Raw: raw}, at: at, converted: true,
	})
	return err
}

// defaultsAsPatches is needed because function-environment-configs ignores defaultData unless it has something to read. A patch has no
// constants, so it maps the composite's kind to the value.
func (e environment) defaultsAsPatches(kind string) (patches []patch) {
	if len(e.Configs) > 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(e.DefaultData)) {
		patches = append(patches, patch{
			Type: "FromCompositeFieldPath", FromFieldPath: "kind", ToFieldPath: "[" + name + "]",
			Transforms: []transform{{Type: "map", Map: rawFields{kind: e.DefaultData[name]}}},
		})
	}
	return patches
}

// convertResource names a nameless resource after its index, which is also its index in a composite's resourceRefs.
func (c *composition) convertResource(index int) (err error) {
	r, at := &c.Spec.Resources[index], fmt.Sprintf("spec.resources[%d]", index)
	r.Name = cmp.Or(r.Name, fmt.Sprintf("resource-%d", index))
	if slices.ContainsFunc(c.Spec.Resources[:index], func(earlier patchedResource) bool { return earlier.Name == r.Name }) {
		c.notes = append(c.notes, *fatal(c.object, at+".name", fmt.Sprintf("an earlier resource has the name %q too: rename one", r.Name)))
	}
	c.convertPatches(at, r.Patches)
	for i := range r.ConnectionDetails {
		r.ConnectionDetails[i].setDefaults()
	}
	for _, check := range r.ReadinessChecks {
		check.MatchCondition.setDefault("type", "Ready")
		check.MatchCondition.setDefault("status", "True")
	}
	var base struct {
		typeRef
		Metadata rawFields `json:"metadata"`
	}
	if valid := json.Unmarshal(r.Base, &base) == nil; !valid || base.APIVersion == "" || base.Kind == "" {
		c.notes = append(c.notes, *fatal(c.object, at+".base", "expected an object with an apiVersion and a kind"))
		return nil
	}
	if base.Metadata["name"] == nil {
		return nil
	}
	delete(base.Metadata, "name") // Crossplane has ignored it. The function would give it to the child of every instance.
	nameless, err := withField(r.Base, "metadata", base.Metadata)
	if err == nil {
		r.Base = nameless.Raw
	}
	return err
}

func (d *connectionDetail) setDefaults() {
	d.Name = cmp.Or(d.Name, d.FromConnectionSecretKey)
	switch {
	case d.Value != nil:
		d.Type = "FromValue"
	case d.FromConnectionSecretKey == "" && d.FromFieldPath != "":
		d.Type = "FromFieldPath"
	default:
		d.Type = "FromConnectionSecretKey"
	}
}

func (c *composition) convertPatches(in string, patches []patch) {
	for i := range patches {
		p, at := &patches[i], fmt.Sprintf("%s.patches[%d]", in, i)
		p.Type = cmp.Or(p.Type, "FromCompositeFieldPath")
		if options := p.Policy.MergeOptions; options != nil {
			p.Policy.ToFieldPath, p.Policy.MergeOptions = mergePolicies[*options], nil
		}
		for _, t := range p.Transforms {
			t.Math.setDefault("type", "Multiply")
			t.String.setDefault("type", "Format")
			for _, pattern := range t.Match.Patterns {
				pattern.setDefault("type", "literal")
			}
		}
		if strings.Contains(p.Type, "ToComposite") && !strings.HasPrefix(p.target()+".", "status.") {
			c.warn(at, fmt.Sprintf("a function can't write %s of the composite: patch a field of the status instead, and read it from there", p.target()))
		}
		if p.Type == "PatchSet" && !slices.ContainsFunc(c.Spec.PatchSets, func(set patchSet) bool { return set.Name == p.PatchSetName }) {
			c.notes = append(c.notes, *fatal(c.object, at, fmt.Sprintf("spec.patchSets has no set named %q", p.PatchSetName)))
		}
	}
}
