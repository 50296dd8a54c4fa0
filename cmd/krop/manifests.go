package main

import (
	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/install"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func newManifestsCommand() *cobra.Command {
	settings := install.Settings{}
	command := &cobra.Command{
		Use:     "manifests host|workloads|portforward|exec|provider|root|argocd",
		Short:   "Print the manifests that give krop its rights",
		GroupID: "administrators",
		Long: `Print manifests to read, edit and apply. The command contacts no server.

  host         krop's rights on the host: blueprints may create ConfigMaps, Secrets and ServiceAccounts
  workloads    more rights on the host, for Deployments, Jobs and the like. They give providers control of the cluster
  portforward  the right on the host that resources with expose: [portforward] need
  exec         the right on the host that resources with expose: [exec] need
  provider     what krop prepare applies in a provider's workspace
  root         what krop bootstrap applies in the workspace root
  argocd       Argo CD's health check for blueprints and instances, in Lua. With --patch, a merge patch for argocd-cm`,
		Example: `  krop manifests host | kubectl apply -f -

  # If krop runs in the host as a pod
  krop manifests host --krop-user=system:serviceaccount:krop-system:krop

  # For a provider's Host, with a ServiceAccount and its token, in two namespaces only
  krop manifests host --service-account=kube-system/krop --namespaces=databases,backups

  # Add health checks to Argo CD, and keep its other settings
  kubectl -n argocd patch configmap argocd-cm --type=merge \
    --patch "$(krop manifests argocd --patch --kinds=Project.example.org)"`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: []string{"host", "workloads", "portforward", "exec", "provider", "root", "argocd"},
		RunE: func(command *cobra.Command, args []string) error {
			content, err := install.Manifests(args[0], settings)
			if err != nil {
				return err
			}
			_, err = command.OutOrStdout().Write(content)
			return err
		},
	}
	flags := command.Flags()
	flags.StringVar(&settings.User, "krop-user", "krop", "name of krop's user on the server that gets the manifests")
	flags.StringVar(&settings.Home, "workspace", kcp.DefaultHome.String(), "path of krop's own workspace")
	flags.StringVar(&settings.ServiceAccount, "service-account", "", "NAMESPACE/NAME of a ServiceAccount on the host, in place of --krop-user; host also prints it, with a Secret NAME-token")
	flags.StringSliceVar(&settings.Namespaces, "namespaces", nil, "grant rights on children only in these namespaces of the host")
	flags.BoolVar(&settings.Patch, "patch", false, "for argocd: print a merge patch for argocd-cm, with health checks for APIBindings, blueprints, Packages and --kinds")
	flags.StringSliceVar(&settings.Kinds, "kinds", nil, "for argocd --patch: the kinds of your instances, each as Kind.group")
	command.MarkFlagsMutuallyExclusive("krop-user", "service-account")
	return command
}
