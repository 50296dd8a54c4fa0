package plane

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/budget"
)

// document is the OpenAPI v3 of one group version. Not safe for concurrent use.
type document struct {
	components map[string]*component
	kinds      map[schema.GroupVersionKind]string
}

// component is a named schema of a document. Most are of other kinds than the wanted one, and are never decoded.
type component struct {
	text    json.RawMessage
	decoded *spec.Schema // nil until a kind needs it
	fields  int          // set with decoded
}

func parse(path string, data []byte) (*document, error) {
	var content struct {
		Components struct {
			Schemas map[string]json.RawMessage `json:"schemas"`
		} `json:"components"`
	}
	if err := json.Unmarshal(data, &content); err != nil {
		return nil, reach(fmt.Errorf("OpenAPI document %s: %w", path, err))
	}
	doc := &document{components: map[string]*component{}, kinds: map[schema.GroupVersionKind]string{}}
	for name, text := range content.Components.Schemas {
		var extensions struct {
			Kinds []schema.GroupVersionKind `json:"x-kubernetes-group-version-kind"`
		}
		if err := json.Unmarshal(text, &extensions); err != nil {
			return nil, fmt.Errorf("OpenAPI schema %q: %w", name, err)
		}
		doc.components[name] = &component{text: text}
		for _, gvk := range extensions.Kinds {
			doc.kinds[gvk] = name
		}
	}
	return doc, nil
}

// resolve is the kind's schema with all references replaced by what they refer to; nil if the
// document has no such kind.
func (d *document) resolve(gvk schema.GroupVersionKind, limits budget.Limits) (*spec.Schema, error) {
	name, ok := d.kinds[gvk]
	if !ok {
		return nil, nil
	}
	total := expansion{limits: limits}
	var failure error
	resolved, err := resolver.PopulateRefs(func(ref string) (*spec.Schema, bool) {
		found, ok := d.components[strings.TrimPrefix(ref, schemaPrefix)]
		if !ok {
			return nil, false
		}
		failure = total.add(found)
		return found.decoded, failure == nil
	}, name)
	return resolved, cmp.Or(failure, err)
}

// expansion is the size of a schema while its references are replaced. It can double with each level of references, so the limits
// can't wait for the result.
type expansion struct {
	limits                 budget.Limits
	fields, objects, bytes int
}

// objectsPerField is how many JSON objects a field may take on average. A reference with a default takes that many, most others one.
const objectsPerField = 4

// add counts one use of a component, and decodes it if that is within the limits.
func (e *expansion) add(c *component) error {
	// Any object or null may be decoded to a whole schema, also where it is no field, as in allOf.
	e.objects += bytes.Count(c.text, []byte("{")) + bytes.Count(c.text, []byte("null"))
	if e.objects/objectsPerField > max(e.limits.Of(budget.KindFields), budget.KindFields.Default) {
		return e.limits.Exceeded(budget.KindFields, "including subschemas")
	}
	if c.decoded == nil {
		var fields outline
		_ = utiljson.Unmarshal(c.text, &fields) // it skips what is no schema, such as additionalProperties: true
		c.fields = fields.count()
	}
	e.fields += c.fields
	e.bytes += len(c.text)
	switch {
	case e.fields > e.limits.Of(budget.KindFields):
		return e.limits.More(budget.KindFields)
	case e.bytes > max(e.limits.Of(budget.DocumentBytes), budget.DocumentBytes.Default): // a lower limit only concerns the download
		return e.limits.Exceeded(budget.DocumentBytes, "with references expanded")
	case c.decoded != nil:
		return nil
	}
	decoded := &spec.Schema{}
	if err := decoded.UnmarshalJSON(c.text); err != nil {
		return reach(err)
	}
	c.decoded = decoded
	return nil
}

// outline has the parts of a schema in which references are replaced. It is much cheaper to decode than a spec.Schema.
type outline struct {
	Properties           map[string]outline `json:"properties"`
	Items                *outline           `json:"items"`
	AdditionalProperties *outline           `json:"additionalProperties"`
}

// count returns the number of properties at all levels.
func (o *outline) count() int {
	if o == nil {
		return 0
	}
	count := len(o.Properties) + o.Items.count() + o.AdditionalProperties.count()
	for _, property := range o.Properties {
		count += property.count()
	}
	return count
}
