package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

var graphRevisions = v1alpha1.GroupVersion.WithResource("graphrevisions")

// revisionsOf are the stored revisions of a blueprint, the newest first.
func revisionsOf(ctx context.Context, kubectl *genericclioptions.ConfigFlags, blueprint string) ([]v1alpha1.GraphRevision, error) {
	client, err := blueprintClient(kubectl)
	if err != nil {
		return nil, err
	}
	list, err := client.Resource(graphRevisions).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint + "=" + engine.BlueprintLabel(blueprint)})
	if err != nil {
		return nil, err
	}
	revisions := &v1alpha1.GraphRevisionList{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(list.UnstructuredContent(), revisions); err != nil {
		return nil, err
	}
	slices.SortFunc(revisions.Items, func(a, b v1alpha1.GraphRevision) int { return cmp.Compare(b.Spec.Revision, a.Spec.Revision) })
	return revisions.Items, nil
}

func newRolloutHistoryCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var revision int64
	command := &cobra.Command{
		Use:   "history (rgd/NAME | package/NAME)",
		Short: "List the revisions of a blueprint or a Package",
		Long: `List the revisions of a blueprint, and how many instances have each. What each has changed follows on standard error.
Of a Package, list the versions that each revision pins.`,
		Example: `  krop rollout history rgd/databases

  # The content of one revision
  krop rollout history rgd/databases --revision=3`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			if namesPackage(args) {
				return printPackageHistory(command.OutOrStdout(), kubectl, args, revision)
			}
			blueprint, err := blueprintOf(kubectl, args)
			if err != nil {
				return err
			}
			revisions, err := revisionsOf(command.Context(), kubectl, blueprint.Name)
			if err != nil {
				return err
			}
			if revision == 0 {
				return errors.Join(printHistory(command.OutOrStdout(), blueprint, revisions), noteChanges(command.ErrOrStderr(), revisions))
			}
			found, err := revisionIn(revisions, revision)
			if err != nil {
				return err
			}
			return printYAML(command.OutOrStdout(), found.Spec.Graph)
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.Int64Var(&revision, "revision", 0, "Show the content of this revision.")
	describe(command, own, kubectl)
	return command
}

func printHistory(out io.Writer, blueprint *v1alpha1.ResourceGraphDefinition, revisions []v1alpha1.GraphRevision) error {
	counts := map[int64]v1alpha1.RevisionInstances{}
	if state := blueprint.Status.Rollout; state != nil {
		for _, of := range state.Instances {
			counts[of.Revision] = of
		}
	}
	table := printers.GetNewTabWriter(out)
	_, _ = fmt.Fprintln(table, "REVISION\tAGE\tREADY\tNOT READY\tFAILED\tWAITING FOR CLAIM")
	for i := range revisions {
		revision := &revisions[i]
		of := counts[revision.Spec.Revision]
		age := duration.HumanDuration(metav1.Now().Sub(revision.CreationTimestamp.Time))
		_, _ = fmt.Fprintf(table, "%d\t%s\t%d\t%d\t%d\t%d\n", revision.Spec.Revision, age, of.Ready, of.NotReady, of.Failed, of.WaitingForClaim)
	}
	return table.Flush()
}

func revisionIn(revisions []v1alpha1.GraphRevision, number int64) (*v1alpha1.GraphRevision, error) {
	numbers := make([]int64, 0, len(revisions))
	for i := range revisions {
		if revisions[i].Spec.Revision == number {
			return &revisions[i], nil
		}
		numbers = append(numbers, revisions[i].Spec.Revision)
	}
	return nil, fmt.Errorf("there is no revision %d; the revisions are %v", number, numbers)
}

func newRollbackCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var to int64
	var consents consentFlags
	command := &cobra.Command{
		Use:   "rollback (rgd/NAME | package/NAME)",
		Short: "Return to an earlier revision of a blueprint or a Package",
		Long: `Return to an earlier revision of a blueprint or a Package.

For a blueprint, the command copies the earlier spec back, except for spec.rollout. That creates a new revision,
which is rolled out like any other.

A Package returns to the versions of the earlier revision, and needs no registry for that. The command sets
spec.version to the exact version.

Fields and versions that were added since stay in the API, with the consumers' values. The resources do not see them.`,
		Example: `  # To what the instances had before
  krop rollback rgd/databases

  krop rollback rgd/databases --to=5

  krop rollback package/database

  # The upgrade has raised a maximum, which drops again
  krop rollback package/database --allow-breaking-changes`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			if namesPackage(args) {
				return consents.explain(rollBackPackage(command, kubectl, args, to, consents))
			}
			return consents.explain(rollBack(command, kubectl, args, to, consents))
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.Int64Var(&to, "to", 0, "The revision to return to. The default is the one that all instances had before, or a Package's previous version.")
	consents.addTo(own)
	describe(command, own, kubectl)
	return command
}

