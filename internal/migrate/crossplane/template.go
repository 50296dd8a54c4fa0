package crossplane

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// template is a Go template with a token in place of each action, so that it can be read like YAML. text/template's parser doesn't give
// the positions that are needed to cut a document out of the source.
type template struct {
	skeleton string
	actions  []action
}

type action struct {
	source string
	// expression has the values of variables in place of their names.
	expression string
}

// A token is a mark, the index of the action, and tokenEnd. These characters are for private use.
const (
	printing, silent, boundary, tokenEnd = "\ue001", "\ue002", "\ue003", "\ue004"
	// maxExpression bounds the value of a variable, which could double with each assignment.
	maxExpression = 2000
)

var (
	anyToken      = regexp.MustCompile("[" + printing + silent + boundary + `]\d+` + tokenEnd)
	printingToken = regexp.MustCompile(printing + `\d+` + tokenEnd)
	silentToken   = regexp.MustCompile(silent + `\d+` + tokenEnd)
	// documentEnd also finds the beginning and the end of a define.
	documentEnd = regexp.MustCompile(`(?m)^(?:[ \t]*` + silentToken.String() + `)*---|` + boundary + `\d+` + tokenEnd)
	keyword     = regexp.MustCompile(`^(?:(?:if|else|end|range|with|define|block|break|continue|fail)\b|/\*)`)
	assignment  = regexp.MustCompile(`(?s)^(?:(?:range|with|if)\s+)?(?:\$\w+\s*,\s*)?(\$\w+)\s*:?=\s*(.*)`)
	variableUse = regexp.MustCompile(`\$\w+`)
)

// parseTemplate returns nil if the text has the characters of tokens.
func parseTemplate(text, left, right string) *template {
	const quoted = `"(?:\\.|[^"\\\n])*"|` + "`[^`]*`"
	left, right = cmp.Or(left, "{{"), cmp.Or(right, "}}")
	actions, err := regexp.Compile(`(?s)` + regexp.QuoteMeta(left) + `(?:/\*.*?\*/|` + quoted + `|.)*?` + regexp.QuoteMeta(right))
	if err != nil || strings.Contains(text, tokenEnd) {
		return nil
	}
	t, variables := &template{}, map[string]string{}
	var open []string
	t.skeleton = actions.ReplaceAllStringFunc(text, func(source string) string {
		body, mark := strings.Trim(source[len(left):len(source)-len(right)], "- \t\r\n"), silent
		expand := func(text string) string {
			return variableUse.ReplaceAllStringFunc(text, func(name string) string { return cmp.Or(variables[name], name) })
		}
		t.actions = append(t.actions, action{source, expand(body)})
		assigned := assignment.FindStringSubmatch(body)
		if assigned != nil {
			value := expand(assigned[2])
			if !strings.Contains(body, ":=") { // the assignment may be in a branch
				value += " | default " + variables[assigned[1]]
			}
			variables[assigned[1]] = value[:min(len(value), maxExpression)]
		}
		switch word := keyword.FindString(body); {
		case word == "" && assigned == nil:
			mark = printing
		case word == "define":
			mark, open = boundary, append(open, boundary)
		case slices.Contains([]string{"if", "range", "with", "block"}, word):
			open = append(open, silent)
		case word == "end" && len(open) > 0:
			mark, open = open[len(open)-1], open[:len(open)-1]
		}
		return mark + strconv.Itoa(len(t.actions)-1) + tokenEnd
	})
	return t
}

func (t *template) action(token string) action {
	index, _ := strconv.Atoi(token[len(printing) : len(token)-len(tokenEnd)])
	if index >= len(t.actions) { // escapes in a quoted text can spell a token
		return action{}
	}
	return t.actions[index]
}

// rewrite calls change for each document of the skeleton, and returns the source of the result. defined is true inside a define.
func (t *template) rewrite(change func(document string, defined bool) string) string {
	var out strings.Builder
	start, defined := 0, false
	for _, end := range append(documentEnd.FindAllStringIndex(t.skeleton, -1), []int{len(t.skeleton), len(t.skeleton)}) {
		separator := t.skeleton[end[0]:end[1]]
		out.WriteString(change(t.skeleton[start:end[0]], defined) + separator)
		start, defined = end[1], defined != strings.HasPrefix(separator, boundary)
	}
	return anyToken.ReplaceAllStringFunc(out.String(), func(token string) string { return t.action(token).source })
}

var entryLine = regexp.MustCompile(`^(\s*)(-\s+|-$)?(?:["']?([^\s"'#{\[][^\s"']*?)["']?\s*:(?:\s+|$))?(.*)$`)

