package manifest

import (
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"

	yamlv3 "go.yaml.in/yaml/v3"
)

// structure matches the places where YAML needs plain spaces: the indentation, and after a colon.
var structure = regexp.MustCompile(`^[-\t\p{Zs}\x{200b}]+|:\p{Zs}`)

// isOddSpace finds what editors and web pages put where a space was meant.
func isOddSpace(r rune) bool {
	return r != ' ' && (r == '\t' || r == '\u200b' || unicode.Is(unicode.Zs, r))
}

// oddSpaceIn names the first one in a line's structure. It is empty if there is none.
func oddSpaceIn(line string) string {
	places := strings.Join(structure.FindAllString(line, -1), "")
	i := strings.IndexFunc(places, isOddSpace)
	if i < 0 {
		return ""
	}
	switch r, _ := utf8.DecodeRuneInString(places[i:]); r {
	case '\t':
		return "a tab"
	case '\u00a0', '\u2007', '\u202f':
		return fmt.Sprintf("a no-break space (%U)", r)
	default:
		return fmt.Sprintf("a special space (%U)", r)
	}
}

func withPlainSpaces(line string) string {
	return structure.ReplaceAllStringFunc(line, func(place string) string {
		return strings.Map(func(r rune) rune {
			if isOddSpace(r) {
				return ' '
			}
			return r
		}, strings.NewReplacer("\t", "  ", "\u200b", "").Replace(place))
	})
}

// SpaceError names an invisible character that keeps a file from being read.
type SpaceError struct{ error }

// blameLineEnds replaces the error of a file whose separators kubectl doesn't find.
func (f File) blameLineEnds(cause error) error {
	if strings.Contains(f.Text, "\r---") || strings.Contains(f.Text, "---\r") {
		return &SpaceError{fmt.Errorf("%s:1: its lines end in CR alone: save it with LF or CRLF", f.Name)}
	}
	return cause
}

// blameSpace names a character only if the parser gets further without it: within a text, it may be meant.
func (s *section) blameSpace(cause error) error {
	lines := slices.Collect(strings.Lines(s.text))
	var suspects []int
	for i, line := range lines {
		if strings.ContainsFunc(line, isOddSpace) && oddSpaceIn(line) != "" {
			suspects = append(suspects, i)
		}
	}
	first := sort.Search(len(suspects), func(last int) bool {
		repaired, plain := *s, slices.Clone(lines)
		for _, i := range suspects[:last+1] {
			plain[i] = withPlainSpaces(plain[i])
		}
		repaired.text = strings.Join(plain, "")
		_, err := repaired.documents()
		return err == nil || err.Error() != cause.Error() // the parser's errors have no other identity
	})
	if first == len(suspects) {
		return cause
	}
	return &SpaceError{fmt.Errorf("%w: line %d has %s, where YAML needs plain spaces", cause, s.offset+suspects[first]+1, oddSpaceIn(lines[suspects[first]]))}
}

// spaceWarnings has the first odd space that is valid YAML, since it has become a part of a key.
func (d *Document) spaceWarnings(node *yamlv3.Node) []string {
	for i, child := range node.Content {
		if node.Kind == yamlv3.MappingNode && i%2 == 0 && child.Style == 0 && strings.ContainsFunc(child.Value, isOddSpace) {
			if character := oddSpaceIn(child.Value); character != "" {
				return []string{fmt.Sprintf("%s:%d has %s, which YAML reads as a part of the key", d.File, d.section.offset+child.Line, character)}
			}
		}
		if found := d.spaceWarnings(child); found != nil {
			return found
		}
	}
	return nil
}
