package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func newRolloutCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	command := &cobra.Command{
		Use:   "rollout",
		Short: "Manage how instances get a new revision of a blueprint",
		Long: `Manage how instances get a new revision of a blueprint. These commands work like kubectl rollout, with a
blueprint in place of the Deployment, and its instances in place of the Pods.`,
		Example: `  krop rollout status rgd/databases`,
	}
	command.AddCommand(
		newRolloutStatusCommand(kubectl), newRolloutHistoryCommand(kubectl), newRolloutApproveCommand(kubectl),
		changing(kubectl, pauseRollout, "paused", &cobra.Command{
			Use: "pause rgd/NAME", Short: "Pause a rollout",
			Long:    `Pause a rollout: instances keep the revision that they have. New instances still get the newest one.`,
			Example: `  krop rollout pause rgd/databases`,
		}),
		changing(kubectl, resumeRollout, "resumed", &cobra.Command{
			Use: "resume rgd/NAME", Short: "Continue a paused rollout", Long: `Continue a paused rollout.`, Example: `  krop rollout resume rgd/databases`,
		}),
		changing(kubectl, restartRollout, "restarted", &cobra.Command{
			Use: "restart rgd/NAME", Short: "Roll a blueprint out again",
			Long: `Roll a blueprint out again, from the first step. This creates a new revision with the same content.
Use it after you have repaired what stopped a rollout.`,
			Example: `  krop rollout restart rgd/databases`,
		}),
	)
	return command
}

func blueprintClient(kubectl *genericclioptions.ConfigFlags) (dynamic.Interface, error) {
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	return dynamic.NewForConfig(config)
}

func newRolloutStatusCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var follow bool
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "status rgd/NAME|package/NAME",
		Short: "Show the state of a rollout, and wait until it ends",
		Long: `Show the state of a rollout, and wait until it ends. The exit code is 0 once the rollout is complete, and 1 if it
stops or --timeout passes. A complete rollout can leave instances on an earlier revision, such as pinned ones.

For a Package, the command waits for all of its objects, and fails if one is blocked.`,
		Example: `  krop rollout status rgd/databases --timeout=5m

  krop rollout status package/database`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			if namesPackage(args) {
				installed, err := installedPackage(kubectl, args)
				if err != nil {
					return err
				}
				rollout := packageRollout{blueprint: func(name string) (*v1alpha1.ResourceGraphDefinition, error) {
					return blueprintOf(kubectl, []string{blueprints.GroupResource().String(), name})
				}}
				status := rolloutStatus[v1alpha1.Package]{noun: "Package", resource: packageResources, name: installed.Name, print: rollout.print}
				return status.show(command, kubectl, installed, follow, timeout)
			}
			blueprint, err := blueprintOf(kubectl, args)
			if err != nil {
				return err
			}
			status := rolloutStatus[v1alpha1.ResourceGraphDefinition]{noun: "blueprint", resource: blueprints, name: blueprint.Name, print: printRollout}
			return status.show(command, kubectl, blueprint, follow, timeout)
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.BoolVarP(&follow, "watch", "w", true, "Wait until the rollout ends.")
	own.DurationVar(&timeout, "timeout", 0, "How long to wait. 0 waits until the rollout ends.")
	describe(command, own, kubectl)
	return command
}

// rolloutStatus shows the rollout of a blueprint or a Package.
type rolloutStatus[T v1alpha1.ResourceGraphDefinition | v1alpha1.Package] struct {
	noun, name string
	resource   schema.GroupVersionResource
	// print is like printRollout.
	print func(out io.Writer, object *T, before string) (said string, err error)
}

func (s rolloutStatus[T]) show(command *cobra.Command, kubectl *genericclioptions.ConfigFlags, now *T, follow bool, timeout time.Duration) error {
	if follow {
		return s.follow(command.Context(), command.OutOrStdout(), kubectl, timeout)
	}
	_, err := s.print(command.OutOrStdout(), now, "")
	return err
}

