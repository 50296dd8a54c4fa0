package apiserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"sigs.k8s.io/yaml"
)

// listLayout is how a format writes the items of a list.
type listLayout struct {
	// empty finds their place in an empty list, as its group. It can't match within a string, where quotes are escaped or lines indented.
	empty               *regexp.Regexp
	start, between, end string
	fromJSON            func(item []byte) ([]byte, error)
}

var (
	compactLayout = listLayout{regexp.MustCompile(`[{,]"(?:items|rows)":(\[\]|null)`), "[", ",", "]", func(item []byte) ([]byte, error) {
		return item, nil
	}}
	indentedLayout = listLayout{regexp.MustCompile(`\n  "(?:items|rows)": (\[\]|null)`), "[\n    ", ",\n    ", "\n  ]", func(item []byte) ([]byte, error) {
		var indented bytes.Buffer
		err := json.Indent(&indented, item, "    ", "  ")
		return indented.Bytes(), err
	}}
	yamlLayout = listLayout{regexp.MustCompile(`\n(?:items|rows):( \[\]\n| null\n)`), "\n", "", "", func(item []byte) ([]byte, error) {
		return yaml.JSONToYAML(slices.Concat([]byte("["), item, []byte("]")))
	}}
)

// listEncoder writes the same bytes as Kubernetes' handlers, with one item in memory at a time.
type listEncoder struct {
	request   *http.Request
	scope     *handlers.RequestScope
	as        *schema.GroupVersionKind // Table or PartialObjectMetadataList; nil for the objects themselves
	mediaType string
	envelope  []byte // the answer without items
}

// Identifier implements runtime.Encoder.
func (*listEncoder) Identifier() runtime.Identifier { return "kropList" }

// Encode implements runtime.Encoder. It empties the list, so that a slow client doesn't keep what it has read in memory.
func (e *listEncoder) Encode(object runtime.Object, w io.Writer) error {
	layout := e.layout()
	place := layout.empty.FindSubmatchIndex(e.envelope)
	list, isList := object.(*unstructured.UnstructuredList)
	if !isList || place == nil {
		return errors.New("the answer is no list")
	}
	objects := e.scope.Serializer.EncoderForVersion(unstructured.UnstructuredJSONScheme, e.scope.Kind.GroupVersion())
	before := string(e.envelope[:place[2]]) + layout.start
	for i := range list.Items {
		item, err := e.itemAsJSON(&unstructured.Unstructured{Object: maps.Clone(list.Items[i].Object)}, objects) // an encoder may set the kind
		if err != nil {
			return err
		}
		if item, err = layout.fromJSON(bytes.TrimSpace(item)); err != nil {
			return err
		}
		if _, err := io.WriteString(w, before); err != nil {
			return err
		}
		if _, err := w.Write(item); err != nil {
			return err
		}
		before, list.Items[i].Object = layout.between, nil
	}
	_, err := io.WriteString(w, layout.end+string(e.envelope[place[3]:]))
	return err
}

func (e *listEncoder) layout() listLayout {
	switch {
	case e.mediaType == runtime.ContentTypeYAML:
		return yamlLayout
	case bytes.HasPrefix(e.envelope, []byte("{\n")):
		return indentedLayout
	default:
		return compactLayout
	}
}

func (e *listEncoder) itemAsJSON(item *unstructured.Unstructured, objects runtime.Encoder) ([]byte, error) {
	if e.as == nil {
		return runtime.Encode(objects, item)
	}
	if e.as.Kind != "Table" {
		return json.Marshal(e.metadataOf(item))
	}
	table, err := e.scope.TableConvertor.ConvertToTable(e.request.Context(), item, &metav1.TableOptions{NoHeaders: true})
	if err != nil {
		return nil, err
	}
	row := table.Rows[0]
	switch metav1.IncludeObjectPolicy(e.request.URL.Query().Get("includeObject")) {
	case metav1.IncludeObject: // the row has it, in the version that was asked for
	case metav1.IncludeNone:
		row.Object.Object = nil
	default:
		row.Object.Object = e.metadataOf(item)
	}
	return json.Marshal(row)
}

func (e *listEncoder) metadataOf(item *unstructured.Unstructured) runtime.Object {
	partial := meta.AsPartialObjectMetadata(item)
	partial.SetGroupVersionKind(e.as.GroupVersion().WithKind("PartialObjectMetadata"))
	return partial
}
