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
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"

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

You need the right to get the instance and its subresource log. --follow ends with the containers that ran at its start.`,
		Example: `  krop logs cache/shop
  krop logs cache/shop --previous --tail=20
  krop logs cache/shop --follow
  krop logs cache/shop --resource=server -c valkey --since=10m`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			options, err := flags.options()
			if err != nil {
				return err
			}
			instance, err := findExposing(kubectl, args)
			if err != nil {
				return err
			}
			if options.Follow {
				return followLog(command, instance, options)
			}
			return printLog(command.Context(), command.OutOrStdout(), instance, options)
		},
		ValidArgsFunction: completeInstances(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.Int64Var(&flags.TailLines, "tail", wire.DefaultLogLines, fmt.Sprintf("Number of lines of each container; -1 for the maximum, %d.", wire.MaxLogLines))
	own.StringVarP(&flags.Container, "container", "c", "", "Only containers of this name; all if empty, including init containers.")
	own.StringVar(&flags.Resource, "resource", "", "Only the Pods of the resource with this id, as krop tree shows it; ID/ID for one in a nested instance.")
	own.BoolVarP(&flags.Follow, "follow", "f", false, "Go on printing new lines.")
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

func printLog(ctx context.Context, out io.Writer, of exposing, options wire.LogOptions) error {
	body, err := of.request(of.Client.Get(), wire.LogSubresource, options.Query()).Stream(ctx)
	if err != nil {
		return explainLogError(of, err)
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, wire.MaxLogBytes))
	if err != nil {
		return fmt.Errorf("reading the log: %w", err)
	}
	_, err = printableLines{out}.Write(text)
	return err
}

func followLog(command *cobra.Command, of exposing, options wire.LogOptions) error {
	ctx := command.Context()
	conn, err := of.dial(ctx, wire.LogSubresource, options.Query(), nil)
	if err != nil {
		return explainLogError(of, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Abort)()
	err = conn.Output(printableLines{command.OutOrStdout()}, printableLines{command.ErrOrStderr()})
	if ctx.Err() != nil { // an interrupt is the usual end
		return nil
	}
	return err
}

func explainLogError(of exposing, err error) error {
	switch {
	case apierrors.IsForbidden(err):
		return fmt.Errorf("you may not read the logs of %s: you need the right to get %s/%s in its workspace", of, of.Mapping.Resource.Resource, wire.LogSubresource)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("this server has no logs of %s: only its workspace serves them, and only with a recent krop", of)
	default:
		return err
	}
}

// printableLines also spells out control characters for a pipe, which mostly ends at a terminal. Each write has whole lines.
type printableLines struct{ out io.Writer }

// Write implements io.Writer.
func (p printableLines) Write(lines []byte) (int, error) {
	if _, err := io.WriteString(p.out, quote.Printable(string(lines), '\n', '\t')); err != nil {
		return 0, err
	}
	return len(lines), nil
}

// logRule is in the roles view, edit and admin of an API, as pods/log is in those of Kubernetes.
func logRule(api schema.GroupResource) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{api.Group}, Resources: []string{api.Resource + "/" + wire.LogSubresource}, Verbs: []string{"get"}}
}
