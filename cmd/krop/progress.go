package main

import (
	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/pkg/message/progress"
)

// longCommands are those that show progress, with what they show outside of a named step.
var longCommands = map[string]string{
	"backup":          "Opening the storage",
	"bind":            "Binding the API",
	"bootstrap":       "Setting up krop's workspace",
	"check":           "Comparing the storage with kcp and the host",
	"create":          "Creating the instance",
	"import":          "Importing",
	"migrate":         "Reading blueprints, instances and children",
	"move":            "Reading the instances",
	"orphans delete":  "Deleting the orphans",
	"package build":   "Checking the package",
	"package inspect": "Reading the package",
	"package pull":    "Reading the package",
	"package push":    "Checking the package",
	"prepare":         "Preparing the workspace",
	"restore":         "Reading the backup",
	"rollout status":  "Waiting for the rollout",
	"run":             "Waiting for the run",
}

// showProgress makes the long commands below parent report to stderr. prefix is the path of parent in longCommands.
func showProgress(parent *cobra.Command, prefix string) {
	for _, command := range parent.Commands() {
		path, run := prefix+command.Name(), command.RunE
		showProgress(command, path+" ")
		if first, isLong := longCommands[path]; isLong {
			command.RunE = func(command *cobra.Command, args []string) error {
				ctx, stop := progress.Show(command.Context(), command.ErrOrStderr(), first)
				defer stop()
				command.SetContext(ctx)
				return run(command, args)
			}
		}
	}
}
