package crdimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	apiservercel "k8s.io/apiserver/pkg/cel"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// sent is a Secret or ConfigMap that the consumer writes, and that goes to the operator. Each instance has its own copy.
type sent struct {
	copied
	// field of the operator's object has the whole name, and gets that of the copy. Without one, the operator derives the name from its
	// object's.
	field knownkinds.Path
	// namespace is the field beside it that gets the copy's namespace, whatever was chosen or set for it; may be nil.
	namespace knownkinds.Path
	// suffix tells the copy from the instance's others.
	suffix string
	// skip is set for an entry of a PublishedResource, which is no reason to fail.
	skip func(why string)
}

// maxSuffix keeps the name of a copy a DNS label, since operators name volumes after it. uniqueName has up to 30 characters.
const maxSuffix = 28

func (o *Offer) addSent(s sent) error {
	if err := o.checkName(s.name); err != nil {
		return err
	}
	if i := slices.IndexFunc(o.sent, func(other sent) bool { return s.isSame(other.copied) }); i >= 0 {
		o.sent[i].optional, o.sent[i].skip = s.optional, s.skip // flags come last
		return nil
	}
	words := knownkinds.WordsOf(placeholder.ReplaceAllString(s.name, "-"))
	for _, match := range placeholder.FindAllStringSubmatch(s.name, -1) {
		switch {
		case match[1] == "metadata.name":
		case match[0] != s.name || strings.HasPrefix(match[1], "status."):
			return errors.New("expected one field of the spec alone, such as {spec.ca.secretName}, or a name such as {metadata.name}-login")
		default:
			s.field = knownkinds.ParsePath(match[1])
			words = knownkinds.WordsOf(strings.TrimPrefix(match[1], "spec.")).Without("name")
		}
	}
	s.id, s.suffix = o.namesFor(words, s.kind)
	o.sent = append(o.sent, s)
	return nil
}

// namesFor derives an id and a suffix from the field, so that they stay if a later import has more copies.
func (o *Offer) namesFor(words knownkinds.Words, kind string) (id, suffix string) {
	for len(strings.Join(words, "-")) > maxSuffix {
		words = words[1:]
	}
	suffix = cmp.Or(strings.Join(words, "-"), strings.ToLower(kind))
	if slices.ContainsFunc(o.sent, func(other sent) bool { return other.suffix == suffix }) {
		suffix += strconv.Itoa(len(o.sent) + 1)
	}
	id = "own"
	for word := range strings.SplitSeq(suffix, "-") {
		id += capitalized(word)
	}
	return id, suffix
}

// checkSent needs the chosen fields.
func (o *Offer) checkSent(Options) error {
	var kept []sent
	for _, s := range o.sent {
		switch why := o.whyNotRewritten(s.field); {
		case why == "" && slices.ContainsFunc(kept, func(other sent) bool { return s.field != nil && slices.Equal(s.field, other.field) }):
			return fmt.Errorf("%s cannot name both a Secret and a ConfigMap", s.field)
		case why == "":
			s.namespace = o.namespaceBeside(s.field)
			kept = append(kept, s)
		case s.skip == nil:
			return fmt.Errorf("--consumer-secret %q: %s", s.name, why)
		default:
			s.skip(why)
		}
	}
	o.sent = kept
	return nil
}

// namespaceBeside is nil unless the field is the name in a reference whose namespace gets a value.
func (o *Offer) namespaceBeside(field knownkinds.Path) knownkinds.Path {
	if len(field) < 2 {
		return nil
	}
	inInstance := func(path knownkinds.Path) knownkinds.Path { return knownkinds.ParsePath(o.inInstance(path.String())) }
	parent := field[:len(field)-1]
	around, _ := kindfields.At(objectWith(o.kind.Spec, kindfields.Schema{}), inInstance(parent))
	keys := sets.KeySet(around.Properties)
	for _, key := range sets.List(keys) {
		sibling := append(slices.Clip(parent), key)
		nameKey, isReference := knownkinds.NameBeside(sibling, keys)
		_, isChosen := kindfields.At(objectWith(o.taken.Spec, kindfields.Schema{}), inInstance(sibling))
		_, isSet, _ := unstructured.NestedFieldNoCopy(o.fixed.Object, sibling...)
		if isReference && nameKey == field[len(field)-1] && (isChosen || isSet) {
			return sibling
		}
	}
	return nil
}

// whyNotRewritten is empty if a template can have the name of a copy at the field.
func (o *Offer) whyNotRewritten(field knownkinds.Path) string {
	if field == nil {
		return ""
	}
	schema := objectWith(o.taken.Spec, kindfields.Schema{})
	for _, step := range knownkinds.ParsePath(o.inInstance(field.String())) {
		below, isDeclared := schema.Properties[step]
		switch {
		case isOpen(schema):
			return field.String() + " is in a map, or in an object that takes any field: add an externalRef and a template to the blueprint"
		case !isDeclared:
			return "consumers cannot set " + field.String()
		}
		schema = below
	}
	return ""
}

// resourcesOf read the consumer's object, and write its copy to the host.
func (o *Offer) resourcesOf(s sent) []resource {
	source := placeholder.ReplaceAllString(s.name, "$${schema.metadata.name}")
	name := source
	var isNamed []string
	if s.field != nil {
		steps := knownkinds.ParsePath(o.inInstance(s.field.String()))
		for i := range steps {
			steps[i], _ = apiservercel.Escape(steps[i]) // a placeholder has only letters, digits and underscores
		}
		source, name = "${schema."+strings.Join(steps, ".")+"}", "${uniqueName}-"+s.suffix
		isNamed = []string{fmt.Sprintf(`${schema.?%s.orValue("") != ""}`, strings.Join(steps, ".?"))}
	}
	copied := resource{ID: s.copyID(), Target: v1alpha1.TargetHost, IncludeWhen: isNamed, Template: s.template(o.marked(name, s.id))}
	if s.kind == "Secret" { // its type is immutable
		copied.UpdatePolicy = v1alpha1.UpdateReplace
	}
	return []resource{{ID: s.id, IncludeWhen: isNamed, ExternalRef: s.reference(metadata{Name: source})}, copied}
}
