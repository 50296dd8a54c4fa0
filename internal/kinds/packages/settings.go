package packages

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
)

// setting is the path of a field in a spec that a provider tunes.
type setting string

var (
	// providerSettings give an image a Secret, a network or a registry. A publisher can't set them.
	providerSettings = []setting{"runtime.pullSecretRef", "runtime.mirror", "runtime.egress"}
	// runtimeSettings keep the provider's value through all upgrades.
	runtimeSettings = append([]setting{"runtime.args", "runtime.env", "runtime.resources"}, providerSettings...)
	// settings keep the provider's value at least through upgrades that don't change them.
	settings = map[string][]setting{
		kindFunction: append([]setting{"tlsSecretRef"}, runtimeSettings...), kindBlueprint: {"rollout", "limits"}, kindOperation: {"suspend"},
	}
)

func (s setting) path() []string { return strings.Split("spec."+string(s), ".") }

// hashIn is empty if the object doesn't have the setting.
func (s setting) hashIn(object *unstructured.Unstructured) string {
	if value, isSet, _ := unstructured.NestedFieldNoCopy(object.Object, s.path()...); isSet {
		return engine.HashOf(value)
	}
	return ""
}

func (s setting) removeFrom(object *unstructured.Unstructured) {
	unstructured.RemoveNestedField(object.Object, s.path()...)
	if fields, isSet, _ := unstructured.NestedMap(object.Object, "spec", "runtime"); isSet && len(fields) == 0 {
		unstructured.RemoveNestedField(object.Object, "spec", "runtime")
	}
}

// copy also copies the absence of a value.
func (s setting) copy(to, from *unstructured.Unstructured) {
	s.removeFrom(to)
	if value, isSet, _ := unstructured.NestedFieldNoCopy(from.Object, s.path()...); isSet {
		_ = unstructured.SetNestedField(to.Object, value, s.path()...) // fails only for a spec that its kind rejects
	}
}

func withoutSettings(object *unstructured.Unstructured) *unstructured.Unstructured {
	object = object.DeepCopy()
	for _, s := range settings[object.GetKind()] {
		s.removeFrom(object)
	}
	return object
}

func hashesIn(object *unstructured.Unstructured, of []setting) map[setting]string {
	hashes := map[setting]string{}
	for _, s := range of {
		if hash := s.hashIn(object); hash != "" {
			hashes[s] = hash
		}
	}
	return hashes
}

// keepSettings copies the provider's settings from the live object, or else from the Function that the item succeeds.
func (it *item) keepSettings(next, live *unstructured.Unstructured) {
	from, candidates := live, settings[it.kind]
	if live == nil {
		from, candidates = it.predecessor, runtimeSettings
	}
	for _, s := range candidates {
		if from != nil && it.keeps(s, from) {
			s.copy(next, from)
		}
	}
}

func (it *item) keeps(s setting, from *unstructured.Unstructured) bool {
	switch last := markOf(from); {
	case it.mark.Overrides[s] != "" || last.Overrides[s] != "":
		return false
	case packageOf(from) == "":
		return s.hashIn(from) != "" || !it.isModified(from)
	default:
		return last.Settings[s] == it.mark.Settings[s] || slices.Contains(runtimeSettings, s) && s.hashIn(from) != last.Settings[s]
	}
}
