// Package manifest reads files of Kubernetes objects with kubectl's reader. It adds what that reader lacks: the line of each field,
// the text with its comments, and an error where kubectl would drop a document without a word.
package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/resource"
)

// Document is one object of a file. Each item of a list is one.
type Document struct {
	File   string
	Object *unstructured.Unstructured

	section *section
	node    *yamlv3.Node
	isItem  bool
	// before and after are the comments and separators around the section.
	before, after string
}

// Read returns the objects of what Load reads, with all below the folders. The warnings are for standard error.
func Read(names []string, stdin io.Reader) (all []*Document, warnings []string, _ error) {
	files, warnings, err := Load(names, stdin, true)
	if err != nil {
		return nil, nil, err
	}
	for _, file := range files {
		found, err := file.Documents()
		if err != nil {
			return nil, nil, err
		}
		all = append(all, found...)
	}
	for _, d := range all {
		warnings = append(warnings, d.spaceWarnings(d.node)...)
	}
	return all, warnings, nil
}

// Documents parses the file.
func (f File) Documents() ([]*Document, error) {
	sections, err := sectionsOf(f.Name, f.Text)
	if err != nil {
		return nil, f.blameTemplate(f.blameLineEnds(err))
	}
	var all []*Document
	var between strings.Builder
	for _, s := range sections {
		if err := s.checkSize(); err != nil {
			return nil, err
		}
		found, err := s.documents()
		if err != nil {
			return nil, f.blameTemplate(f.blameLineEnds(s.blameExpression(s.blameSpace(err))))
		}
		if len(found) == 0 {
			between.WriteString(s.text)
		} else {
			found[0].before = between.String()
			between.Reset()
		}
		between.WriteString(s.separator)
		all = append(all, found...)
	}
	if len(all) > 0 {
		all[len(all)-1].after = between.String()
	}
	return all, nil
}

// helmAction finds what only Helm's templates have. A Composition may contain a Go template too.
var helmAction = regexp.MustCompile(`\{\{[^}]*(\.Values\b|\.Release\.|\.Chart\.)|(?m:^\{\{)`)

func (f File) blameTemplate(cause error) error {
	if helmAction.MatchString(f.Text) {
		return fmt.Errorf("%w; if this is a template of a chart, use the output of helm template", cause)
	}
	return cause
}

func (s *section) documents() ([]*Document, error) {
	node, err := s.tree()
	if err != nil || node == nil {
		return nil, err
	}
	for _, key := range repeatedKeys(node) {
		if key.Value == "kind" {
			return nil, s.errorAt(key.Line, errors.New("a second kind in one document, so that kubectl drops the first object: put a line with --- between them"))
		}
	}
	text := s.text
	if !s.isJSON {
		text = "#\n" + text // the reader must not take it for JSON: only the beginning of a file decides that
	}
	infos, err := resource.NewLocalBuilder().Unstructured().Stream(strings.NewReader(text), s.file).Do().Infos()
	if kind, _ := lookUp(node, "kind"); err != nil && kind == nil {
		err = errNoObject // the reader's error quotes the whole document, which may hold secrets
	}
	if err != nil || len(infos) != 1 {
		return nil, s.errorAt(node.Line, cmp.Or(err, errNoObject))
	}
	return s.flatten(infos[0].Object.(runtime.Unstructured).UnstructuredContent(), node, false)
}

var errNoObject = errors.New("expected an object with apiVersion and kind")

// flatten replaces lists by their items, and keeps the node of each.
func (s *section) flatten(content map[string]any, node *yamlv3.Node, isItem bool) ([]*Document, error) {
	object := &unstructured.Unstructured{Object: content}
	if object.GetKind() == "" || object.GetAPIVersion() == "" {
		return nil, s.errorAt(node.Line, errNoObject)
	}
	items, isList := content["items"].([]any)
	if !isList {
		return []*Document{{File: s.file, Object: object, section: s, node: node, isItem: isItem}}, nil
	}
	if !strings.HasSuffix(object.GetKind(), "List") {
		return nil, s.errorAt(node.Line, fmt.Errorf("kubectl takes this %s for a list, since it has items: check the indentation", object.GetKind()))
	}
	var all []*Document
	for i, item := range items {
		at, _ := lookUp(node, fmt.Sprintf("items[%d]", i))
		fields, _ := item.(map[string]any)
		found, err := s.flatten(fields, cmp.Or(at, node), true)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
