package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/internal/migrate"
)

const fromController, fromCrossplane, fromSyncAgent = "krop-controller", "crossplane", "api-syncagent"

func newMigrateCommand() *cobra.Command {
	options, config, host := setupOptions{}, migrate.Config{}, ""
	from, crossplane := "", migrate.Crossplane{}
	onlyCrossplane := crossplaneFlags(&crossplane)
	command := &cobra.Command{
		Use:   "migrate [TYPE[/NAME]... | APIEXPORT]",
		Short: "Move a provider's running resources from krop-controller, Crossplane or api-syncagent",
		Long: `Move the blueprints of a workspace and all their instances from krop-controller to krop, as an admin of the
workspace. Children keep their names and UIDs, and consumers keep their bindings. Instances get new UIDs.

With --from crossplane, hand the resources of the named claims or composites to instances in a consumer's
workspace. They keep their UIDs and external names. Without names, the command works on all that the file has.

With --from api-syncagent, hand the objects behind the named APIExport to instances of your imported blueprints.
They keep their UIDs, names and namespaces. Consumers then change their bindings, and a second run creates the instances.

Without --apply, the command only shows its plan, and what you, consumers and kcp's administrator have to do.
If it is interrupted, run it again with the same file.`,
		Example: `  krop migrate --host-kubeconfig host.kubeconfig

  # When krop-controller is stopped
  krop migrate --host-kubeconfig host.kubeconfig --apply

  # One claim of Crossplane
  krop migrate --from crossplane --host-kubeconfig host.kubeconfig -n shop stores/orders --to root:shop

  # All that api-syncagent serves by one APIExport
  krop migrate --from api-syncagent --host-kubeconfig host.kubeconfig db.example.org`,
		PreRunE: func(command *cobra.Command, args []string) error {
			switch from {
			case fromCrossplane:
				return nil
			case fromController:
				if crossplane.Undo {
					return fmt.Errorf("--undo needs --from %s or %s", fromCrossplane, fromSyncAgent)
				}
				return cmp.Or(checkUnused(onlyCrossplane), cobra.NoArgs(command, args))
			case fromSyncAgent:
				return cmp.Or(checkUnused(onlyCrossplane), cobra.MaximumNArgs(1)(command, args))
			default:
				return fmt.Errorf("--from: %q is not a source; use %s, %s or %s", from, fromController, fromCrossplane, fromSyncAgent)
			}
		},
		RunE: func(command *cobra.Command, args []string) (err error) {
			config.SetupConfig, config.Patience, config.Out = options.SetupConfig, options.timeout, command.OutOrStdout()
			config.Warn = func(problem error) { fmt.Fprintln(command.ErrOrStderr(), "Warning:", problem) }
			if config.REST, err = loadKubeconfig(options.kubeconfig); err != nil {
				return err
			}
			if host != "" {
				if config.Host, err = loadKubeconfig(host); err != nil {
					return err
				}
			}
			switch crossplane.Names = args; from {
			case fromCrossplane:
				return crossplane.Run(command.Context(), config)
			case fromSyncAgent:
				return migrate.SyncAgent{Export: strings.Join(args, ""), Undo: crossplane.Undo}.Run(command.Context(), config)
			default:
				return migrate.Run(command.Context(), config)
			}
		},
	}
	flags := command.Flags()
	options.addFlags(flags)
	flags.StringVar(&host, "host-kubeconfig", "", "kubeconfig that may list and update the children on the host")
	flags.StringVar(&config.File, "file", "krop-migration.json", "file that saves the original objects and the progress")
	flags.BoolVar(&config.Apply, "apply", false, "carry out the plan")
	flags.BoolVar(&config.AcceptChanges, "accept-changes", false, "migrate even if the plan lists changes")
	flags.StringVar(&from, "from", fromController, "what manages the resources now: krop-controller, crossplane or api-syncagent")
	flags.BoolVar(&crossplane.Undo, "undo", false, "give the resources back to Crossplane or api-syncagent")
	flags.AddFlagSet(onlyCrossplane)
	return command
}

func checkUnused(onlyCrossplane *pflag.FlagSet) (err error) {
	onlyCrossplane.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			err = fmt.Errorf("--%s needs --from %s", flag.Name, fromCrossplane)
		}
	})
	return err
}

func crossplaneFlags(into *migrate.Crossplane) *pflag.FlagSet {
	flags := pflag.NewFlagSet(fromCrossplane, pflag.ContinueOnError)
	flags.StringVarP(&into.Namespace, "namespace", "n", "default", "namespace of Crossplane's claims or composites")
	flags.StringVarP(&into.Selector, "selector", "l", "", "label selector for the claims or composites of a TYPE")
	flags.StringVar(&into.To, "to", "", "path or id of the consumer's workspace that gets the claims or composites")
	flags.StringVar(&into.ToNamespace, "to-namespace", "", "namespace of their instances (default: as --namespace)")
	flags.StringVar(&into.Folder, "instances-dir", "", "write the instances to this folder, for consumers to apply, instead of creating them")
	return flags
}
