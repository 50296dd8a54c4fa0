package cli

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// shellWord needs no quotes. Fields and their values are a provider's text, and others are not put on the user's command line.
var shellWord = regexp.MustCompile(`^[\w.:/@+-]+$`)

func completeKind(kubectl *genericclioptions.ConfigFlags) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, typed string) (kinds []cobra.Completion, _ cobra.ShellCompDirective) {
		if apis, err := kubectl.ToDiscoveryClient(); err == nil && len(args) == 0 {
			apis.Invalidate() // the API may have just been bound
			for _, kind := range kindsFor(kubectl, typed) {
				kinds = append(kinds, strings.TrimSuffix(kind, "/"))
			}
		}
		return kinds, cobra.ShellCompDirectiveNoFileComp
	}
}

func completeFields(kubectl *genericclioptions.ConfigFlags) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		directive := cobra.ShellCompDirectiveNoFileComp
		if len(args) == 0 {
			return nil, directive
		}
		kind, err := findOrderedKind(command.Context(), kubectl, args[0])
		if err != nil {
			return nil, directive
		}
		if !strings.Contains(typed, "=") {
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		return settingsFor(kind.schema.Properties["spec"], typed), directive
	}
}

// settingsFor completes the last key of a path, or the value if the schema lists the possible ones.
func settingsFor(fields spec.Schema, typed string) (found []cobra.Completion) {
	add := func(before, word, after, description string) {
		if shellWord.MatchString(word) && strings.HasPrefix(before+word, typed) {
			found = append(found, cobra.CompletionWithDesc(before+word+after, shortLine(description)))
		}
	}
	if path, _, hasValue := strings.Cut(typed, "="); hasValue {
		field := schemaAtPath(fields, path)
		if field.Type.Contains("boolean") {
			field.Enum = []any{false, true}
		}
		for _, value := range field.Enum {
			add(path+"=", fmt.Sprint(value), "", "")
		}
		return found
	}
	path := typed[:strings.LastIndex(typed, ".")+1]
	keys := schemaAtPath(fields, path).Properties
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		after := "="
		if keys[key].Type.Contains("object") {
			after = "."
		}
		add(path, key, after, keys[key].Description)
	}
	return found
}

// schemaAtPath is zero for an unknown field. The path may be empty, or end with a dot.
func schemaAtPath(fields spec.Schema, path string) spec.Schema {
	for path = strings.TrimSuffix(pathInSpec(fields, path), "."); path != ""; {
		next := nextOfPath.FindStringSubmatch(path)
		if next == nil {
			return spec.Schema{}
		}
		fields, _ = schemaAfter(fields, next)
		path = path[len(next[0]):]
	}
	return fields
}
