package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/test/testbed"
)

// readyLine is what scripts wait for on stdout.
const readyLine = "playground ready"

// defaultDir is where the manual expects the kubeconfigs.
const defaultDir = ".playground"

func runCommand() *cobra.Command {
	options := testbed.Options{RedirectWatches: true}
	var endWithParent bool
	var with extras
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
			options, err := completed(options, with)
			if err != nil {
				return err
			}
			return run(command.Context(), options, with)
		},
	}
	flags := command.Flags()
	flags.StringVar(&options.Dir, "dir", defaultDir, "folder for kubeconfigs, logs and data; a second start uses its data")
	options.BasePort = 6443
	flags.Var((*port)(&options.BasePort), "port", fmt.Sprintf("first of %d ports; kcp's", testbed.PortCount))
	flags.StringVar((*string)(&options.Topology), "topology", string(testbed.TwoProcesses),
		fmt.Sprintf("%s, %s for kcp behind its proxies, or %s for two shards, which take %d more ports",
			testbed.TwoProcesses, testbed.Production, testbed.Sharded, testbed.ShardPortCount))
	flags.BoolVar(&options.WithoutKrop, "without-krop", false, "leave out krop")
	flags.BoolVar(&with.cluster, "cluster", false, "add an ordinary cluster that is connected to the consumer's workspace, at free ports")
	flags.BoolVar(&with.functions, "functions", false, fmt.Sprintf(
		"add the provider's Functions go-templating and patch-and-transform, at --port plus %d and %d (Linux), a registry at plus %d, and %s",
		functionPortOffset, functionPortOffset+1, registryPortOffset, secondProvider))
	flags.BoolVar(&options.Operators, "operators", false, "add cert-manager's controllers and a small Crossplane provider to the host, and CloudNativePG's CRDs with a stand-in for its operator")
	flags.BoolVar(&endWithParent, "end-with-parent", false, "end when the process that started this one ends (Linux)")
	return command
}

// completed adds the folders and the host to what the flags have set.
func completed(options testbed.Options, with extras) (testbed.Options, error) {
	executable, err := os.Executable()
	if err != nil {
		return options, fmt.Errorf("find the playground's programs: %w", err)
	}
	options.Checkout = filepath.Dir(filepath.Dir(executable)) // it lies in bin/, of a clone or of the archive
	options.Progress = os.Stderr
	if options, err = withHost(options); err != nil {
		return options, err
	}
	return options, checkPrograms(options, with)
}

// run returns nil when it was interrupted, and an error when a server could not be started or ended by itself.
func run(ctx context.Context, options testbed.Options, with extras) error {
	bed, err := testbed.Start(ctx, options)
	if err != nil {
		return explained(err)
	}
	if err := bed.ShowExports(ctx, testbed.Provider, testbed.Consumer, testbed.Consumer2); err != nil {
		return errors.Join(err, bed.Stop())
	}
	restarted, err := with.add(ctx, bed, options.BasePort)
	if err != nil {
		return errors.Join(err, bed.Stop())
	}
	stopVolumes := func() {}
	if options.Workloads {
		if stopVolumes, err = simulateVolumes(ctx, bed); err != nil {
			return errors.Join(err, bed.Stop())
		}
	}
	options.Dir = bed.Dir()
	fmt.Printf("%s\nkubeconfigs are in %s\n%s\n", banner(options, with), bed.Dir(), readyLine)
	err = stay(ctx, bed, restarted)
	fmt.Fprintln(os.Stderr, "stopping")
	stopVolumes()
	return errors.Join(err, bed.Stop())
}

// extras are what a playground has only on request.
type extras struct{ cluster, functions bool }

// add starts them, and returns the servers that are started again when they end, with their names.
func (e extras) add(ctx context.Context, bed *testbed.Bed, basePort int) (map[*testbed.Server]string, error) {
	restarted := map[*testbed.Server]string{bed.Krop: "krop"}
	if e.functions {
		functions, err := addFunctions(ctx, bed, basePort)
		if err != nil {
			return nil, err
		}
		maps.Copy(restarted, functions)
		registry, err := addRegistry(ctx, bed, basePort)
		if err != nil {
			return nil, err
		}
		restarted[registry] = "the registry"
	}
	if e.cluster {
		agent, err := addCluster(ctx, bed)
		if err != nil {
			return nil, err
		}
		restarted[agent] = "the agent"
	}
	return restarted, nil
}

// stay starts krop, the agent, a function or the registry again when it has ended, so that one can see what a crash does. It returns at an interrupt,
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
