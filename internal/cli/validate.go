package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type validateOptions struct {
	kubectl        *genericclioptions.ConfigFlags
	files, schemas []string
	server         bool
	output         string
}

var errNoBlueprint = errors.New("no blueprint found: expected a ResourceGraphDefinition")

func newValidateCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := validateOptions{kubectl: kubectl}
	command := &cobra.Command{
		Use:   "validate -f FILE",
		Short: "Check blueprints without applying them",
		Long: `Check blueprints without applying them: the schema, every expression and every template. The exit code is 1 if
anything is wrong. Blueprints of kro are accepted too.

The command needs no server. It knows the kinds of Kubernetes. Pass the definitions of other kinds with --schemas.

Instances in the files are checked against their blueprints. If several blueprints define the same kind, errors
of its instances are only warnings, unless you name the instance's file instead of its folder.`,
		Example: `  krop validate -f blueprint.yaml

  # With the CustomResourceDefinitions and APIResourceSchemas of a folder
  krop validate -f blueprint.yaml --schemas crds/

  # In a workflow of GitHub, so that errors show beside the lines
  krop validate -f blueprints/ -o github

  # Against the kinds and the instances of your workspace
  krop validate -f blueprint.yaml --server`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return options.run(command.Context(), command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVarP(&options.files, "filename", "f", nil, "Files and folders with blueprints and instances; - for standard input.")
	own.StringSliceVar(&options.schemas, "schemas", nil, "Files and folders that define more kinds: CustomResourceDefinitions, APIResourceSchemas and other blueprints.")
	own.BoolVar(&options.server, "server", false, "Check with a dry run in the workspace of your kubeconfig.")
	own.StringVarP(&options.output, "output", "o", "", "Output format: json or github; one line for each error if empty.")
	describe(command, own, kubectl)
	_ = command.MarkFlagRequired("filename")
	return command
}

func (o validateOptions) run(ctx context.Context, stdin io.Reader, out, stderr io.Writer) error {
	if !slices.Contains([]string{"", "json", "github"}, o.output) {
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, []string{"json", "github"})
	}
	in, err := readInputs(o.files, o.schemas, stdin)
	if err != nil {
		return err
	}
	warnOf(stderr, in.warnings...)
	problems := append([]problem{}, in.ignored()...)
	var passed []string
	for _, d := range in.documents {
		found, success, err := o.check(ctx, in, d)
		if err != nil {
			return err
		}
		if problems = append(problems, found...); success != "" && errorsIn(found) == nil {
			passed = append(passed, success)
		}
	}
	if err := o.print(out, problems, passed); err != nil {
		return err
	}
	if !slices.ContainsFunc(in.documents, func(d *document) bool {
		b := in.blueprintFor(d.Object.GroupVersionKind())
		return isBlueprint(d.Object) || isOperation(d.Object) || b != nil && b.program != nil
	}) {
		return errNoBlueprint
	}
	return errorsIn(problems)
}

// errorsIn counts the problems that are no warnings; nil if there are none.
func errorsIn(problems []problem) error {
	mistakes := slices.DeleteFunc(slices.Clone(problems), func(p problem) bool { return p.Warning })
	if len(mistakes) == 0 {
		return nil
	}
	return fmt.Errorf("%s found", v1alpha1.Count(len(mistakes), "error"))
}

// check returns a document's problems, and what to say if none is an error. One of the two is never empty.
func (o validateOptions) check(ctx context.Context, in *inputs, d *document) (problems []problem, success string, err error) {
	switch b := in.blueprintFor(d.Object.GroupVersionKind()); {
	case isBlueprint(d.Object):
		problems, err = o.checkBlueprint(ctx, in, in.blueprintIn(d))
		return problems, fmt.Sprintf("%s: %s is valid", d.File, d.name()), err
	case d.definesKind():
		return nil, fmt.Sprintf("%s: %s defines a kind", d.File, d.title()), nil
	case isFunction(d.Object):
		return checkFunction(d), fmt.Sprintf("%s: %s has valid fields", d.File, d.title()), nil
	case isOperation(d.Object):
		return in.checkOperation(d), fmt.Sprintf("%s: %s has valid fields", d.File, d.title()), nil
	case isPackageHeader(d):
		_, errs := artifact.HeaderOf(d.Object)
		return d.problems(errs), fmt.Sprintf("%s: %s has valid fields", d.File, d.title()), nil
	case b == nil:
		return []problem{d.warning("", fmt.Sprintf("%s is not checked: no blueprint here defines this kind in %s", d.title(), d.Object.GetAPIVersion()))}, "", nil
	case b.program == nil:
		return []problem{d.warning("", fmt.Sprintf("%s is not checked: its blueprint does not compile with these files", d.title()))}, "", nil
	default:
		if problems = in.checkInstance(ctx, b, d); errorsIn(problems) != nil && o.leavesBlueprintOpen(in, b, d) {
			for i := range problems {
				problems[i].Warning = true
			}
			return append(problems, d.warning("", fmt.Sprintf("%s may be meant for another blueprint than %s: name both files with -f to get errors", d.title(), b.File))), "", nil
		}
		return problems, fmt.Sprintf("%s: %s is valid", d.File, d.title()), nil
	}
}

