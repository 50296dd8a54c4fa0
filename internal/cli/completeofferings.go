package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/genericclioptions"
)

// completionTimeout keeps a shard that is down from freezing the shell.
const completionTimeout = 10 * time.Second

// completeProviders knows only workspaces that the user has bound something of: consumers may not list others.
func completeProviders(kubectl *genericclioptions.ConfigFlags) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		client, err := newCatalogClient(kubectl)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(command.Context(), completionTimeout)
		defer cancel()
		paths, _ := client.Workspaces(ctx)
		return slices.DeleteFunc(paths, func(path string) bool { return !strings.HasPrefix(path, typed) || slices.Contains(args, path) }), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeOfferings completes WORKSPACE:EXPORT, from the workspace that is typed and those of completeProviders.
func completeOfferings(kubectl *genericclioptions.ConfigFlags) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		client, err := newCatalogClient(kubectl)
		if err != nil || len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(command.Context(), completionTimeout)
		defer cancel()
		known, _ := completeProviders(kubectl)(command, nil, typed)
		var names []cobra.Completion
		for _, path := range sets.List(sets.New(known...).Insert(typed, typed[:max(strings.LastIndex(typed, ":"), 0)])) {
			found, _ := client.List(ctx, path)
			for _, offering := range found {
				if strings.HasPrefix(offering.Name, typed) {
					names = append(names, cobra.CompletionWithDesc(offering.Name, shortLine(offering.Description)))
				}
			}
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}
