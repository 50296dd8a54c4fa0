package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/internal/cli/testcase"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type testOptions struct {
	schemas   []string
	update    bool
	output    string
	functions functionAddresses
}

func newTestCommand() *cobra.Command {
	options := testOptions{}
	command := &cobra.Command{
		Use:   "test DIR...",
		Short: "Run the test cases of blueprints",
		Long: `Run the cases in all files NAME.case.yaml below the folders. The command needs no server. The exit code is 1 if a case
fails, or if a folder has none.

A case names a blueprint and an instance, and may give statuses by resource id. Its key expect has children, a status
or an error. Without that key, the output of krop render is compared with the snapshot NAME.snap. With
earlierBlueprint, a case checks that the edit deletes no data. krop init writes two cases to start from.`,
		Example: `  krop test .

  # Accept a change of one case's snapshot
  krop test tests/ready.case.yaml --update

  # In CI
  krop test . -o junit > report.xml`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			return options.run(command.Context(), args, command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.BoolVar(&options.update, "update", false, "Write the snapshots of the cases that pass all other checks. No other file changes.")
	own.StringVarP(&options.output, "output", "o", "", "Output format: junit; text if empty. With junit, the text goes to standard error.")
	own.StringSliceVar(&options.schemas, "schemas", nil, "Files and folders that define more kinds. Their definitions replace those that a case names.")
	options.functions.addTo(own, "NAME=HOST:PORT of a function that a pipeline calls. It is called without TLS.")
	describe(command, own, nil)
	return command
}

func (o testOptions) run(ctx context.Context, names []string, out, stderr io.Writer) error {
	text := out
	if o.output == "junit" {
		text = stderr
	} else if o.output != "" {
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, []string{"junit"})
	}
	paths, warnings, err := testcase.Find(names)
	if warnOf(stderr, warnings...); err != nil {
		return err
	}
	results, err := o.runAll(ctx, paths, text)
	if err == nil && o.output == "junit" {
		err = testcase.WriteJUnit(out, results)
	}
	if err != nil {
		return err
	}
	if failed := testcase.Failures(results); failed > 0 {
		return fmt.Errorf("%d of %s failed", failed, v1alpha1.Count(len(results), "case"))
	}
	fmt.Fprintf(text, "%s passed\n", v1alpha1.Count(len(results), "case"))
	return nil
}

func (o testOptions) runAll(ctx context.Context, paths []string, text io.Writer) (results []testcase.Result, _ error) {
	functions, err := o.functions.connect()
	if err != nil {
		return nil, err
	}
	defer functions.close()
	blueprints := testedBlueprints{}
	for _, path := range paths {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		result := (&caseRun{options: o, functions: functions, blueprints: blueprints}).run(ctx, path)
		fmt.Fprintln(text, result)
		results = append(results, result)
	}
	return results, nil
}
