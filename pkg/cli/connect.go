package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"

	agent "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	"go.opendefense.cloud/krop/internal/agent/connect"
)

// tokenDuration outlasts most clusters, since nothing renews the token. --rotate revokes it.
const tokenDuration = 10 * 365 * 24 * time.Hour

func newConnectCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var options connect.Options
	var sent []string
	command := &cobra.Command{
		Use:   "connect NAME [API...]",
		Short: "Let an ordinary cluster use the APIs of your workspace",
		Long: `Let an ordinary Kubernetes cluster use the APIs that your workspace has bound. Without a list of APIs, the cluster
gets all that krop serves. The cluster needs the chart krop-agent.

The command creates the ServiceAccount krop-agent-NAME in the workspace. It prints the objects to apply in the
cluster: the agent's rights, a Secret with a token, a Connection and a binding.

Use a different NAME for each cluster and each workspace. After you bind another API, run the command again with
the same flags.`,
		Example: `  krop connect shop | kubectl --kubeconfig=cluster.kubeconfig apply -f -

  # One API, in two namespaces
  krop connect shop databases.db.example.org --namespaces=team-a,team-b

  # A new token, and all earlier ones stop working
  krop connect shop --rotate`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(command *cobra.Command, args []string) (err error) {
			options.Name, options.APIs = args[0], args[1:]
			if options.Related, err = parseRelated(sent); err != nil {
				return err
			}
			return runConnect(command, kubectl, options)
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVar(&options.Namespaces, "namespaces", nil, "Namespaces of the cluster that get a Binding. By default, a ClusterBinding covers all.")
	own.StringSliceVar(&sent, "send", nil, "Objects that are copied from the namespace of each instance to the workspace, such as secret/password or configmap/settings.")
	own.BoolVar(&options.Adopt, "adopt", false, "Let instances of the cluster take over those of the same name in the workspace that no cluster owns.")
	own.BoolVar(&options.Roles, "roles", false, "Also print ClusterRoles, so that whoever has the role view, edit or admin in the cluster can use the APIs accordingly.")
	own.BoolVar(&options.Rotate, "rotate", false, "Revoke all earlier tokens of this NAME.")
	own.DurationVar(&options.Duration, "duration", tokenDuration, "How long the token lasts. kcp may shorten that.")
	own.StringVar(&options.AgentNamespace, "agent-namespace", agent.Name, "Namespace of the agent in the cluster.")
	own.StringVar(&options.Server, "workspace-url", "", "Address of this workspace for the agent, with /clusters/..., if it differs from yours.")
	describe(command, own, kubectl)
	return command
}

func parseRelated(texts []string) (related []agent.RelatedResource, _ error) {
	resources := map[string]string{"secret": "secrets", "secrets": "secrets", "configmap": "configmaps", "configmaps": "configmaps", "cm": "configmaps"}
	for _, text := range texts {
		kind, name, _ := strings.Cut(text, "/")
		one := agent.RelatedResource{Resource: resources[strings.ToLower(kind)], Name: name}
		if one.Resource == "" || name == "" {
			return nil, fmt.Errorf("--send: %q is neither secret/NAME nor configmap/NAME", text)
		}
		if !slices.Contains(related, one) {
			related = append(related, one)
		}
	}
	return related, nil
}

func runConnect(command *cobra.Command, kubectl *genericclioptions.ConfigFlags, options connect.Options) error {
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return err
	}
	config.QPS = -1 // a few reads for each API
	result, err := connect.Prepare(command.Context(), config, options)
	if err != nil {
		return err
	}
	printer := &printers.YAMLPrinter{}
	for _, manifest := range result.Manifests {
		if err := printer.PrintObj(manifest, command.OutOrStdout()); err != nil {
			return err
		}
	}
	offered := "no API yet: run " + calledAs(command) + " bind, and then this command again"
	if len(result.APIs) > 0 {
		offered = strings.Join(result.APIs, ", ")
	}
	fmt.Fprintf(command.ErrOrStderr(), "The cluster gets %s. The output contains a token that is valid until %s.\n", offered, result.Expires.Format(time.DateOnly))
	return nil
}
