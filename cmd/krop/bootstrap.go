package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// setupTimeout leaves kcp time for a new workspace (seconds) and for a first binding (some 5 s).
const setupTimeout = 2 * time.Minute

// setupOptions are those of all commands that set up a workspace.
type setupOptions struct {
	kcp.SetupConfig
	kubeconfig string
	timeout    time.Duration
}

func (o *setupOptions) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig of the admin (default: as kubectl finds it)")
	flags.StringVar(&o.Home, "workspace", kcp.DefaultHome.String(), "path of krop's own workspace")
	flags.StringVar(&o.KropUser, "krop-user", "krop", "name of krop's user in kcp")
	flags.DurationVar(&o.timeout, "timeout", setupTimeout, "how long to wait for kcp")
}

// run calls a function with what the flags say, and prints what it reports.
func (o *setupOptions) run(command *cobra.Command, do func(context.Context, kcp.SetupConfig) error) (err error) {
	if o.REST, err = loadKubeconfig(o.kubeconfig); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(command.Context(), o.timeout)
	defer cancel()
	o.Report = func(object, outcome string) { fmt.Fprintln(command.OutOrStdout(), object, outcome) }
	o.Warn = func(problem error) { fmt.Fprintln(command.ErrOrStderr(), "Warning:", problem) }
	if err = do(ctx, o.SetupConfig); err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("kcp was not ready within %s; run the command again to continue: %w", o.timeout, err)
	}
	return err
}

func newBootstrapCommand() *cobra.Command {
	options, config := setupOptions{}, kcp.BootstrapConfig{}
	command := &cobra.Command{
		Use:   "bootstrap",
		Short: "Set up krop's own workspace in kcp",
		Long: `Set up krop's own workspace in kcp, as an administrator of its parent. The command creates the workspace,
grants krop's user its rights there, and publishes krop's own kinds, such as ResourceGraphDefinition and Host.

It is safe to run again. Run it with each upgrade of krop or kcp, to update these kinds.

It also lets krop's user list kcp's shards in the workspace root, and warns if you may not grant that.`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return options.run(command, func(ctx context.Context, setup kcp.SetupConfig) error {
				config.SetupConfig, config.KeepBinders = setup, !command.Flags().Changed("bind-group")
				return bootstrap(ctx, command.OutOrStdout(), config)
			})
		},
	}
	flags := command.Flags()
	options.addFlags(flags)
	flags.StringVar(&config.ExternalURL, "external-url", "", "https://host:port at which kcp's shards reach krop (required). On kcp v0.32 it begins with their --shard-virtual-workspace-url")
	flags.StringSliceVar(&config.BindGroups, "bind-group", nil, "groups whose members may become providers, besides kcp's administrators. Without the flag, a later run keeps all groups but system:authenticated")
	_ = command.MarkFlagRequired("external-url") // fails only for a flag that isn't defined
	return command
}

func bootstrap(ctx context.Context, out io.Writer, config kcp.BootstrapConfig) error {
	export, err := server.Bootstrap(ctx, server.OwnKinds(), config)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "krop serves the blueprint kind at %s\n", kcp.ServiceURL(config.ExternalURL, export))
	return nil
}

// loadKubeconfig reads a kubeconfig as kubectl does.
func loadKubeconfig(file string) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = file
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	return config, nil
}
