package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// operations are those with a name, or all if that is empty.
func (in *inputs) operations(name string) []*document {
	return slices.DeleteFunc(slices.Clone(in.documents), func(d *document) bool {
		return !isOperation(d.Object) || !operationplan.Fits(name, d.Object.GetName())
	})
}

// runRenderer shows what the runs of Operations would write.
type runRenderer struct {
	options   renderOptions
	in        *inputs
	instances []rendered
	functions *localFunctions
	stderr    io.Writer

	// text and list are the output in both formats.
	text strings.Builder
	list unstructured.UnstructuredList
}

func (r *runRenderer) print(ctx context.Context, out io.Writer, operations []*document) error {
	if len(operations) == 0 {
		return fmt.Errorf("--operation: the files have no Operation %q", r.options.operation)
	}
	for _, d := range operations {
		problems := r.in.checkOperation(d)
		if errorsIn(problems) == nil {
			if err := r.addOperation(ctx, d); err != nil {
				problems = append(problems, d.problem("", err.Error()))
			}
		}
		report(r.stderr, problems)
		if err := errorsIn(problems); err != nil {
			return err
		}
	}
	return r.options.write(out, r.text.String(), &r.list)
}

// addOperation adds a run for each instance and watched object.
func (r *runRenderer) addOperation(ctx context.Context, d *document) error {
	op, err := v1alpha1.Decode[v1alpha1.Operation](d.Object)
	if err != nil {
		return err
	}
	parsed, _ := operationspec.Compile(op, nil) // it was checked
	files := newFileSource(r.in, r.in.others(d))
	scopes, watched := r.scopesOf(op, files), []*unstructured.Unstructured{nil}
	if len(scopes) == 0 {
		return fmt.Errorf("spec.for: expected the blueprint %q and an instance of it among the files", op.Spec.For.Blueprint)
	}
	if watch := op.Spec.Watch; watch != nil {
		if watched, err = files.scope().Read(ctx, v1alpha1.OperationRead{OperationObjects: *watch}); len(watched) == 0 {
			return cmp.Or(err, fmt.Errorf("spec.watch: expected a %s that it selects among the files", watch.Kind))
		}
	}
	for i, scope := range scopes {
		for j, object := range watched {
			name := op.RunName(v1alpha1.TriggerRequest, strconv.Itoa(i), strconv.Itoa(j))
			run := &operationplan.Run{Scope: scope, Operation: op, Name: name, Time: time.Unix(0, 0), DryRun: true, Watched: object}
			if err := r.addRun(ctx, run, parsed); err != nil {
				return fmt.Errorf("%s: %w", runTitle(run), err)
			}
		}
	}
	return nil
}

func (r *runRenderer) scopesOf(op *v1alpha1.Operation, files fileSource) (scopes []operationplan.Scope) {
	if op.Spec.For == nil {
		return append(scopes, files.scope())
	}
	for _, each := range r.instances {
		if b := r.in.blueprintFor(each.instance.GroupVersionKind()); b.name() == op.Spec.For.Blueprint {
			scopes = append(scopes, files.scopeOf(b.program, each))
		}
	}
	return scopes
}

func (r *runRenderer) addRun(ctx context.Context, run *operationplan.Run, parsed operationspec.Compiled) error {
	if why, err := whySkipped(run, parsed); err != nil || why != "" {
		fmt.Fprintf(&r.text, "---\n# %s: skipped, since %s\n", runTitle(run), why)
		return err
	}
	answer, err := r.call(ctx, run)
	if err != nil {
		return err
	}
	planned, err := run.Plan(ctx, answer.Objects)
	if err != nil {
		return err
	}
	fmt.Fprintf(&r.text, "---\n# %s: %s\n", runTitle(run), v1alpha1.Count(len(planned), "object"))
	for _, each := range planned {
		if each.Warning != "" {
			warnOf(r.stderr, each.Warning)
		}
		object, place := each.Unmarked(), places[each.Write.Target]
		if each.Write.Host != "" {
			place = "on " + engine.DescribeHost(each.Write.Host)
		}
		written, err := yaml.Marshal(object.Object)
		if err != nil {
			return err
		}
		r.list.Items = append(r.list.Items, *object)
		fmt.Fprintf(&r.text, "---\n# %q: %s %s\n%s", each.Key, strings.ToLower(string(each.Write.Action)), place, written)
	}
	return outcome{Outputs: answer.Outputs}.withResults(answer.Results).addTo(&r.text, "---")
}

func (r *runRenderer) call(ctx context.Context, run *operationplan.Run) (answer functionclient.Outcome, _ error) {
	call, err := run.Call(ctx)
	if err != nil {
		return answer, err
	}
	err = r.functions.withRunner(call, func(runner *functionclient.Runner) (err error) {
		answer, err = runner.Operate(ctx, call, run.Context())
		return err
	})
	if r.options.verbosity > 0 {
		printSteps(r.stderr, []rendered{{steps: r.functions.traces}})
	}
	return answer, err
}

// whySkipped is empty if the Operation applies.
func whySkipped(run *operationplan.Run, parsed operationspec.Compiled) (string, error) {
	if run.Instance != nil && !parsed.Instances.Matches(labels.Set(run.Instance.GetLabels())) {
		return "spec.for.selector does not select it", nil
	}
	if parsed.When == nil {
		return "", nil
	}
	switch holds, err := parsed.When.Holds(run.Provider, cmp.Or(run.Watched, run.Instance)); {
	case err != nil:
		return "", fmt.Errorf("spec.when: %w", err)
	case holds:
		return "", nil
	default:
		return "spec.when is false, or reads a field that the file does not have", nil
	}
}

func runTitle(run *operationplan.Run) string {
	title := fmt.Sprintf("Operation %q", run.Operation.Name)
	for _, object := range []*unstructured.Unstructured{run.Instance, run.Watched} {
		if object != nil {
			title += fmt.Sprintf(", for %s %q", object.GetKind(), object.GetName())
		}
	}
	return title
}
