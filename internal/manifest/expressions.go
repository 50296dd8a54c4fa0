package manifest

import (
	"fmt"
	"regexp"
	"sort"
	"strings"
)

var (
	// expression matches ${...} with up to two levels of braces in it.
	expression = regexp.MustCompile(`\$\{(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\}`)
	visible    = regexp.MustCompile(`[!-~]`)
)

// blameExpression names an expression that needs quotes, as ${a ? b : c} does. It does so only if the parser gets further without it.
func (s *section) blameExpression(cause error) error {
	_, original := s.tree()
	if original == nil {
		return cause
	}
	suspects := expression.FindAllStringIndex(s.text, -1)
	first := sort.Search(len(suspects), func(last int) bool {
		repaired, end := *s, suspects[last][1]
		repaired.text = expression.ReplaceAllStringFunc(s.text[:end], masked) + s.text[end:]
		_, err := repaired.tree()
		return err == nil || err.Error() != original.Error() // the parser's errors have no other identity
	})
	if first == len(suspects) {
		return cause
	}
	line := s.offset + strings.Count(s.text[:suspects[first][0]], "\n") + 1
	return fmt.Errorf("%w: line %d has an expression that YAML takes apart: put the whole value in single quotes, as in '${a ? b : c}'", cause, line)
}

// masked returns a text of the same layout in which nothing has a meaning for YAML.
func masked(text string) string { return visible.ReplaceAllString(text, "x") }
