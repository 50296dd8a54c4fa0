package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/resource"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// The exit codes of krop plan, as kubectl diff has them.
const (
	exitDifferent = 1
	exitFailed    = 2
)

// Exit ends krop with a code. Err is nil if nothing went wrong.
type Exit struct {
	Code int
	Err  error
}

// Error is that of Err.
func (e *Exit) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

// Unwrap is Err.
func (e *Exit) Unwrap() error { return e.Err }

type planOptions struct {
	kubectl    *genericclioptions.ConfigFlags
	files      resource.FilenameOptions
	output     string
	serverSide bool
	// hasMode says that --server-side was given.
	hasMode bool
	force   bool
	all     bool
}

func newPlanCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := planOptions{kubectl: kubectl}
	command := &cobra.Command{
		Use:   "plan -f FILE",
		Short: "Show what applying an instance, a blueprint or a Package would do",
		Long: `Show what applying a file would do. The command writes nothing, and hides the values of Secrets.

For an instance, it lists the children that would be created, changed or deleted, and those that would have to wait.
It names each child whose data would go, and the consent that the write needs.
Changes that krop would make anyway, such as reverting drift, are listed separately and do not affect the exit code.

For a blueprint, it summarizes the effect on all instances. It shows a few in full, starting with those that would
lose the most. For children in consumers' workspaces and on the host, it shows only values from the blueprint.

For a Package, it shows the versions that krop would install, and the effect of each changed blueprint.

The exit code is 0 if nothing would change, 1 if something would, and more than 1 after an error.`,
		Example: `  krop plan -f database.yaml

  # What an edited blueprint would do to its instances
  krop plan -f blueprint.yaml

  # What removing the backup would do
  kubectl get database orders -o yaml | sed 's/backup: true/backup: false/' | krop plan -f -`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			options.hasMode = command.Flags().Changed("server-side")
			different, err := options.run(command.Context(), command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr())
			switch {
			case err != nil:
				return &Exit{Code: exitFailed, Err: err}
			case different:
				return &Exit{Code: exitDifferent}
			default:
				return nil
			}
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVarP(&options.files.Filenames, "filename", "f", nil, "Files, folders and URLs with instances, blueprints and Packages; - for standard input.")
	own.BoolVarP(&options.files.Recursive, "recursive", "R", false, "Read subfolders too.")
	own.StringVarP(&options.output, "output", "o", "", "Output format: json or yaml; text if empty.")
	own.BoolVar(&options.serverSide, "server-side", false, "Show what kubectl apply --server-side would do. The default is the mode in which each object was last applied.")
	own.BoolVar(&options.force, "force-conflicts", false, "With --server-side, take over fields that others have set.")
	own.BoolVar(&options.all, "all", false, "Show every child, even if a resource has many.")
	describe(command, own, kubectl)
	_ = command.MarkFlagRequired("filename")
	return command
}

// planned is what applying one instance would do.
type planned struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	// Action is Create or Update.
	Action v1alpha1.ChangeAction `json:"action"`
	// Fields are the instance's own.
	Fields []v1alpha1.FieldChange `json:"fields,omitempty"`
	// Changes are those of an instance's children, and Blueprint those of a blueprint's instances.
	*v1alpha1.Changes
	Blueprint *v1alpha1.BlueprintChanges `json:"changes,omitempty"`
	Package   *v1alpha1.PackageChanges   `json:"package,omitempty"`
	// AllowDataLoss is the value of that annotation without which the write is rejected.
	AllowDataLoss string `json:"allowDataLoss,omitempty"`
}

func (p *planned) isDifferent() bool {
	if p.Package != nil && len(p.Package.Packages) > 0 {
		return true
	}
	if p.Action == v1alpha1.ActionCreate || len(p.Fields) > 0 || p.Changes == nil {
		return p.Action == v1alpha1.ActionCreate || len(p.Fields) > 0
	}
	for _, child := range p.Children {
		if child.Action != v1alpha1.ActionWait && !child.Anyway {
			return true
		}
	}
	return false
}

func (o planOptions) run(ctx context.Context, stdin io.Reader, out, stderr io.Writer) (different bool, err error) {
	found, err := o.objects(stdin, stderr)
	if isKroBlueprint(err) {
		return false, errors.New("this is a blueprint of kro: convert it with krop import")
	}
	if err != nil {
		return false, err
	}
	plans := make([]*planned, 0, len(found))
	var earlier []*unstructured.Unstructured
	for _, info := range found {
		object, _ := info.Object.(*unstructured.Unstructured)
		plan, err := o.plan(ctx, info)
		if why := postponed(err, object, earlier); why != "" {
			plan, err = planPostponed(info, why, stderr)
		}
		if err != nil {
			return false, err
		}
		earlier = append(earlier, object)
		plans = append(plans, plan)
		different = different || plan.isDifferent()
	}
	return different, o.print(out, plans)
}

