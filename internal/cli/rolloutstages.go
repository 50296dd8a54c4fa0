package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

func newRolloutApproveCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var asked approval
	command := &cobra.Command{
		Use:   "approve rgd/NAME --stage=STAGE",
		Short: "Let a stage of a rollout begin",
		Long: `Let a stage of a rollout begin, once the steps of the earlier stages have ended. That also ends the soak of the stage
before it. The approval counts only for the present revision.`,
		Example: `  krop rollout approve rgd/databases --stage=production`,
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(command *cobra.Command, args []string) error {
			blueprint, err := blueprintOf(kubectl, args)
			if err != nil {
				return err
			}
			if err := rolloutChange(asked.change).apply(command.Context(), kubectl, blueprint); err != nil {
				return err
			}
			_, err = fmt.Fprintf(command.OutOrStdout(), "rgd/%s: stage %s approved for revision %d\n", blueprint.Name, asked.stage, blueprint.Status.Rollout.Revision)
			return err
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVar(&asked.stage, "stage", "", "The name of the stage.")
	own.Int64Var(&asked.revision, "revision", 0, "Fail if the rollout has another revision than this one. 0 approves the present one.")
	describe(command, own, kubectl)
	return command
}

// approval is what krop rollout approve asks for.
type approval struct {
	stage    string
	revision int64
}

// change is a rolloutChange.
func (a approval) change(blueprint *v1alpha1.ResourceGraphDefinition) (map[string]any, error) {
	state, settings := blueprint.Status.Rollout, blueprint.Spec.Rollout
	if state == nil || len(state.Stages) == 0 || settings == nil {
		return nil, fmt.Errorf("the rollout of rgd/%s has no stages", blueprint.Name)
	}
	var names []string
	for _, stage := range state.Stages {
		names = append(names, stage.Name)
	}
	at := slices.Index(names, a.stage)
	switch {
	case at < 0:
		return nil, fmt.Errorf("--stage must be one of %s", strings.Join(names, ", "))
	case a.revision != 0 && a.revision != state.Revision:
		return nil, fmt.Errorf("the rollout of rgd/%s has revision %d, and not %d: see krop rollout history rgd/%[1]s", blueprint.Name, state.Revision, a.revision)
	case state.State == v1alpha1.RolloutStopped:
		return nil, fmt.Errorf("the rollout of revision %d has stopped, and no approval continues it: %s", state.Revision, state.Message)
	case !rollout.IsAhead(state.Stages[at]):
		return nil, fmt.Errorf("the rollout of revision %d has already reached stage %s", state.Revision, a.stage)
	}
	approved := slices.DeleteFunc(names, func(name string) bool { return name != a.stage && !rollout.IsApproved(settings, state.Revision, name) })
	return map[string]any{"approval": v1alpha1.RolloutApproval{Revision: state.Revision, Stages: approved}}, nil
}

// describeStages is a table; empty without stages.
func describeStages(state *v1alpha1.RolloutStatus) string {
	if len(state.Stages) == 0 {
		return ""
	}
	var text strings.Builder
	table := printers.GetNewTabWriter(&text)
	fmt.Fprintln(table, "STAGE\tSTATE\tCOMPLETED REVISION\tMEMBERS")
	for _, stage := range state.Stages {
		fmt.Fprintf(table, "%s\t%s\t%d\t%s\n", stage.Name, stage.State, stage.CompletedRevision, stage.DescribeMembers())
	}
	_ = table.Flush() // a Builder does not fail
	return text.String()
}

// howToApprove is a line with the command that continues a waiting rollout; empty if only time does.
func howToApprove(blueprint string, state *v1alpha1.RolloutStatus) string {
	at := rollout.NextStage(state)
	if at < 0 {
		return ""
	}
	return fmt.Sprintf("To go on now: krop rollout approve rgd/%s --stage=%s --revision=%d\n", blueprint, state.Stages[at].Name, state.Revision)
}