func (s rolloutStatus[T]) follow(ctx context.Context, out io.Writer, kubectl *genericclioptions.ConfigFlags, timeout time.Duration) error {
	client, err := blueprintClient(kubectl)
	if err != nil {
		return err
	}
	ctx, cancel := watchtools.ContextWithOptionalTimeout(ctx, timeout)
	defer cancel()
	only := fields.OneTermEqualSelector("metadata.name", s.name).String()
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			options.FieldSelector = only
			return client.Resource(s.resource).List(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			options.FieldSelector = only
			return client.Resource(s.resource).Watch(ctx, options)
		},
	}
	said := ""
	_, err = watchtools.UntilWithSync(ctx, source, &unstructured.Unstructured{}, nil, func(event watch.Event) (done bool, err error) {
		object, ok := event.Object.(*unstructured.Unstructured)
		if !ok || event.Type == watch.Deleted {
			return true, fmt.Errorf("%s %s was deleted", s.noun, s.name)
		}
		typed, err := v1alpha1.Decode[T](object)
		if err != nil {
			return true, err
		}
		said, err = s.print(out, typed, said)
		return said == "", err
	})
	if wait.Interrupted(err) {
		return errors.New("timed out waiting for the rollout")
	}
	return err
}

// printRollout prints how a rollout is, unless that was said before. It returns what it has said; nothing if the rollout is complete.
func printRollout(out io.Writer, blueprint *v1alpha1.ResourceGraphDefinition, before string) (said string, err error) {
	state := blueprint.Status.Rollout
	if err := checkTakesEdits(blueprint); err != nil {
		return "", err
	}
	switch {
	case state == nil || blueprint.Status.ObservedGeneration != blueprint.Generation:
		said = "Waiting until the blueprint is published"
	case !meta.IsStatusConditionTrue(blueprint.Status.Conditions, v1alpha1.ConditionPublished): // paused, or krop tries again
		said = "Waiting until the blueprint is published"
		if ready := meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionReady); ready != nil {
			said += ": " + ready.Message
		}
	case state.State == v1alpha1.RolloutComplete && state.Strategy == v1alpha1.RolloutManual:
		_, err = fmt.Fprintf(out, "rgd/%s is published: %s\n", blueprint.Name, state.Message)
		return "", err
	case state.State == v1alpha1.RolloutComplete:
		_, err = fmt.Fprintf(out, "rgd/%s successfully rolled out: %s\n%s%s", blueprint.Name, state.Message, describeStages(state), describeSkipped(blueprint.Name, state))
		return "", err
	case state.State == v1alpha1.RolloutStopped && state.Temporary:
		return "", fmt.Errorf("the rollout of revision %d has stopped: %s", state.Revision, state.Message)
	case state.State == v1alpha1.RolloutStopped:
		return "", fmt.Errorf("the rollout of revision %d has stopped: %s\nCorrect the blueprint, or return to the last revision that worked: krop rollback rgd/%s",
			state.Revision, state.Message, blueprint.Name)
	case state.State == v1alpha1.RolloutWaiting:
		said = fmt.Sprintf("The rollout of revision %d waits: %s\n%s%s", state.Revision, state.Message, describeStages(state), howToApprove(blueprint.Name, state))
	case state.State == v1alpha1.RolloutPaused:
		said = fmt.Sprintf("The rollout of revision %d is paused: %s", state.Revision, state.Message)
	default:
		said = fmt.Sprintf("Rolling out revision %d: %s", state.Revision, state.Message)
	}
	if before == "" && state != nil && state.State != v1alpha1.RolloutWaiting {
		_, _ = io.WriteString(out, describeStages(state)) // the next write fails too
	}
	if said != before {
		_, err = fmt.Fprintln(out, strings.TrimSuffix(said, "\n"))
	}
	return said, err
}

// checkTakesEdits fails for a blueprint that will never roll anything out again.
func checkTakesEdits(blueprint *v1alpha1.ResourceGraphDefinition) error {
	if engine.IsWithdrawalFinal(blueprint, blueprint.Status.Conditions) {
		return fmt.Errorf("rgd/%s is being deleted for good, and rolls out nothing any more", blueprint.Name)
	}
	return nil
}

