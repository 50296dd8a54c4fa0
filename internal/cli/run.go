package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	operationResource    = v1alpha1.GroupVersion.WithResource("operations")
	operationRunResource = v1alpha1.GroupVersion.WithResource("operationruns")
)

// exitUnsuccessful is for a run that has ended in another state than Succeeded. After exitFailed, the result is unknown.
const exitUnsuccessful = 1

type runOptions struct {
	kubectl  *genericclioptions.ConfigFlags
	dryRun   bool
	instance string
	resource string
	wait     bool
	timeout  time.Duration
}

func newRunCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := runOptions{kubectl: kubectl}
	command := &cobra.Command{
		Use:   "run TYPE/NAME",
		Short: "Start a job of an instance, or a run of an operation",
		Long: `For an instance, start a CronJob now, or repeat a Job that has failed, if its provider exposes that. You need the right to
create the instance's subresource run. The command does not wait for the Job: its exit code is 0 if krop has accepted the request.

For operation/NAME, start a run now, even if the operation is suspended. Show its progress, what its functions say, and what it
writes. The run goes on if you stop waiting. The exit code is 0 if the run has succeeded, and 1 if it has failed, or was skipped or
cancelled.

The exit code is 2 if nothing could be started, or the result is unknown.`,
		Example: `  krop run application/shop --resource=report

  krop run operation/nightly-backup

  # Call the functions and check their writes, but make none
  krop run operation/nightly-backup --dry-run

  # For one instance, whatever the operation selects
  krop run operation/nightly-backup --instance=default/orders`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			err := options.start(command, args)
			if exit := (*Exit)(nil); err == nil || errors.As(err, &exit) {
				return err
			}
			return &Exit{Code: exitFailed, Err: err}
		},
		ValidArgsFunction: func(command *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return namesFor(command.Context(), kubectl, operationResource.GroupResource().String(), "operation/"), cobra.ShellCompDirectiveNoFileComp
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.BoolVar(&options.dryRun, "dry-run", false, "Call the functions and dry-run their writes, but make none.")
	own.StringVar(&options.instance, "instance", "", "Run for one instance: NAME, NAMESPACE/NAME or WORKSPACE/NAMESPACE/NAME, with the path or the id of the workspace.")
	own.StringVar(&options.resource, "resource", "", "For an instance: the id of the CronJob or Job, if several are exposed; ID/ID for one in a nested instance.")
	own.BoolVar(&options.wait, "wait", true, "Wait until the run ends.")
	own.DurationVar(&options.timeout, "timeout", 0, "How long to wait. 0 waits until the run ends.")
	describe(command, own, kubectl)
	return command
}

func (o runOptions) start(command *cobra.Command, args []string) error {
	if namesOperation(args) {
		if o.resource != "" {
			return errors.New("--resource is only for an instance")
		}
		return o.run(command.Context(), command.OutOrStdout(), args)
	}
	for _, flag := range []string{"dry-run", "instance", "wait", "timeout"} {
		if command.Flags().Changed(flag) {
			return fmt.Errorf("--%s is only for an operation", flag)
		}
	}
	instance, err := findExposing(o.kubectl, args)
	if err != nil {
		return err
	}
	return startJobs(command.Context(), command.OutOrStdout(), instance, o.resource)
}

// namesOperation is also true for a name without a type.
func namesOperation(args []string) bool {
	kind, _, hasKind := strings.Cut(strings.ToLower(strings.Join(args, "/")), "/")
	kind, _, _ = strings.Cut(kind, ".")
	return !hasKind || kind == "operation" || kind == operationResource.Resource
}

func (o runOptions) run(ctx context.Context, out io.Writer, args []string) error {
	name, err := operationNameIn(args)
	if err != nil {
		return err
	}
	instance, err := parseRunInstance(o.instance)
	if err != nil {
		return err
	}
	client, err := blueprintClient(o.kubectl)
	if err != nil {
		return err
	}
	request := v1alpha1.RunRequest{ID: rand.Text(), DryRun: o.dryRun, Instance: instance}.String()
	operation, err := requestRun(ctx, client, name, request)
	if err != nil {
		return err
	}
	printer := newRunPrinter(out, operation.RequestedRun(request), o.dryRun)
	printer.started()
	if !o.wait {
		return nil
	}
	ctx, cancel := watchtools.ContextWithOptionalTimeout(ctx, o.timeout)
	defer cancel()
	return followRun(ctx, client.Resource(operationRunResource), operation, printer)
}

// operationNameIn reads operation/NAME, operation NAME, or only the name.
func operationNameIn(args []string) (string, error) {
	words := strings.Split(strings.Join(args, "/"), "/")
	name := words[len(words)-1]
	if name == "" || len(words) > 2 || !namesOperation(args) {
		return "", fmt.Errorf("%q is no operation: write operation/NAME", strings.Join(args, " "))
	}
	return name, nil
}

// parseRunInstance is the reverse of runObjectText. It returns nil for no text.
func parseRunInstance(text string) (*v1alpha1.RunObject, error) {
	if text == "" {
		return nil, nil
	}
	parts := strings.Split(text, "/")
	if len(parts) > 3 || parts[len(parts)-1] == "" {
		return nil, fmt.Errorf("--instance=%q: write NAME, NAMESPACE/NAME or WORKSPACE/NAMESPACE/NAME", text)
	}
	parts = append(make([]string, 3-len(parts), 3), parts...)
	return &v1alpha1.RunObject{Cluster: parts[0], Namespace: parts[1], Name: parts[2]}, nil
}

// requestRun returns when the run exists.
func requestRun(ctx context.Context, client dynamic.Interface, name, request string) (*v1alpha1.Operation, error) {
	patch := &unstructured.Unstructured{}
	patch.SetAnnotations(map[string]string{v1alpha1.AnnotationRun: request})
	body, err := patch.MarshalJSON()
	if err != nil {
		return nil, err
	}
	patched, err := client.Resource(operationResource).Patch(ctx, name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: "krop-run"})
	if err != nil {
		return nil, fmt.Errorf("start operation/%s: %w", name, err)
	}
	return v1alpha1.Decode[v1alpha1.Operation](patched)
}
