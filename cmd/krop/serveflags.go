package main

import (
	"slices"

	"github.com/spf13/cobra"
	cliflag "k8s.io/component-base/cli/flag"

	"go.opendefense.cloud/krop/pkg/apiserver"
)

// acceptServeFlags lets a command take all flags of krop serve. Its help shows its own flags, and the groups that it uses.
func acceptServeFlags(command *cobra.Command, options *apiserver.Options, used ...string) {
	var all, shown cliflag.NamedFlagSets
	shown.FlagSet(command.Name()).AddFlagSet(command.Flags())
	options.AddFlags(&all)
	for _, name := range all.Order {
		command.Flags().AddFlagSet(all.FlagSets[name])
		if slices.Contains(used, name) {
			shown.FlagSet(name).AddFlagSet(all.FlagSets[name])
		}
	}
	cliflag.SetUsageAndHelpFunc(command, shown, helpColumns)
}