// leavesBlueprintOpen says that an instance was only found in a folder, and that another file defines its kind too. That it does not
// fit the chosen blueprint is no error then.
func (o validateOptions) leavesBlueprintOpen(in *inputs, chosen *blueprint, instance *document) bool {
	named := slices.ContainsFunc(o.files, func(name string) bool { return name == "-" || filepath.Clean(name) == filepath.Clean(instance.File) })
	return !named && slices.ContainsFunc(in.blueprints, func(b *blueprint) bool {
		return !b.isSchema && b.defines() == chosen.defines() && filepath.Clean(b.File) != filepath.Clean(chosen.File)
	})
}

func (o validateOptions) checkBlueprint(ctx context.Context, in *inputs, b *blueprint) (problems []problem, err error) {
	if b.fromKro {
		problems = append(problems, b.warning("apiVersion", "this is a blueprint of kro: convert it by krop import before you apply it"))
	}
	if !o.server {
		return append(problems, in.problemsOf(b)...), nil
	}
	found, err := o.ask(ctx, in, b.document)
	return append(problems, found...), err
}

// ask has krop check a blueprint as if it were applied.
func (o validateOptions) ask(ctx context.Context, in *inputs, d *document) (problems []problem, err error) {
	config, err := o.kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	err = tryOut(ctx, client.Resource(v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions")), withoutWaiting(d.Object))
	if why := postponed(err, d.Object, in.appliedInTime(d)); why != "" {
		return []problem{d.warning("", why+": validate it without --server too")}, nil
	}
	status := apierrors.APIStatus(nil)
	if !errors.As(err, &status) || !apierrors.IsInvalid(err) && !apierrors.IsForbidden(err) && !apierrors.IsBadRequest(err) {
		return nil, err
	}
	if status.Status().Details == nil || len(status.Status().Details.Causes) == 0 {
		return []problem{d.problem("", status.Status().Message)}, nil
	}
	for _, cause := range status.Status().Details.Causes {
		if v1alpha1.WaitsForOthers(d.Object) {
			cause.Message = strings.TrimSuffix(cause.Message, v1alpha1.WaitForOthersHint)
		}
		problems = append(problems, d.problem(cause.Field, cause.Message))
	}
	return problems, nil
}

// tryOut creates or replaces a blueprint by a dry run.
func tryOut(ctx context.Context, blueprints dynamic.ResourceInterface, object *unstructured.Unstructured) error {
	present, err := blueprints.Get(ctx, object.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = blueprints.Create(ctx, object, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldValidation: metav1.FieldValidationStrict})
		return err
	}
	if err != nil {
		return err
	}
	object = object.DeepCopy()
	object.SetResourceVersion(present.GetResourceVersion())
	object.SetFinalizers(present.GetFinalizers())
	_, err = blueprints.Update(ctx, object, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}, FieldValidation: metav1.FieldValidationStrict})
	return err
}

func (o validateOptions) print(out io.Writer, problems []problem, passed []string) error {
	var text strings.Builder
	switch o.output {
	case "json":
		return printJSON(out, problems)
	case "github":
		for _, p := range problems {
			severity := "error"
			if p.Warning {
				severity = "warning"
			}
			fmt.Fprintln(&text, p.forGitHub(severity))
		}
	default:
		report(&text, problems)
		for _, line := range passed {
			fmt.Fprintln(&text, line)
		}
	}
	_, err := io.WriteString(out, text.String())
	return err
}

func (p problem) forGitHub(severity string) string {
	title := cmp.Or(p.Blueprint, p.Object)
	return fmt.Sprintf("::%s file=%s,line=%d,title=%s::%s", severity, property.Replace(p.File), p.Line, property.Replace(title), data.Replace(p.text()))
}

// What GitHub's commands need to be escaped, in data and in properties.
var (
	data     = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	property = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
)
