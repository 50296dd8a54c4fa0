package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type upgradeOptions struct {
	kubectl  *genericclioptions.ConfigFlags
	only     []string
	dryRun   bool
	consents consentFlags
}

func newUpgradeCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := upgradeOptions{kubectl: kubectl}
	command := &cobra.Command{
		Use:   "upgrade package/NAME",
		Short: "Move a Package and its dependencies to the highest versions within their ranges",
		Long: `Move a Package and its dependencies to the highest versions within their ranges. The spec stays as it is: to leave its range, change
spec.version. Other Packages that share a dependency move too if they have to, within their own ranges.`,
		Example: `  # See what would change
  krop upgrade package/database --dry-run

  krop upgrade package/database

  # One dependency
  krop upgrade package/database --only=go-templating`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			return options.consents.explain(options.run(command.Context(), command.OutOrStdout(), args))
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVar(&options.only, "only", []string{"*"}, "The packages to upgrade, of this one and its dependencies.")
	own.BoolVar(&options.dryRun, "dry-run", false, "Show the changes as krop plan does, and write nothing.")
	options.consents.addTo(own)
	describe(command, own, kubectl)
	return command
}

func (o *upgradeOptions) run(ctx context.Context, out io.Writer, args []string) error {
	before, client, err := findPackage(o.kubectl, args)
	if err != nil {
		return err
	}
	request, err := o.consents.packageRequest(client, before, v1alpha1.AnnotationUpgrade, strings.Join(o.only, ","))
	if err != nil {
		return err
	}
	if o.dryRun {
		answer := &unstructured.Unstructured{}
		if err := request.Param("dryRun", metav1.DryRunAll).Param(v1alpha1.ParameterChanges, "true").Do(ctx).Into(answer); err != nil {
			return err
		}
		plan := &planned{Kind: packageKind.Kind, Name: before.Name, Action: v1alpha1.ActionUpdate}
		if err := plan.read(answer); err != nil {
			return err
		}
		return planOptions{}.print(out, []*planned{plan})
	}
	after, err := writePackage(ctx, request)
	switch {
	case err != nil:
	case after.Generation == before.Generation:
		err = errors.New("the server is too old for krop upgrade: change spec.version")
	case after.Status.Pending != nil:
		_, err = fmt.Fprintf(out, "package/%s waits for other Packages\n", after.Name)
	case after.Status.Revision == before.Status.Revision:
		_, err = fmt.Fprintf(out, "package/%s unchanged: %s\n", after.Name, versionsIn(after.Status.Current()))
	default:
		_, err = fmt.Fprintf(out, "package/%s upgraded: %s\n", after.Name, versionsIn(after.Status.Current()))
	}
	return err
}