// values reads a document line by line. With all its branches at once, it is often no valid YAML.
func (t *template) values(document string) (values []fieldValue) {
	type level struct {
		depth int
		path  string
	}
	levels, inText := []level{{depth: -1}}, false
	// The depth is twice the column. A dash may be in the column of its parent's key, so it counts half a column more.
	enter := func(depth int, name string) {
		levels = slices.DeleteFunc(levels, func(l level) bool { return l.depth >= depth })
		levels = append(levels, level{depth, levels[len(levels)-1].path + "." + name})
	}
	for i, line := range strings.Split(document, "\n") {
		parts := entryLine.FindStringSubmatch(strings.TrimRight(silentToken.ReplaceAllString(line, ""), " \t\r"))
		column, dash, name, rest := len(parts[1]), parts[2], parts[3], parts[4]
		if inText && 2*column > levels[len(levels)-1].depth || dash+name == "" {
			continue
		}
		if dash != "" {
			enter(2*column+1, strconv.Itoa(i))
		}
		if name != "" {
			enter(2*(column+len(dash)), name)
		}
		path := levels[len(levels)-1].path[1:]
		found, valid := scalarsOf(path, rest)
		if inText = strings.HasPrefix(rest, "|") || strings.HasPrefix(rest, ">"); inText || !valid {
			values = append(values, fieldValue{path: path, text: anyText, origin: fromUnknown, source: line})
			continue
		}
		for _, v := range found {
			if v = t.computed(v); !strings.Contains(line, rest) { // the value has branches
				v.text, v.source = anyText, line
			}
			values = append(values, v)
		}
	}
	return values
}

var (
	constant      = regexp.MustCompile(`^\(?\s*"([^"\\]*)"\s*\)?(?:\s*\|\s*quote)?$`)
	formatted     = regexp.MustCompile(`^\(?\s*printf\s+"([^"\\]*)"[^|]*$`)
	concatenated  = regexp.MustCompile(`^\(?\s*print\s+"([^"\\]*)"[^|]*$`)
	formatVerb    = regexp.MustCompile(`%[^a-zA-Z]*[a-zA-Z]`)
	fallsBack     = regexp.MustCompile(`\b(default|coalesce|or|ternary|dig)\s`)
	ownSpec       = regexp.MustCompile(`\bspec\b`)
	otherObjects  = regexp.MustCompile(`observed\W+resources|getComposed|[eE]xtraResources|requiredResources|\.context\b`)
	quotedText    = regexp.MustCompile(`"([^"\\]+)"|observed\.resources\.(\w+)`)
	statusOfOwner = regexp.MustCompile(`composite\.resource\.(status[\w.]*)`)
)

// patternOf matches all that an expression can print.
func patternOf(expression string) string {
	if match := constant.FindStringSubmatch(expression); match != nil {
		return match[1]
	}
	if match := formatted.FindStringSubmatch(expression); match != nil {
		return formatVerb.ReplaceAllString(match[1], anyText)
	}
	if match := concatenated.FindStringSubmatch(expression); match != nil {
		return match[1] + anyText
	}
	return anyText
}

// computed replaces the tokens in a value.
func (t *template) computed(v fieldValue) fieldValue {
	v.text = printingToken.ReplaceAllStringFunc(v.text, func(token string) string {
		expression := t.action(token).expression
		if constant.MatchString(expression) {
			return patternOf(expression)
		}
		from := originOf(expression)
		if otherObjects.MatchString(expression) {
			from = fromUnknown
		} else if from == fromIdentity && fallsBack.MatchString(expression) && ownSpec.MatchString(expression) && !formatted.MatchString(expression) {
			from = fromConsumer
		}
		v.origin, v.source = max(v.origin, from), fmt.Sprintln(v.source, expression)
		return patternOf(expression)
	})
	return v
}

// flow returns the places that a document may read.
func (t *template) flow(document string) (needs []string) {
	for _, token := range anyToken.FindAllString(document, -1) {
		expression := t.action(token).expression
		for _, match := range statusOfOwner.FindAllStringSubmatch(expression, -1) {
			needs = append(needs, match[1])
		}
		if strings.HasPrefix(token, printing) {
			needs = append(needs, observedKeys(expression)...)
		}
	}
	return needs
}

// observedKeys takes any quoted text beside an observed resource for its key.
func observedKeys(expression string) (places []string) {
	if !otherObjects.MatchString(expression) {
		return nil
	}
	for _, match := range quotedText.FindAllStringSubmatch(expression, -1) {
		places = append(places, keyPlace+formatVerb.ReplaceAllString(match[1]+match[2], anyText))
	}
	return places
}
