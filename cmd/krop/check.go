package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apiserver"
)

// checkPatience is longer than krop takes, on a machine that isn't overloaded, for what an event asks for.
const checkPatience = 10 * time.Second

type checkOptions struct {
	*apiserver.Options
	output string
	wait   time.Duration

	setup     bool
	kropUser  string
	providers []string

	trial       bool
	trialParent string
}

func newCheckCommand() *cobra.Command {
	options := checkOptions{Options: apiserver.NewOptions()}
	command := &cobra.Command{
		Use:   "check",
		Short: "Compare what krop has stored with what is there, or test an installation",
		Long: `Compare what krop has stored with what is there: instances and their children on all planes, blueprints and
their exports, exports and their claims and bindings. Each difference is a line that says what to do about it. The
exit code is 1 if there is any.

This only reads. The command takes all flags of krop serve, so that the same ones can be given, and uses those below.
With an embedded etcd, run it on krop's machine and as krop's user. If krop is stopped, the command reads a copy of
the data directory, which it makes in $TMPDIR.

With --setup, the command tests an installation from outside instead: kcp's feature gate, krop's workspace, rights,
certificates and routes. It prints a line for each step, and says what to repair first. The exit code is 1 if a step
fails. It changes nothing, and does not test hosts or what krop forwards to kcp's own virtual workspaces.

Of the flags of krop serve, --setup uses only --workspace and --kubeconfig. The kubeconfig is that of an administrator
of kcp, by default the one that kubectl uses:

  krop check --setup --provider=root:provider

With --trial, the command tests the setup, and then uses the installation. On each shard, it makes three workspaces
below the one that you name, publishes an API, and takes instances through their life. It also tests that no other
consumer or export sees them. It needs no host, and deletes its workspaces at the end, also after Ctrl-C:

  krop check --trial root`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			options.trial = command.Flags().Changed("trial")
			options.setup = options.setup || options.trial
			if flags := command.Flags(); !options.setup && (flags.Changed("provider") || flags.Changed("krop-user")) {
				return errors.New("--provider and --krop-user need --setup")
			}
			return options.run(command.Context(), command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	flags := command.Flags()
	flags.StringVarP(&options.output, "output", "o", "", `Output format: "json", or empty for a table.`)
	flags.DurationVar(&options.wait, "wait", checkPatience, "How long krop may take to settle what it is working on. What differs for less is not reported. With --setup or --trial, how long a failed check is tried again.")
	flags.BoolVar(&options.setup, "setup", false, "Test the installation from outside, with the kubeconfig of an administrator of kcp.")
	flags.StringVar(&options.trialParent, "trial", "", "Test the setup, and then publish and use an API in temporary workspaces below `PARENT`, a path such as root.")
	flags.StringSliceVar(&options.providers, "provider", nil, "With --setup or --trial, paths of providers' workspaces to test too. Name one on each shard.")
	flags.StringVar(&options.kropUser, "krop-user", "krop", "With --setup or --trial, the name of krop's user in kcp.")
	acceptServeFlags(command, options.Options, "kcp and host", "storage")
	return command
}

func (o checkOptions) run(ctx context.Context, out, errOut io.Writer) error {
	if o.Kubeconfig == "" && !o.setup {
		return errors.New("--kubeconfig is required")
	}
	if o.output != "" && o.output != "json" {
		return fmt.Errorf("--output: %q is not a format; use json, or leave it out", o.output)
	}
	if o.trial {
		return o.runTrial(ctx, out, errOut)
	}
	if o.setup {
		return o.runSetup(ctx, out)
	}
	report, err := server.Check(ctx, server.OwnKinds(), o.Options, o.wait)
	if err != nil {
		return err
	}
	if err := o.print(out, report); err != nil {
		return err
	}
	if len(report.Differences) > 0 {
		return fmt.Errorf("the check has found %s", v1alpha1.Count(len(report.Differences), "difference"))
	}
	return nil
}

func (o checkOptions) print(out io.Writer, report fmt.Stringer) error {
	if o.output == "" {
		_, err := fmt.Fprint(out, report)
		return err
	}
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}
