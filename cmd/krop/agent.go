package main

import (
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/tools/clientcmd"
	logsapi "k8s.io/component-base/logs/api/v1"

	"go.opendefense.cloud/krop/internal/agent"
	agentapi "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func newAgentCommand() *cobra.Command {
	var config agent.Config
	kubeconfig, logs := clientcmd.NewDefaultClientConfigLoadingRules(), logsapi.NewLoggingConfiguration()
	command := &cobra.Command{
		Use:   "agent",
		Short: "Sync the instances of an ordinary cluster with a workspace",
		Long: `Sync the instances of an ordinary cluster with a workspace. The agent runs in that cluster, from the chart krop-agent. It installs a
CustomResourceDefinition for each API that a ClusterBinding or a Binding lists. krop connect prints these.`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) (err error) {
			if err := logsapi.ValidateAndApply(logs, nil); err != nil {
				return err
			}
			if config.Cluster, err = clientcmd.NewNonInteractiveDeferredLoadingClientConfig(kubeconfig, nil).ClientConfig(); err != nil {
				return err
			}
			if config.Replica == "" {
				host, _ := os.Hostname() // only for people who read the Lease
				config.Replica = host + "_" + string(uuid.NewUUID())
			}
			keepHeapSmall()
			return agent.Run(command.Context(), config)
		},
	}
	flags := command.Flags()
	flags.StringVar(&kubeconfig.ExplicitPath, "kubeconfig", "", "Kubeconfig of the cluster. By default, that of kubectl or else the pod's ServiceAccount is used.")
	flags.StringVar(&config.Namespace, "namespace", agentapi.Name, "Namespace with the Secrets of Connections, the Lease and the webhook's certificate.")
	flags.StringVar(&config.Replica, "replica", "", "Unique name of this replica in the Lease. A leader that restarts with the same name continues at once. By default, it is random.")
	flags.StringVar(&config.WebhookAddress, "webhook-address", ":9443", "Where the validating webhook is served.")
	flags.StringVar(&config.ProbeAddress, "probe-address", ":8080", "Where /livez, /readyz and /metrics are served, over plain HTTP.")
	logsapi.AddFlags(logs, flags)
	return command
}

// agentGCPercent is half of Go's default. The agent's heap is so small that collecting it more often costs little.
const agentGCPercent = 50

// keepHeapSmall yields to the variables GOMEMLIMIT and GOGC.
func keepHeapSmall() {
	_, _ = memlimit.Set(memlimit.WithProvider(memlimit.FromCgroup)) // without a limit, there is nothing to set
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(agentGCPercent)
	}
}
