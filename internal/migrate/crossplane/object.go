package crossplane

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// anyText stands for a computed part of a text, as in the patterns of produced.keys.
const anyText = "*"

// object is what is known of an object that a function returns, without running it.
type object struct {
	gvk schema.GroupVersionKind
	// key is a pattern; empty if none was found.
	key string
	// at is the path of its source in the Composition.
	at string
	// values may have several for one path, from branches or optional patches.
	values []fieldValue
	// needs are the places from which it gets values, and gives are those that it fills: see patch.flow and template.flow.
	needs, gives []string
	// targets are the fields that its patches write.
	targets []patchTarget
}

// origin says who decides a value. In a text of several parts, the highest counts.
type origin int

const (
	fromAuthor origin = iota
	fromConsumer
	fromUnknown
	fromIdentity // unique across consumers
)

// fieldValue is a value at a path. Dots separate the path's keys and indexes.
type fieldValue struct {
	path, text string
	origin     origin
	// source is empty for a literal. Values of the same source are equal.
	source string
	// copies is the composite's field that a patch copies unchanged. It may be a map.
	copies string
	// isolable says that the option isolate keeps consumers apart who choose the same value.
	isolable bool
}

var (
	identityField = regexp.MustCompile(`metadata\W+(name|uid|namespace)\b|crossplane\.io/(composite|claim-namespace)\b|claimRef\W+namespace|consumer-cluster`)
	consumerField = regexp.MustCompile(`\bspec\b|metadata\W+(labels|annotations)\b`)
	secretField   = regexp.MustCompile(`spec\W+writeConnectionSecretToRef\W+(name|namespace)\b`)
)

// originOf reads the path of a composite's field, or an expression with such paths.
func originOf(path string) origin {
	switch secret := secretField.FindStringSubmatch(path); {
	case identityField.MatchString(path):
		return fromIdentity
	case secret != nil && secret[1] == "namespace":
		return fromAuthor
	case secret == nil && consumerField.MatchString(path):
		return fromConsumer
	default:
		return fromUnknown
	}
}

// get returns the values that a field can have.
func (o *object) get(path string) (found []fieldValue) {
	for _, v := range o.values {
		if v.path == path {
			found = append(found, v)
		} else if rest, inside := strings.CutPrefix(path, v.path+"."); inside && v.copies != "" {
			from := v.copies + "." + rest
			found = append(found, fieldValue{path: path, text: anyText, origin: originOf(from), source: from})
		}
	}
	return found
}

// literal is empty unless the field always has the same value.
func (o *object) literal(path string) string {
	found := o.get(path)
	if len(found) == 0 || slices.ContainsFunc(found, func(v fieldValue) bool { return v.source != "" || v.text != found[0].text }) {
		return ""
	}
	return found[0].text
}

// below returns the fields in a map, with paths from there.
func (o *object) below(path string) *object {
	part := &object{}
	for _, v := range o.values {
		if rest, inside := strings.CutPrefix(v.path, path+"."); inside {
			v.path = rest
			part.values = append(part.values, v)
		}
	}
	return part
}

func (o *object) literalType() typeRef {
	return typeRef{APIVersion: o.literal("apiVersion"), Kind: o.literal("kind")}
}

// title names the object in a message.
func (o *object) title() string {
	if o.key == "" || o.key == anyText {
		return o.gvk.Kind
	}
	return o.gvk.Kind + " " + strconv.Quote(o.key)
}

// scalarsOf returns the scalars in a text of YAML or JSON as literals. It returns false if the text is neither.
func scalarsOf(path, text string) (values []fieldValue, valid bool) {
	var root yamlv3.Node
	if yamlv3.Unmarshal([]byte(text), &root) != nil {
		return nil, false
	}
	var visit func(string, *yamlv3.Node)
	visit = func(path string, node *yamlv3.Node) {
		if node.Kind == yamlv3.ScalarNode && node.Value != "" && node.ShortTag() != "!!null" {
			values = append(values, fieldValue{path: strings.TrimPrefix(path, "."), text: node.Value})
		}
		for i, child := range node.Content {
			switch {
			case node.Kind == yamlv3.DocumentNode:
				visit(path, child)
			case node.Kind == yamlv3.SequenceNode:
				visit(path+"."+strconv.Itoa(i), child)
			case i%2 == 1:
				visit(path+"."+node.Content[i-1].Value, child)
			}
		}
	}
	visit(path, &root)
	return values, true
}

// overlap says whether two patterns may match the same text. It only compares their beginnings and ends.
func overlap(a, b string) bool {
	x, y := strings.Split(a, anyText), strings.Split(b, anyText)
	if len(x) == 1 && len(y) == 1 {
		return a == b
	}
	fits := func(has func(string, string) bool, ofX, ofY string) bool {
		return len(y) > 1 && has(ofX, ofY) || len(x) > 1 && has(ofY, ofX)
	}
	return fits(strings.HasPrefix, x[0], y[0]) && fits(strings.HasSuffix, x[len(x)-1], y[len(y)-1])
}
