package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/resource"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

func newLogsCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var flags logFlags
	command := &cobra.Command{
		Use:   "logs TYPE/NAME",
		Short: "Print the last lines of an instance's logs",
		Long: `Print the last lines that the containers of an instance have logged, if its provider exposes them. With several
containers, each line begins with its Pod and container. Pods that are not ready come first.

You need the right to get the instance and its subresource log. Logs cannot be followed.`,
		Example: `  krop logs cache/shop
  krop logs cache/shop --previous --tail=20
  krop logs cache/shop --resource=server -c valkey --since=10m`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			options, err := flags.options()
			if err != nil {
				return err
			}
			found, single, err := find(kubectl, args)
			if err != nil {
				return err
			}
			if !single || len(found) != 1 {
				return errors.New("name one instance, as TYPE/NAME")
			}
			return printLog(command.Context(), command.OutOrStdout(), found[0], options)
		},
		ValidArgsFunction: completeInstances(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.Int64Var(&flags.TailLines, "tail", wire.DefaultLogLines, fmt.Sprintf("Number of lines of each container; -1 for the maximum, %d.", wire.MaxLogLines))
	own.StringVarP(&flags.Container, "container", "c", "", "Only containers of this name; all if empty, including init containers.")
	own.StringVar(&flags.Resource, "resource", "", "Only the Pods of the resource with this id, as krop tree shows it.")
	own.BoolVarP(&flags.Previous, "previous", "p", false, "Print what containers logged before their last restart.")
	own.DurationVar(&flags.since, "since", 0, "Only lines that are newer than this, such as 30s or 2h.")
	own.BoolVar(&flags.Timestamps, "timestamps", false, "Print the time of each line.")
	describe(command, own, kubectl)
	return command
}

// logFlags are what the user of krop logs has typed.
type logFlags struct {
	wire.LogOptions
	since time.Duration
}

func (f logFlags) options() (wire.LogOptions, error) {
	options := f.LogOptions
	options.SinceSeconds = int64(math.Ceil(f.since.Seconds()))
	switch {
	case f.since < 0:
		return options, errors.New("--since must not be negative")
	case f.TailLines < -1 || f.TailLines > wire.MaxLogLines:
		return options, fmt.Errorf("--tail must be from 0 to %d, or -1 for the maximum", wire.MaxLogLines)
	case f.TailLines == -1:
		options.TailLines = wire.MaxLogLines
	}
	return options, nil
}

func printLog(ctx context.Context, out io.Writer, of *resource.Info, options wire.LogOptions) error {
	object, api := of.Object.(*unstructured.Unstructured), of.Mapping.Resource
	if !graph.IsInstance(object) {
		return fmt.Errorf("%s is not an instance of a blueprint", kindAndName(object))
	}
	request := of.Client.Get().NamespaceIfScoped(of.Namespace, of.Namespaced()).Resource(api.Resource).Name(of.Name).SubResource(wire.LogSubresource)
	for name, values := range options.Query() {
		request.Param(name, values[0])
	}
	body, err := request.Stream(ctx)
	switch {
	case apierrors.IsForbidden(err):
		return fmt.Errorf("you may not read the logs of %s: you need the right to get %s/%s in its workspace", kindAndName(object), api.Resource, wire.LogSubresource)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("this server has no logs of %s: only its workspace serves them, and only with a recent krop", kindAndName(object))
	case err != nil:
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, wire.MaxLogBytes))
	if err != nil {
		return fmt.Errorf("reading the log: %w", err)
	}
	_, err = io.WriteString(out, quote.Printable(string(text), '\n', '\t')) // also into a pipe, which mostly ends at a terminal
	return err
}

// logRule is in the roles view, edit and admin of an API, as pods/log is in those of Kubernetes.
func logRule(api schema.GroupResource) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{api.Group}, Resources: []string{api.Resource + "/" + wire.LogSubresource}, Verbs: []string{"get"}}
}
