package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/test/testbed"
)

// readyLine is what scripts wait for on stdout.
const readyLine = "playground ready"

func runCommand() *cobra.Command {
	var options testbed.Options
	var endWithParent, withCluster bool
	command := &cobra.Command{
		Use:   "run",
		Short: "Start everything and stay until interrupted",
		Args:  cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if endWithParent {
				if err := terminateWithParent(); err != nil {
					return err
				}
			}
			executable, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find the checkout: %w", err)
			}
			options.Checkout = filepath.Dir(filepath.Dir(executable)) // it lies in bin/
			options.Progress = os.Stderr
			return run(command.Context(), withHost(options), withCluster)
		},
	}
	flags := command.Flags()
	flags.StringVar(&options.Dir, "dir", ".playground", "folder for kubeconfigs, logs and data; a second start uses its data")
	options.BasePort = 6443
	flags.Var((*port)(&options.BasePort), "port", fmt.Sprintf("first of %d ports; kcp's", testbed.PortCount))
	flags.StringVar((*string)(&options.Topology), "topology", string(testbed.TwoProcesses),
		fmt.Sprintf("%s, %s for kcp behind its proxies, or %s for two shards, which take %d more ports",
			testbed.TwoProcesses, testbed.Production, testbed.Sharded, testbed.ShardPortCount))
	flags.BoolVar(&options.WithoutKrop, "without-krop", false, "leave out krop")
	flags.BoolVar(&withCluster, "cluster", false, "add an ordinary cluster that is connected to the consumer's workspace, at free ports")
	flags.BoolVar(&endWithParent, "end-with-parent", false, "end when the process that started this one ends (Linux)")
	return command
}

// run returns nil when it was interrupted, and an error when a server could not be started or ended by itself.
func run(ctx context.Context, options testbed.Options, withCluster bool) error {
	bed, err := testbed.Start(ctx, options)
	if err != nil {
		return explained(err)
	}
	restarted := map[*testbed.Server]string{bed.Krop: "krop"}
	if withCluster {
		agent, err := addCluster(ctx, bed)
		if err != nil {
			return errors.Join(err, bed.Stop())
		}
		restarted[agent] = "the agent"
	}
	fmt.Printf("kubeconfigs are in %s\n%s\n", bed.Dir(), readyLine)
	err = stay(ctx, bed, restarted)
	fmt.Fprintln(os.Stderr, "stopping")
	return errors.Join(err, bed.Stop())
}

// stay starts krop or the agent again when it has ended, so that one can see what a crash does. It returns at an interrupt,
// or when another server has ended.
func stay(ctx context.Context, bed *testbed.Bed, restarted map[*testbed.Server]string) error {
	for {
		server := bed.AwaitExit(ctx)
		if server == nil {
			return nil
		}
		if restarted[server] == "" {
			return server.Failure()
		}
		fmt.Fprintf(os.Stderr, "%v\nstarting %s again\n", server.Failure(), restarted[server])
		if err := server.Start(ctx); err != nil {
			return err
		}
	}
}
