package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/cli-runtime/pkg/genericclioptions"
)

// fleetQuery is what krop instances asks for.
type fleetQuery struct {
	kubectl   *genericclioptions.ConfigFlags
	selectors metav1.ListOptions
	// namespace is empty for all.
	namespace string
	// allNamespaces overrides namespace, as in kubectl.
	allNamespaces bool
	withKept      bool
}

func newInstancesCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	query, output := &fleetQuery{kubectl: kubectl}, newFleetOutput()
	command := &cobra.Command{
		Use:   "instances [rgd/NAME]",
		Short: "List the instances of all consumers, and the data that they have left",
		Long: `List the instances of a blueprint in all workspaces, with the path of each workspace. Without a name, the command covers
all blueprints of your workspace.

Orphans and released data follow in a second table, also if their consumer has left. A selector leaves them out.
In the other formats, they are items of the kinds Orphan and ReleasedChild. Each item has its consumer's path in the
annotation kcp.io/path.

You need get and list on apiexports/content. For the second table, you also need list on orphans and releasedchildren.`,
		Example: `  krop instances

  # Who lacks a label
  krop instances rgd/webapps -l '!cost-center'

  # Who runs which image
  krop instances rgd/webapps --kept=false -o custom-columns='WORKSPACE:.metadata.annotations.kcp\.io/path,NAME:.metadata.name,IMAGE:.spec.image'`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(command *cobra.Command, args []string) error {
			return listFleet(command.Context(), query, output, args, streams{out: command.OutOrStdout(), stderr: command.ErrOrStderr()})
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVarP(&query.selectors.LabelSelector, "selector", "l", "", "List only the instances whose labels match, as in kubectl get.")
	own.StringVar(&query.selectors.FieldSelector, "field-selector", "", "List only the instances whose fields match, such as metadata.name=shop.")
	own.StringVarP(&query.namespace, "namespace", "n", "", "List only what belongs to this namespace of any workspace; all namespaces if empty.")
	own.BoolVarP(&query.allNamespaces, "all-namespaces", "A", false, "Accepted as in kubectl get. All namespaces are the default.")
	own.BoolVar(&query.withKept, "kept", true, "Also list orphans and released data, unless there is a selector.")
	output.addFlags(own)
	describe(command, own, kubectl)
	return command
}

// streams are where a command writes.
type streams struct{ out, stderr io.Writer }

// listFleet prints what it can read, and fails at the end if that is not all.
func listFleet(ctx context.Context, query *fleetQuery, output *fleetOutput, args []string, to streams) error {
	if err := errors.Join(query.validate(), output.complete()); err != nil {
		return err
	}
	found, unread := query.read(ctx, args)
	for _, note := range found.notes {
		fmt.Fprintln(to.stderr, note)
	}
	if unread != nil && found.isEmpty() {
		return unread // "no instances" would be a guess
	}
	return errors.Join(output.print(to, found), unread)
}

// validate finds a mistyped selector even if no workspace has bound an API.
func (q *fleetQuery) validate() error {
	if _, err := labels.Parse(q.selectors.LabelSelector); err != nil {
		return fmt.Errorf("--selector: %w", err)
	}
	if _, err := fields.ParseSelector(q.selectors.FieldSelector); err != nil {
		return fmt.Errorf("--field-selector: %w", err)
	}
	return nil
}