func (o planOptions) plan(ctx context.Context, info *resource.Info) (*planned, error) {
	live, err := read(info)
	if err != nil {
		return nil, err
	}
	if engine.IgnoresEdits(live) {
		return nil, fmt.Errorf("%s is being deleted, so that applying it would not change its children", info.ObjectName())
	}
	request, err := o.request(info, live)
	if err != nil {
		return nil, err
	}
	object, err := request.NamespaceIfScoped(info.Namespace, info.Namespaced()).Resource(info.Mapping.Resource.Resource).
		Param("dryRun", metav1.DryRunAll).Param("fieldValidation", metav1.FieldValidationStrict).Param(v1alpha1.ParameterChanges, "true").Do(ctx).Get()
	if err != nil {
		return nil, err
	}
	answer, _ := object.(*unstructured.Unstructured)
	asked := consent.Asked(answer)
	plan := &planned{
		APIVersion: answer.GetAPIVersion(), Kind: answer.GetKind(), Namespace: answer.GetNamespace(), Name: answer.GetName(),
		Action: v1alpha1.ActionUpdate, Fields: engine.Diff(live, answer), AllowDataLoss: asked,
	}
	if live == nil {
		plan.Action, plan.Fields = v1alpha1.ActionCreate, nil // the user has just written them
	}
	return plan, plan.read(answer)
}

// planPostponed is the plan of a new blueprint that uses the kind of an earlier file. What an edit would do to instances stays unknown.
func planPostponed(info *resource.Info, why string, stderr io.Writer) (*planned, error) {
	if live, err := read(info); err != nil || live != nil {
		return nil, cmp.Or(err, errors.New(why))
	}
	warnOf(stderr, why)
	apiVersion, kind := info.Mapping.GroupVersionKind.ToAPIVersionAndKind()
	return &planned{APIVersion: apiVersion, Kind: kind, Name: info.Name, Action: v1alpha1.ActionCreate, Blueprint: &v1alpha1.BlueprintChanges{}}, nil
}

// read takes the changes out of the answer.
func (p *planned) read(answer *unstructured.Unstructured) error {
	if changes, found, _ := unstructured.NestedMap(answer.Object, "status", "composition", v1alpha1.FieldChanges); found {
		p.Changes = &v1alpha1.Changes{}
		return runtime.DefaultUnstructuredConverter.FromUnstructured(changes, p.Changes)
	}
	if changes, found, _ := unstructured.NestedMap(answer.Object, "status", v1alpha1.FieldChanges); found {
		if answer.GroupVersionKind() == packageKind {
			p.Package = &v1alpha1.PackageChanges{}
			return runtime.DefaultUnstructuredConverter.FromUnstructured(changes, p.Package)
		}
		p.Blueprint = &v1alpha1.BlueprintChanges{}
		return runtime.DefaultUnstructuredConverter.FromUnstructured(changes, p.Blueprint)
	}
	if answer.GetAnnotations()[v1alpha1.AnnotationCluster] == "" {
		return fmt.Errorf("%s %s is not in a workspace of kcp: run krop plan there, or use kubectl diff", answer.GetKind(), answer.GetName())
	}
	return fmt.Errorf("%s %s is neither an instance nor a blueprint, or its krop is too old for krop plan: use kubectl diff", answer.GetKind(), answer.GetName())
}

// read is the instance as it exists, nil if it doesn't.
func read(info *resource.Info) (*unstructured.Unstructured, error) {
	if info.Name == "" {
		return nil, nil // its name is generated
	}
	object, err := resource.NewHelper(info.Client, info.Mapping).Get(info.Namespace, info.Name)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	live, _ := object.(*unstructured.Unstructured)
	return live, err
}

func (o planOptions) print(out io.Writer, plans []*planned) error {
	if len(plans) == 0 {
		return errors.New("no instances or blueprints found")
	}
	var content any = plans[0]
	if len(plans) > 1 {
		content = map[string]any{"items": plans}
	}
	switch o.output {
	case "":
		text := planText{coloured: IsTerminal(out) && os.Getenv("NO_COLOR") == "", all: o.all}
		for i, plan := range plans {
			if i > 0 {
				text.WriteString("\n")
			}
			text.add(plan)
		}
		_, err := io.WriteString(out, text.String())
		return err
	case "json":
		return printJSON(out, content)
	case "yaml":
		return printYAML(out, content)
	default:
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, []string{"json", "yaml"})
	}
}