func rollBack(command *cobra.Command, kubectl *genericclioptions.ConfigFlags, args []string, to int64, consents consentFlags) error {
	ctx, out := command.Context(), command.OutOrStdout()
	blueprint, err := blueprintOf(kubectl, args)
	if err != nil {
		return err
	}
	if err := checkTakesEdits(blueprint); err != nil {
		return err
	}
	revisions, err := revisionsOf(ctx, kubectl, blueprint.Name)
	if err != nil {
		return err
	}
	target, err := rollbackTarget(blueprint, revisions, to)
	if err != nil {
		return err
	}
	spec := rollback.Spec(blueprint.Spec, target.Spec.Graph)
	if engine.SpecHash(spec) == engine.SpecHash(blueprint.Spec) {
		return fmt.Errorf("rgd/%s already has the content of revision %d", blueprint.Name, target.Spec.Revision)
	}
	// The generation changes with each edit. The resourceVersion also does with the status, which krop may write at any moment.
	operations := []map[string]any{
		{"op": "test", "path": "/metadata/generation", "value": blueprint.Generation},
		{"op": "replace", "path": "/spec", "value": spec},
	}
	if applied, is := blueprint.Annotations[corev1.LastAppliedConfigAnnotation]; is {
		if applied, err = appliedWithGraph(applied, spec); err != nil {
			return err
		}
		operations = append(operations, map[string]any{
			"op": "replace", "path": "/metadata/annotations/" + strings.ReplaceAll(corev1.LastAppliedConfigAnnotation, "/", "~1"), "value": applied,
		})
	}
	client, err := blueprintClient(kubectl)
	if err != nil {
		return err
	}
	if err := consents.patchBlueprint(ctx, client, blueprint, operations); err != nil {
		return explainOvertaken(ctx, client, blueprint, err)
	}
	if spec.Schema.Kept != nil {
		fmt.Fprintln(command.ErrOrStderr(), "The API keeps the fields that were added since. The children lose what these fields have set, until you publish them again.")
	}
	if isPaused(blueprint) {
		fmt.Fprintf(command.ErrOrStderr(), "The rollout is paused, so no instance gets this until you run: krop rollout resume rgd/%s\n", blueprint.Name)
	}
	_, err = fmt.Fprintf(out, "rgd/%s rolled back to the content of revision %d\n", blueprint.Name, target.Spec.Revision)
	return err
}

// explainOvertaken names an edit since the blueprint was read as the cause of an error. The server says nothing of a patch's failed test.
func explainOvertaken(ctx context.Context, client dynamic.Interface, read metav1.Object, refusal error) error {
	if !apierrors.IsInvalid(refusal) {
		return refusal
	}
	now, err := client.Resource(blueprints).Get(ctx, read.GetName(), metav1.GetOptions{})
	if err != nil || now.GetGeneration() == read.GetGeneration() {
		return refusal
	}
	return fmt.Errorf("rgd/%s was edited just now, so it is not rolled back. See what it has: krop rollout history rgd/%[1]s", read.GetName())
}

// appliedWithGraph is what kubectl apply would have recorded if the graph had been applied. It deletes what is in that record and not in
// the next file.
func appliedWithGraph(applied string, graph v1alpha1.ResourceGraphDefinitionSpec) (string, error) {
	var blueprint v1alpha1.ResourceGraphDefinition
	if err := json.Unmarshal([]byte(applied), &blueprint); err != nil {
		return "", fmt.Errorf("annotation %s: %w", corev1.LastAppliedConfigAnnotation, err)
	}
	blueprint.Spec = engine.WithGraph(blueprint.Spec, graph)
	out, err := json.Marshal(blueprint)
	return string(out), err
}

// rollbackTarget is the revision to return to. By default, that is the latest one with another content, without those whose rollout was
// never complete.
func rollbackTarget(blueprint *v1alpha1.ResourceGraphDefinition, revisions []v1alpha1.GraphRevision, to int64) (*v1alpha1.GraphRevision, error) {
	if to != 0 {
		return revisionIn(revisions, to)
	}
	last, now := lastGoodRevision(blueprint), engine.SpecHash(blueprint.Spec)
	for i := range revisions {
		if revisions[i].Spec.Revision <= last && engine.SpecHash(rollback.Spec(blueprint.Spec, revisions[i].Spec.Graph)) != now {
			return &revisions[i], nil
		}
	}
	return nil, fmt.Errorf("there is no earlier revision with other content that all instances had: choose one of krop rollout history rgd/%s by --to", blueprint.Name)
}

// lastGoodRevision is the last one that all instances had, apart from the present one. With the strategy Manual, any may be good.
func lastGoodRevision(blueprint *v1alpha1.ResourceGraphDefinition) int64 {
	state := blueprint.Status.Rollout
	switch {
	case state == nil || state.Strategy == v1alpha1.RolloutManual:
		return math.MaxInt64
	case state.CompletedRevision < state.Revision:
		return state.CompletedRevision
	default:
		return cmp.Or(state.PreviousRevision, math.MaxInt64) // blueprints of earlier releases have none
	}
}
