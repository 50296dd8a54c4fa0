package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/dynamic"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

const (
	// moveTimeout leaves a workload the time to pull its images and start.
	moveTimeout = 10 * time.Minute
	// moveReadTimeout bounds one look at the instance, so that a connection that hangs does not use up --timeout.
	moveReadTimeout = 30 * time.Second
	// movePoll is the pause between two looks at an instance that moves.
	movePoll = time.Second
)

// moveOptions is one run of krop move.
type moveOptions struct {
	out                        io.Writer
	to                         string
	back, dataRestored, dryRun bool
	timeout                    time.Duration
}

func newMoveCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	o := &moveOptions{}
	command := &cobra.Command{
		Use:   "move rgd/NAME [WORKSPACE/[NAMESPACE/]INSTANCE]",
		Short: "Move an instance to another host",
		Long: `Move an instance to another host. Without an instance, list the blueprint's instances with their hosts.

krop creates the children on the new host, and deletes the old ones when the instance is ready. Generated Secrets keep
their values. Other data is neither copied nor deleted: you restore it on the new host, and the old objects become orphans.

It is safe to interrupt the command, and to run it again. You need patch on the Host, and get and list on apiexports/content.`,
		Example: `  krop move rgd/databases
  krop move rgd/databases root:shop/default/orders --to us --dry-run
  krop move rgd/databases root:shop/default/orders --to us --data-restored
  krop move rgd/databases root:shop/default/orders --back`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			o.out = command.OutOrStdout()
			return o.run(command.Context(), kubectl, args)
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVar(&o.to, "to", "", "The Host to move to. The blueprint has to name it.")
	own.BoolVar(&o.back, "back", false, "Turn back a move that has not finished.")
	own.BoolVar(&o.dataRestored, "data-restored", false, "Confirm that you have restored the instance's data on the new host.")
	own.BoolVar(&o.dryRun, "dry-run", false, "Only check the move, and show what would happen to each object.")
	own.DurationVar(&o.timeout, "timeout", moveTimeout, "How long the command may take. 0 starts the move, and does not wait for it.")
	describe(command, own, kubectl)
	return command
}

func (o *moveOptions) run(ctx context.Context, kubectl *genericclioptions.ConfigFlags, args []string) error {
	if hasGoal := o.to != "" || o.back; hasGoal != (len(args) == 2) || o.to != "" && o.back {
		return errors.New("a move needs rgd/NAME, an instance, and either --to or --back")
	}
	ctx, cancel := watchtools.ContextWithOptionalTimeout(ctx, max(o.timeout, 0))
	defer cancel()
	err := o.perform(ctx, kubectl, args)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
		return fmt.Errorf("the command has not finished within %s, and is safe to run again: %w", o.timeout, err)
	}
	return err
}

func (o *moveOptions) perform(ctx context.Context, kubectl *genericclioptions.ConfigFlags, args []string) error {
	all, err := placementsOf(ctx, kubectl, args[0])
	if err != nil {
		return err
	}
	if len(args) == 1 {
		return all.print(ctx, o.out)
	}
	instance, err := all.find(ctx, args[1])
	if err != nil {
		return err
	}
	result, err := o.send(ctx, all, instance)
	if err != nil {
		return err
	}
	if err := o.print(instance, result); err != nil || o.dryRun || o.timeout <= 0 {
		return err
	}
	return o.await(ctx, all, instance, result.To)
}

func (o *moveOptions) send(ctx context.Context, all *placements, instance placement) (result wire.MoveResult, _ error) {
	host, options := o.to, metav1.PatchOptions{}
	if o.back {
		if instance.move == nil {
			return result, fmt.Errorf("%s is on %s, and has no unfinished move to turn back", instance.name, engine.DescribeHost(instance.host))
		}
		host = cmp.Or(instance.move.From, instance.host)
	}
	if o.dryRun {
		options.DryRun = []string{metav1.DryRunAll}
	}
	object := instance.object
	request, err := json.Marshal(wire.MoveRequest{
		Export: all.export, Cluster: logicalcluster.From(object), Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID(),
		DataRestored: o.dataRestored, Back: o.back,
	})
	if err != nil {
		return result, err
	}
	client, err := dynamic.NewForConfig(all.config)
	if err != nil {
		return result, err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.AnnotationMove, request) // names are ASCII
	answer, err := client.Resource(v1alpha1.GroupVersion.WithResource("hosts")).Patch(ctx, host, types.MergePatchType, patch, options)
	if err != nil {
		return result, err
	}
	err = json.Unmarshal([]byte(answer.GetAnnotations()[v1alpha1.AnnotationMove]), &result)
	return result, err
}

var arrivals = map[wire.Arrival]string{
	wire.ArrivalCreate: "create", wire.ArrivalCopy: "create, with its values", wire.ArrivalSkip: "not needed again", wire.ArrivalSame: "the same object",
	wire.ArrivalFound: "restore: found", wire.ArrivalMissing: "restore: missing", wire.ArrivalUnchecked: "restore: not checked",
}

func (o *moveOptions) print(instance placement, result wire.MoveResult) error {
	if result.From == result.To {
		_, err := fmt.Fprintf(o.out, "%s is already assigned to %s.\n", instance.name, engine.DescribeHost(result.To))
		return err
	}
	table, verb := printers.GetNewTabWriter(o.out), "moves"
	if o.dryRun {
		verb = "would move"
	}
	_, _ = fmt.Fprintf(table, "%s %s from %s to %s.\n\nOBJECT\tNEW HOST\tOLD HOST\n", instance.name, verb, engine.DescribeHost(result.From), engine.DescribeHost(result.To))
	for _, step := range result.Steps {
		old := "delete"
		if step.Stays {
			old = "keep"
		}
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\n", step.Object, cmp.Or(arrivals[step.Arrival], string(step.Arrival)), old)
	}
	if o.dryRun && !o.back && slices.ContainsFunc(result.Steps, wire.MoveStep.NeedsConfirmation) {
		_, _ = fmt.Fprintln(table, "\nRestore the data under these names, and confirm that with --data-restored.")
	}
	return table.Flush()
}

// await outlasts failed reads, since krop may restart meanwhile.
func (o *moveOptions) await(ctx context.Context, all *placements, instance placement, to string) error {
	last := "it has just begun"
	err := wait.PollUntilContextCancel(ctx, movePoll, true, func(ctx context.Context) (bool, error) {
		reading, cancel := context.WithTimeout(ctx, moveReadTimeout)
		defer cancel()
		now, err := all.find(reading, instance.name)
		switch {
		case errors.Is(err, errNoInstance), err == nil && now.object.GetUID() != instance.object.GetUID():
			return false, fmt.Errorf("%s was deleted", instance.name)
		case err == nil && now.host != to:
			last = "it is assigned to " + engine.DescribeHost(now.host)
		case err == nil:
			last = now.waitsFor()
		case ctx.Err() == nil:
			last = err.Error()
		}
		progress.Step(ctx, "Waiting for the instance to move")
		return last == "", nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the move has not finished: %s. krop keeps trying; to turn back, use --back", last)
	}
	if err == nil {
		_, err = fmt.Fprintf(o.out, "\n%s is on %s.\n", instance.name, engine.DescribeHost(to))
	}
	return err
}
