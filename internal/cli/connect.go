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

	"go.opendefense.cloud/krop/internal/agent/connect"
	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func newConnectCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var request connect.Request
	var sent, dropped []string
	command := &cobra.Command{
		Use:   "connect NAME [API...]",
		Short: "Let an ordinary cluster use the APIs of your workspace",
		Long: `Let an ordinary Kubernetes cluster use the APIs that your workspace has bound. Without a list of APIs, the cluster
gets all that krop serves. The cluster needs the chart krop-agent.

The command creates the ServiceAccount krop-agent-NAME in the workspace. It prints the objects to apply in the
cluster: the agent's rights, a Secret with a token, a Connection and a binding.

Use a different NAME for each cluster and each workspace. The workspace remembers the APIs and flags of each NAME.
A later call adds to them, and says what it keeps and changes. If the first call has named APIs, name each further
one too. To take something away, use --drop, --adopt=false or --roles=false.`,
		Example: `  krop connect shop | kubectl --kubeconfig=cluster.kubeconfig apply -f -

  # One API, in two namespaces
  krop connect shop databases.db.example.org --namespaces=team-a,team-b

  # One namespace more, and one less
  krop connect shop --namespaces=team-c --drop=namespace/team-a

  # A new token, and all earlier ones stop working
  krop connect shop --rotate`,
		Args: cobra.MinimumNArgs(1),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVar(&request.Add.Namespaces, "namespaces", nil, "Namespaces of the cluster that get a Binding. If no call has named any, a ClusterBinding covers all.")
	own.BoolVar(&request.AllNamespaces, "all-namespaces", false, "Replace the Bindings of earlier calls with a ClusterBinding.")
	allAPIs := own.Bool("all-apis", false, "Add all bound APIs, now and in each later call that names none.")
	own.StringSliceVar(&sent, "send", nil, "Objects that are copied from the namespace of each instance to the workspace, such as secret/password or configmap/settings.")
	own.StringSliceVar(&dropped, "drop", nil, "What to take out of the bindings: api/NAME, namespace/NAME, secret/NAME or configmap/NAME. No instance is deleted.")
	own.StringSliceVar(&request.Revoke, "revoke", nil, "Dropped APIs whose instances the agent may no longer delete. First delete their CustomResourceDefinitions in the cluster.")
	adopt := own.Bool("adopt", false, "Let instances of the cluster take over those of the same name in the workspace that no cluster owns.")
	roles := own.Bool("roles", false, "Also print ClusterRoles, so that whoever has the role view, edit or admin in the cluster can use the APIs accordingly.")
	own.BoolVar(&request.Rotate, "rotate", false, "Revoke all earlier tokens of this NAME.")
	duration := own.Duration("duration", connect.DefaultDuration, "How long the token lasts. kcp may shorten that.")
	namespace := own.String("agent-namespace", agent.Name, "Namespace of the agent in the cluster.")
	server := own.String("workspace-url", "", "Address of this workspace for the agent, with /clusters/..., if it differs from yours.")
	command.RunE = func(command *cobra.Command, args []string) (err error) {
		request.Name, request.Add.APIs = args[0], args[1:]
		request.AllAPIs, request.Adopt, request.Roles = ifPassed(own, "all-apis", allAPIs), ifPassed(own, "adopt", adopt), ifPassed(own, "roles", roles)
		request.AgentNamespace, request.Server = ifPassed(own, "agent-namespace", namespace), ifPassed(own, "workspace-url", server)
		request.Duration = ifPassed(own, "duration", duration)
		if request.Add.Related, err = parseRelated(sent); err != nil {
			return err
		}
		if request.Drop, err = parseDropped(dropped); err != nil {
			return err
		}
		return runConnect(command, kubectl, request)
	}
	describe(command, own, kubectl)
	return command
}

// ifPassed returns nil for a flag that the user has left out.
func ifPassed[T bool | string | time.Duration](flags *pflag.FlagSet, name string, value *T) *T {
	if !flags.Changed(name) {
		return nil
	}
	return value
}

func parseDropped(texts []string) (scope connect.Scope, _ error) {
	for _, text := range texts {
		switch kind, name, _ := strings.Cut(text, "/"); {
		case kind == "api" && name != "":
			scope.APIs = append(scope.APIs, name)
		case kind == "namespace" && name != "":
			scope.Namespaces = append(scope.Namespaces, name)
		default:
			related, err := parseRelated([]string{text})
			if err != nil {
				return scope, fmt.Errorf("--drop: %q is none of api/NAME, namespace/NAME, secret/NAME and configmap/NAME", text)
			}
			scope.Related = append(scope.Related, related...)
		}
	}
	return scope, nil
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

func runConnect(command *cobra.Command, kubectl *genericclioptions.ConfigFlags, request connect.Request) error {
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return err
	}
	result, err := connect.Prepare(command.Context(), config, request)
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
	for _, note := range result.Notes {
		fmt.Fprintln(command.ErrOrStderr(), note)
	}
	return nil
}
