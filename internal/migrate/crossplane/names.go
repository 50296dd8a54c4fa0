package crossplane

import (
	"regexp"
	"strconv"
	"strings"
)

var notAlphanumeric = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// identifier is a name in lowerCamelCase. It begins with the prefix if it would not begin with a letter.
func identifier(name, prefix string) string {
	var out strings.Builder
	for _, word := range notAlphanumeric.Split(name, -1) {
		out.WriteString(upperFirst(word))
	}
	if name = out.String(); name == "" || name[0] <= '9' {
		return prefix + name
	}
	// Of VPCEndpoint, all capitals but the last are one word.
	capitals := len(name) - len(strings.TrimLeft(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
	if capitals > 1 && capitals < len(name) && name[capitals] > '9' {
		capitals--
	}
	return strings.ToLower(name[:capitals]) + name[capitals:]
}

func upperFirst(word string) string {
	if word == "" {
		return ""
	}
	return strings.ToUpper(word[:1]) + word[1:]
}

// label is a name in lower case with dashes.
func label(name string) string {
	return strings.ToLower(strings.Trim(notAlphanumeric.ReplaceAllString(name, "-"), "-"))
}

// unique adds a number to a name that is taken.
func unique(name string, taken func(string) bool) string {
	free := name
	for i := 2; taken(free); i++ {
		free = name + strconv.Itoa(i)
	}
	return free
}

// FunctionName is the name of krop's Function for one of Crossplane: go-templating for crossplane-contrib-function-go-templating.
func FunctionName(name string) string {
	for _, owner := range []string{"", "crossplane-contrib-", "upbound-"} {
		if short, is := strings.CutPrefix(name, owner+"function-"); is && short != "" {
			return short
		}
	}
	return name
}
