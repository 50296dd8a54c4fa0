package composite

import (
	"bytes"
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// minFragment is the length from which a value counts inside a word. Shorter ones are there by chance.
	minFragment = 4
	// constantsReach is how many bytes after a field's name its constants may stand. It fits some indented labels.
	constantsReach = 512
)

var (
	// machineryFields are those of a spec that are meant for Crossplane, or that krop replaces.
	machineryFields = append([]string{
		"crossplane", "claimRef", "resourceRefs", "compositionRef", "compositionSelector", "compositionRevisionRef",
		"compositionRevisionSelector", "compositionUpdatePolicy",
	}, claimOnlyFields...)

	alphanumeric = regexp.MustCompile(`[a-z]+|\d+`)
	sourceToken  = regexp.MustCompile(`[\w./-]+`)
	// constantsEnd is an action of a template, or the next reference.
	constantsEnd = regexp.MustCompile(`\{\{|[sS]ecret(Key)?Ref|Selector\b`)
	escapedSpace = strings.NewReplacer(`\n`, " ", `\r`, " ", `\t`, " ")
)

// Authored is where an author's constants stand.
type Authored struct {
	// Inputs are those of the steps.
	Inputs [][]byte
	// Settings are the objects that are read and belong to no consumer, such as EnvironmentConfigs.
	Settings []*unstructured.Unstructured
}

// origins tells a consumer's values in an answer from the author's constants. Functions don't say which is which.
type origins struct {
	// chosen is the instance with only what its consumer decides, and values are the letters and digits of its scalars.
	chosen *unstructured.Unstructured
	values sets.Set[string]
	// settings are the scalars of Authored.Settings.
	settings sets.Set[string]
	inputs   [][]byte
	// patching are the inputs of function-patch-and-transform.
	patching []stepInput
	// constants is the cache of constantsOf.
	constants map[string]sets.Set[entry]
}

// entry is a label of a selector, or a field of a reference.
type entry struct{ key, value string }

func originsOf(source Source, authored Authored) origins {
	o := origins{chosen: chosenBy(source), values: sets.New[string](), settings: sets.New[string](), inputs: authored.Inputs, constants: map[string]sets.Set[entry]{}}
	o.addValues(textsIn(o.chosen)...)
	for _, object := range authored.Settings {
		o.settings.Insert(textsIn(object)...)
	}
	for _, raw := range o.inputs {
		var input stepInput
		if json.Unmarshal(raw, &input) == nil && strings.HasPrefix(input.APIVersion, patchingGroup+"/") {
			o.patching = append(o.patching, input)
		}
	}
	return o
}

func (o origins) addValues(texts ...string) {
	for _, text := range texts {
		o.values.Insert(strings.Join(wordsIn(text), ""))
	}
}

func (o origins) isWholeValue(text string) bool { return o.values.Has(strings.Join(wordsIn(text), "")) }

func chosenBy(source Source) *unstructured.Unstructured {
	chosen := &unstructured.Unstructured{}
	chosen.SetName(source.Instance.GetName())
	chosen.SetAnnotations(source.Instance.GetAnnotations())
	unstructured.RemoveNestedField(chosen.Object, "metadata", "annotations", v1alpha1.AnnotationProducedKey) // a parent's
	chosen.SetLabels(source.Instance.GetLabels())
	spec, _, _ := unstructured.NestedMap(source.Instance.Object, "spec")
	for _, name := range machineryFields {
		// Only a legacy composite gets another name for its Secret.
		if name != ConnectionField || source.Composite.Scope == v1alpha1.CompositeLegacyCluster {
			delete(spec, name)
		}
	}
	chosen.Object["spec"] = spec
	if claim := source.Identity().ClaimName; claim != "" {
		chosen.SetLabels(labels.Merge(chosen.GetLabels(), labels.Set{v1alpha1.LabelClaimName: claim}))
	}
	return chosen
}

func wordsIn(text string) []string { return alphanumeric.FindAllString(strings.ToLower(text), -1) }

// patched are the fields of the object with a key that patches fill from the consumer's values, with whatever transforms.
func (o origins) patched(key string) (paths fieldPaths) {
	for i := range o.patching {
		for _, patch := range o.patching[i].patchesOf(key) {
			if o.readsChosen(patch) {
				paths = append(paths, cmp.Or(patch.ToFieldPath, patch.FromFieldPath))
			}
		}
	}
	return paths
}

// readsChosen is false for a field that the consumer has left out: the constant of the base stays then.
func (o origins) readsChosen(patch inputPatch) bool {
	switch patch.Type {
	case "", "FromCompositeFieldPath":
		from := patch.FromFieldPath
		return from == "spec.claimRef.name" || strings.Contains(from, v1alpha1.LabelClaimName) || valueAt(o.chosen.Object, from) != nil
	case "CombineFromComposite":
		return slices.ContainsFunc(patch.Combine.Variables, o.readsChosen)
	default:
		return false
	}
}

// isChosen says whether an entry below a field has a value of the consumer, and not just because that equals a constant.
func (o origins) isChosen(field string, e entry) bool {
	return o.hasValue(e.value) && !o.constantsOf(field).Has(e)
}

// isSetting says whether a text is one of the author's settings, and not also a whole value of the consumer.
func (o origins) isSetting(text string) bool {
	return o.settings.Has(text) && !o.isWholeValue(text)
}

// hasValue looks the parts of a text up, so that its cost doesn't grow with the instance.
func (o origins) hasValue(text string) bool {
	if text == "" || len(text) > validation.DNS1123SubdomainMaxLength { // in doubt, it is the consumer's
		return true
	}
	joined, bounds := "", sets.New(0)
	for _, word := range wordsIn(text) {
		joined += word
		bounds.Insert(len(joined))
	}
	for from := range len(joined) {
		for to := from + 1; to <= len(joined); to++ {
			counts := to-from >= minFragment || bounds.HasAll(from, to)
			if counts && o.values.Has(joined[from:to]) {
				return true
			}
		}
	}
	return false
}

// constantsOf returns the entries that the inputs spell out after a field's name. It skips punctuation, and so reads JSON, YAML and KCL.
func (o origins) constantsOf(field string) sets.Set[entry] {
	if known, has := o.constants[field]; has {
		return known
	}
	found := sets.New[entry]()
	for _, input := range o.inputs {
		if field == "" || len(input) == 0 {
			continue
		}
		for _, rest := range bytes.Split(input, []byte(field))[1:] {
			text := escapedSpace.Replace(string(rest[:min(len(rest), constantsReach)]))
			tokens := sourceToken.FindAllString(constantsEnd.Split(text, 2)[0], -1)
			for i := 1; i < len(tokens); i++ {
				if key := tokens[i-1]; !slices.Contains(tokens[:i-1], key) { // a second one belongs to another field
					found.Insert(entry{key, tokens[i]})
				}
			}
		}
	}
	o.constants[field] = found
	return found
}