// describeSkipped says why instances lack the revision of a complete rollout. It is empty if all have it.
func describeSkipped(name string, state *v1alpha1.RolloutStatus) (text string) {
	var waiting, others int
	for _, of := range state.Instances {
		if of.Revision != state.Revision {
			waiting += int(of.WaitingForClaim)
			others += int(of.Ready + of.NotReady + of.Failed)
		}
	}
	if waiting > 0 {
		text += fmt.Sprintf("%s can't get revision %d until consumers accept a new permission claim. Ask them to run krop bind again.\n",
			v1alpha1.Count(waiting, "instance"), state.Revision)
	}
	if others > 0 {
		text += fmt.Sprintf("The rollout has skipped %s. It skips those that are pinned, paused, held or orphaned, those whose protected data it would take, and those that can't get the revision.\n",
			v1alpha1.Count(others, "instance"))
	}
	switch {
	case state.Untried && text == "":
		return "No instance has shown that the revision works. Those that are scaled to zero, or have the condition ChildrenWithheld, cannot.\n"
	case state.Untried:
		text += "No instance has shown that the revision works, so the skipped ones will get it in steps.\n"
	}
	if text != "" {
		text += "See in which workspaces: krop consumers rgd/" + name + "\n"
	}
	return text
}

// rolloutChange is what a command changes in spec.rollout. It fails if that makes no sense now.
type rolloutChange func(*v1alpha1.ResourceGraphDefinition) (map[string]any, error)

func pauseRollout(blueprint *v1alpha1.ResourceGraphDefinition) (map[string]any, error) {
	if isPaused(blueprint) {
		return nil, fmt.Errorf("rgd/%s is already paused", blueprint.Name)
	}
	return map[string]any{"paused": true}, nil
}

func resumeRollout(blueprint *v1alpha1.ResourceGraphDefinition) (map[string]any, error) {
	if annotation := v1alpha1.PausedBy(blueprint); annotation != "" && !isPaused(blueprint) {
		return nil, fmt.Errorf("the whole blueprint is paused: kubectl annotate rgd/%s %s-", blueprint.Name, annotation)
	}
	state := blueprint.Status.Rollout
	switch {
	case isPaused(blueprint):
		return map[string]any{"paused": nil}, nil
	case state != nil && state.State == v1alpha1.RolloutWaiting:
		return nil, fmt.Errorf("rgd/%s is not paused: %s\n%s", blueprint.Name, state.Message, strings.TrimSpace(howToApprove(blueprint.Name, state)))
	case state != nil && state.State == v1alpha1.RolloutStopped:
		return nil, fmt.Errorf("rgd/%s is not paused, but has stopped: correct the blueprint, or try again by krop rollout restart", blueprint.Name)
	default:
		return nil, fmt.Errorf("rgd/%s is not paused", blueprint.Name)
	}
}

func restartRollout(*v1alpha1.ResourceGraphDefinition) (map[string]any, error) {
	return map[string]any{"restartedAt": time.Now().UTC().Format(time.RFC3339)}, nil
}

func isPaused(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Spec.Rollout != nil && blueprint.Spec.Rollout.Paused
}

// changing completes a command that makes a change, and then says what was done.
func changing(kubectl *genericclioptions.ConfigFlags, change rolloutChange, done string, command *cobra.Command) *cobra.Command {
	command.Args = cobra.RangeArgs(1, 2)
	command.ValidArgsFunction = completeBlueprints(kubectl)
	command.RunE = func(command *cobra.Command, args []string) error {
		blueprint, err := blueprintOf(kubectl, args)
		if err != nil {
			return err
		}
		if err := change.apply(command.Context(), kubectl, blueprint); err != nil {
			return err
		}
		_, err = fmt.Fprintf(command.OutOrStdout(), "rgd/%s %s\n", blueprint.Name, done)
		return err
	}
	describe(command, pflag.NewFlagSet(command.Name(), pflag.ContinueOnError), kubectl)
	return command
}

func (c rolloutChange) apply(ctx context.Context, kubectl *genericclioptions.ConfigFlags, blueprint *v1alpha1.ResourceGraphDefinition) error {
	if err := checkTakesEdits(blueprint); err != nil {
		return err
	}
	settings, err := c(blueprint)
	if err != nil {
		return err
	}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"rollout": settings}})
	if err != nil {
		return err
	}
	client, err := blueprintClient(kubectl)
	if err != nil {
		return err
	}
	_, err = client.Resource(blueprints).Patch(ctx, blueprint.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}
