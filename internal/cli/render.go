package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

type renderOptions struct {
	files, schemas []string
	output         string
	operation      string
	functions      functionAddresses
	verbosity      int
}

func newRenderCommand() *cobra.Command {
	options := renderOptions{}
	command := &cobra.Command{
		Use:   "render -f BLUEPRINT -f INSTANCE [-f OBSERVED]",
		Short: "Print the children that a blueprint would create for an instance",
		Long: `Print the children that a blueprint would create for an instance, and the instance's status. The command needs no
server, and writes nothing.

A child may wait for the status of another child, or for an object that the blueprint reads. Supply such objects in
another file. For a child, give apiVersion, kind, namespace, name and status: krop merges that over what it renders.

A blueprint with a pipeline needs its functions. Start each with --insecure, and pass its address with --function.
The objects that they return are checked against the schemas of their kinds.

With --operation, or if the files have an Operation and no instance, the command prints what a run would write.
The run then reads and watches the other objects in the files.`,
		Example: `  krop render -f blueprint.yaml -f instance.yaml

  # As it will be once the server has an endpoint
  krop render -f blueprint.yaml -f instance.yaml -f observed.yaml

  # With a pipeline, and what each of its steps changes
  krop render -f blueprint.yaml -f instance.yaml --function go-templating=localhost:9443 -v

  # What an Operation would write for the instance
  krop render -f blueprint.yaml -f instance.yaml -f operation.yaml --operation nightly-backup --function go-templating=localhost:9443`,
		Args: onlyALevel,
		RunE: func(command *cobra.Command, _ []string) error {
			return options.run(command.Context(), command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVarP(&options.files, "filename", "f", nil, "Files and folders with blueprints, their instances, and objects that exist; - for standard input.")
	own.StringSliceVar(&options.schemas, "schemas", nil, "Files and folders that define more kinds: CustomResourceDefinitions, APIResourceSchemas and other blueprints.")
	own.StringVarP(&options.output, "output", "o", "yaml", "Output format: yaml or json.")
	own.StringVar(&options.operation, "operation", "", "Name of an Operation in the files. Shows what its runs would write, instead of the children.")
	options.functions.addTo(own, "NAME=HOST:PORT of a function that the pipeline calls. It is called without TLS.")
	addVerbosity(own, &options.verbosity)
	describe(command, own, nil)
	_ = command.MarkFlagRequired("filename")
	return command
}

func (o renderOptions) run(ctx context.Context, stdin io.Reader, out, stderr io.Writer) error {
	in, err := readInputs(o.files, o.schemas, stdin)
	if err != nil {
		return err
	}
	warnOf(stderr, in.warnings...)
	problems := in.ignored()
	for _, b := range in.blueprints {
		if !b.isSchema {
			problems = append(problems, in.problemsOf(b)...)
		}
	}
	report(stderr, problems)
	if err := errorsIn(problems); err != nil {
		return err
	}
	functions, err := o.functions.connect()
	if err != nil {
		return err
	}
	defer functions.close()
	all, problems := in.render(ctx, functions)
	if operations := in.operations(o.operation); errorsIn(problems) == nil && (o.operation != "" || len(all) == 0 && len(operations) > 0) {
		return (&runRenderer{options: o, in: in, instances: all, functions: functions, stderr: stderr}).print(ctx, out, operations)
	}
	if o.verbosity > 0 {
		printSteps(stderr, all)
	}
	report(stderr, problems)
	if err := errorsIn(problems); err != nil {
		return err
	}
	if len(all) == 0 {
		return errors.New("expected a blueprint and an instance of it: no object is of a kind that a blueprint here defines")
	}
	return o.print(out, stderr, all)
}

// rendered is an instance as it would be stored, and its plan.
type rendered struct {
	instance *unstructured.Unstructured
	plan     *engine.Plan
	// deletion has the resources with beforeDeletion; nil if there are none.
	deletion *engine.Plan
	steps    []functionclient.StepTrace
	// status has the author's fields and the state. conditions are those of the author and of functions, and ownConditions krop's.
	status                    map[string]any
	conditions, ownConditions []engine.Condition
}

type objectSet = sets.Set[*unstructured.Unstructured]

// render validates all instances. It plans those that are neither a child of an earlier one nor read by it.
func (in *inputs) render(ctx context.Context, functions *localFunctions) (all []rendered, problems []problem) {
	used := objectSet{}
	for _, d := range in.documents {
		b := in.blueprintFor(d.Object.GroupVersionKind())
		if isPartial := used.Has(d.Object) && d.Object.Object["spec"] == nil; b == nil || b.program == nil || isPartial {
			continue
		}
		instance, errs := b.prepare(d.Object)
		if problems = append(problems, d.problems(errs)...); len(errs) > 0 || b.isSchema || used.Has(d.Object) {
			continue
		}
		used.Insert(d.Object)
		r, found := d.render(ctx, &simulation{program: b.program, instance: instance, objects: in.givenTo(d), used: used, functions: functions})
		all, problems = append(all, r), append(problems, found...)
	}
	if errorsIn(problems) != nil {
		return all, problems
	}
	for _, d := range in.documents {
		if !used.Has(d.Object) && isOperation(d.Object) {
			problems = append(problems, d.warning("", fmt.Sprintf("%s is not used: to see what it would write, add --operation=%s", d.title(), d.Object.GetName())))
		} else if !used.Has(d.Object) && !isBlueprint(d.Object) && !d.definesKind() && !isFunction(d.Object) {
			problems = append(problems, d.warning("", d.unused()))
		}
	}
	return all, problems
}

func (d *document) unused() string {
	return d.title() + " is not used: no child and nothing that is read has its apiVersion, kind, namespace and name"
}

// render falls back to the given children if a pipeline fails with the rendered ones. Many functions expect that a child has a status.
func (d *document) render(ctx context.Context, s *simulation) (rendered, []problem) {
	r, problems := d.simulate(ctx, s)
	if failure := r.plan.PipelineError; errorsIn(problems) == nil || s.program.Pipeline == nil || failure != nil && engine.IsUnavailable(failure) {
		return r, problems
	}
	first, found := d.simulate(ctx, s.withOnlyGiven())
	if errorsIn(found) != nil {
		return first, found
	}
	if first.plan.Answer == nil {
		return r, problems
	}
	for _, p := range problems {
		if !p.Warning {
			found = append(found, d.warning(p.Field, "once the rendered children exist: "+p.Message))
		}
	}
	return first, found
}

func (d *document) simulate(ctx context.Context, s *simulation) (rendered, []problem) {
	plan, err := s.run(ctx)
	r, problems := d.inspect(s, plan)
	if err == nil && errorsIn(problems) == nil {
		r.deletion, err = s.runLastSteps(ctx, plan)
	}
	if r.deletion != nil {
		problems = append(problems, d.failuresOf(r.deletion, s.instance)...)
	}
	if err != nil {
		problems = append(problems, d.problem("", err.Error()))
	}
	return r, problems
}

// inspect adds the status to a plan, and finds what is wrong with it.
func (d *document) inspect(s *simulation, plan *engine.Plan) (rendered, []problem) {
	r := rendered{instance: s.instance, plan: plan}
	if s.functions != nil {
		r.steps = s.functions.traces
	}
	if problems := d.failuresOf(plan, s.instance); len(problems) > 0 {
		return r, problems
	}
	problems := d.invalidProduced(s.program.Pipeline, plan, s.instance)
	if err := r.summarize(s.program); err != nil {
		problems = append(problems, d.problem("", "conditions: "+err.Error()))
	}
	return r, problems
}

// addTo adds the children to the output in both formats.
func (r rendered) addTo(text *strings.Builder, list *unstructured.UnstructuredList) error {
	plan, instance := r.plan, r.instance
	for _, each := range r.nodes() {
		node := &each
		if remark := remarkOn(node); remark != "" {
			fmt.Fprintf(text, "---\n# %s: %s\n", node.ID, remark)
		}
		for _, child := range node.Children {
			object := withoutMarks(child.Object, instance)
			list.Items = append(list.Items, *object)
			written, err := yaml.Marshal(object.Object)
			if err != nil {
				return err
			}
			fmt.Fprintf(text, "---\n# %s: %s\n%s", node.ID, placeOf(plan, node), written)
		}
	}
	return r.outcome().addTo(text, r.outcomeHeading())
}

func (o renderOptions) print(out, stderr io.Writer, all []rendered) error {
	list := &unstructured.UnstructuredList{}
	var text strings.Builder
	var reports []instanceReport
	for _, r := range all {
		if reports = append(reports, r.report()); o.output == "json" { // many scripts only read the items
			for _, line := range r.waitingLines() {
				warnOf(stderr, kindAndName(r.instance)+": "+line)
			}
		}
		if len(all) > 1 {
			fmt.Fprintf(&text, "---\n# %s %q\n", r.instance.GetKind(), r.instance.GetName())
		}
		if err := r.addTo(&text, list); err != nil {
			return err
		}
	}
	list.Object = map[string]any{"instances": reports}
	return o.write(out, text.String(), list)
}

// write prints one of the two formats.
func (o renderOptions) write(out io.Writer, text string, list *unstructured.UnstructuredList) error {
	switch o.output {
	case "json":
		list.SetAPIVersion("v1")
		list.SetKind("List")
		return printJSON(out, list.UnstructuredContent())
	case "yaml":
		_, err := io.WriteString(out, text)
		return err
	default:
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, []string{"yaml", "json"})
	}
}

// withoutMarks is a child without krop's labels and annotations, which say nothing of an instance that isn't stored.
func withoutMarks(child, instance *unstructured.Unstructured) *unstructured.Unstructured {
	object := engine.Unmarked(child, instance.GetUID())
	if len(object.GetLabels()) == 0 {
		object.SetLabels(nil)
	}
	if len(object.GetAnnotations()) == 0 {
		object.SetAnnotations(nil)
	}
	return object
}

// places say where children are.
var places = map[v1alpha1.Target]string{
	v1alpha1.TargetConsumer: "in the consumer's workspace",
	v1alpha1.TargetProvider: "in the provider's workspace",
	v1alpha1.TargetHost:     "on the host",
}

func placeOf(plan *engine.Plan, node *engine.NodePlan) string {
	place := places[node.Target]
	if node.Target == v1alpha1.TargetHost && plan.Host != "" {
		place = "on " + engine.DescribeHost(plan.Host)
	}
	if isLastStep(node.Node) {
		place += ", when the instance is deleted"
	}
	return place
}

// remarkOn says why a node has no children.
func remarkOn(node *engine.NodePlan) string {
	switch {
	case node.Outcome == engine.Ignored && isLastStep(node.Node):
		return "skipped at a deletion, since it or a resource that it reads is left out, or a policy keeps the data"
	case node.Outcome == engine.Ignored:
		return "left out, since an includeWhen is false"
	case node.Outcome == engine.Pending && node.Waiting != nil:
		return "waits for " + node.Waiting.String()
	case node.Produced && len(node.Children) == 0:
		return "the pipeline returns no such object"
	case node.External && len(node.Found) == 0:
		return "no object to read is given"
	case !node.External && len(node.Children) == 0:
		return "an empty list: no children"
	default:
		return ""
	}
}
