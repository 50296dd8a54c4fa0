package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"
	cliflag "k8s.io/component-base/cli/flag"
)

// The names under which kubectl calls its plugins.
const (
	pluginName     = "kubectl-krop"
	completionName = "kubectl_complete-krop"
)

// AddTo adds the commands to krop's. Called as kubectl's plugin, krop says so in its help.
func AddTo(root *cobra.Command) {
	root.SetOut(ForTerminal(os.Stdout))
	root.SetErr(ForTerminal(os.Stderr))
	flags := genericclioptions.NewConfigFlags(true)
	flags.WrapConfigFn = func(config *rest.Config) *rest.Config {
		config.QPS = -1 // commands send few requests at once, and servers have their own limits
		config.WarningHandler = rest.NewWarningWriter(root.ErrOrStderr(), rest.WarningWriterOptions{Deduplicate: true})
		config.Wrap(func(next http.RoundTripper) http.RoundTripper { return interruptible{next, root} })
		return config
	}
	root.AddCommand(newCatalogCommand(flags), newCreateCommand(flags))
	root.AddCommand(newTreeCommand(flags), newWhyCommand(flags), newPlanCommand(flags), newConsumersCommand(flags), newRolloutCommand(flags), newRollbackCommand(flags),
		newOrphansCommand(flags), newBindCommand(flags), newValidateCommand(flags), newRenderCommand(), newImportCommand(), newUICommand(flags))
	root.AddCommand(newRunCommand(flags), newMoveCommand(flags))
	root.AddCommand(newInstancesCommand(flags))
	root.AddCommand(newConnectCommand(flags), newLogsCommand(flags), newExecCommand(flags), newPortForwardCommand(flags))
	root.AddCommand(newInitCommand(), newTestCommand(), newPackageCommand(), newUpgradeCommand(flags))
	switch strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe") {
	case completionName:
		root.SetArgs(append([]string{cobra.ShellCompRequestCmd}, os.Args[1:]...))
		fallthrough
	case pluginName:
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl krop"}
	}
}

// calledAs is krop as the user has typed it.
func calledAs(command *cobra.Command) string { return command.Root().DisplayName() }

// helpColumns is the width of the help texts.
const helpColumns = 120

// describe gives a command the flags of its own, and those of kubectl but for any of the same name.
func describe(command *cobra.Command, own *pflag.FlagSet, kubectl *genericclioptions.ConfigFlags) {
	sections := cliflag.NamedFlagSets{}
	sections.FlagSet("Flags").AddFlagSet(own)
	if kubectl != nil {
		all := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
		kubectl.AddFlags(all)
		all.VisitAll(func(flag *pflag.Flag) {
			if own.Lookup(flag.Name) == nil {
				sections.FlagSet("Flags of kubectl").AddFlag(flag)
			}
		})
	}
	for _, name := range sections.Order {
		command.Flags().AddFlagSet(sections.FlagSets[name])
	}
	command.SetHelpFunc(func(command *cobra.Command, _ []string) { printHelp(command.OutOrStdout(), command, sections) })
}
