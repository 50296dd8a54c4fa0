package manifest

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/pkg/budget"
)

// section is a part of a file that kubectl decodes at once.
type section struct {
	file string
	// offset is the number of lines before it.
	offset int
	text   string
	// separator is the line that ends it, if any.
	separator string
	isJSON    bool
}

// sectionsOf finds the sections with the two readers that cli-runtime uses, which itself tells no positions.
func sectionsOf(file, text string) ([]*section, error) {
	sections, length := leadingJSON(file, text)
	offset := strings.Count(text[:length], "\n")
	if text = text[length:]; strings.TrimSpace(text) == "" {
		return sections, nil
	}
	text = strings.TrimSuffix(text, "\n") + "\n"
	lines := slices.Collect(strings.Lines(text))
	reader := utilyaml.NewYAMLReader(bufio.NewReader(strings.NewReader(text)))
	for len(lines) > 0 {
		read, err := reader.Read()
		s := &section{file: file, offset: offset, text: string(read)}
		if err != nil { // text after a separator
			return nil, s.errorAt(slices.IndexFunc(lines, separatorWithText.MatchString)+1, err)
		}
		count := strings.Count(s.text, "\n")
		if count < len(lines) {
			s.separator = lines[count]
			count++
		}
		sections, lines, offset = append(sections, s), lines[count:], offset+count
	}
	return sections, nil
}

// leadingJSON returns the JSON objects that a file begins with, and their length in bytes.
func leadingJSON(file, text string) (sections []*section, length int) {
	decoder, offset := json.NewDecoder(strings.NewReader(text)), 0
	for {
		var value json.RawMessage
		if decoder.Decode(&value) != nil || !utilyaml.IsJSONBuffer(value) {
			return sections, length
		}
		s := &section{file: file, offset: offset, text: text[length:decoder.InputOffset()], isJSON: true}
		sections, length, offset = append(sections, s), length+len(s.text), offset+strings.Count(s.text, "\n")
	}
}

var (
	separatorWithText = regexp.MustCompile(`^---\s*[^#\s]`)
	// onlyJSON matches what JSON allows and the parser of YAML may reject.
	onlyJSON    = regexp.MustCompile(`\\.|[\x7f-\x{9f}\x{2028}\x{2029}\x{fffe}\x{ffff}]`)
	syntaxError = regexp.MustCompile(`^yaml: line (\d+): (.*)`)
)

// listKind matches the kind of a list, whose items are sent one by one.
var listKind = regexp.MustCompile(`kind["']?\s*:\s*["']?\w*List\b`)

// checkSize rejects an object that fits into no request. Parsing it would take a hundred times its size in memory.
func (s *section) checkSize() error {
	if len(s.text) <= budget.RequestBytes.Default {
		return nil
	}
	size := 0 // JSON has no comments and no indentation
	for line := range strings.Lines(s.text) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") {
			size += len(line)
		}
	}
	if size <= budget.RequestBytes.Default || listKind.MatchString(s.text) {
		return nil
	}
	return s.errorAt(1, budget.Limits{}.More(budget.RequestBytes))
}

// tree parses the section for its positions and comments. It is nil if the section has no content.
func (s *section) tree() (*yamlv3.Node, error) {
	if s.isJSON {
		return s.jsonTree(), nil
	}
	var root yamlv3.Node
	decoder := yamlv3.NewDecoder(strings.NewReader(s.text))
	if err := decoder.Decode(&root); errors.Is(err, io.EOF) {
		return nil, nil
	} else if err != nil {
		return nil, s.errorAt(located(err))
	}
	var next yamlv3.Node
	if err := decoder.Decode(&next); !errors.Is(err, io.EOF) {
		if err != nil {
			next.Line, _ = located(err)
		}
		return nil, s.errorAt(next.Line, errors.New("kubectl ignores what follows the end of this document: check the indentation, or begin the next one with a line of ---"))
	}
	node := root.Content[0]
	if node.ShortTag() == "!!null" {
		return nil, nil
	}
	node.HeadComment = strings.TrimSpace(root.HeadComment + "\n" + node.HeadComment)
	node.FootComment = strings.TrimSpace(node.FootComment + "\n" + root.FootComment)
	return node, nil
}

// jsonTree only has the right positions, not the right values.
func (s *section) jsonTree() *yamlv3.Node {
	masked := onlyJSON.ReplaceAllStringFunc(strings.ReplaceAll(s.text, "\t", " "), func(found string) string { return fmt.Sprintf("%x", found) })
	var root yamlv3.Node
	if yamlv3.Unmarshal([]byte(masked), &root) != nil {
		return &yamlv3.Node{Line: 1}
	}
	return root.Content[0]
}

// located takes the line out of an error of the parser.
func located(err error) (int, error) {
	found := syntaxError.FindStringSubmatch(err.Error())
	if found == nil {
		return 1, err
	}
	line, _ := strconv.Atoi(found[1])
	return line, fmt.Errorf("yaml: %s", found[2])
}

func (s *section) errorAt(line int, err error) error {
	return fmt.Errorf("%s:%d: %w", s.file, s.offset+line, err)
}
