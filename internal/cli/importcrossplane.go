package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// outputFile stands for what krop import prints, in the errors of compiling that.
const outputFile = "output"

// maxExampleRuns ends the search for kinds. Each run finds what one more step asks for, and pipelines are shorter.
const maxExampleRuns = 20

// crossplaneImport is krop import for the files of Crossplane.
type crossplaneImport struct {
	in       *inputs
	examples []*document
	options  crossplane.Options
	packages *xpkgs
	// composites asks for the composite kind of each claim.
	composites bool
	// produces are the kinds of --produces.
	produces []schema.GroupVersionKind
}

// draft is the blueprints, from all that is known so far.
type draft struct {
	text  string
	notes []crossplane.Note
	// compiled has the blueprints as its documents.
	compiled *inputs
}

func objectsOf(documents []*document) (objects []*unstructured.Unstructured) {
	for _, d := range documents {
		objects = append(objects, d.Object)
	}
	return objects
}

func (o importOptions) fromCrossplane(ctx context.Context, in *inputs, examples []*document, out, stderr io.Writer) error {
	c := &crossplaneImport{in: in, examples: examples, packages: o.packages, composites: o.composites}
	c.options = crossplane.Options{Target: v1alpha1.Target(o.target), Kinds: in.kinds, Composites: sets.New[schema.GroupKind](), Isolate: o.isolate}
	for _, b := range in.blueprints {
		c.options.Composites.Insert(b.defines())
	}
	notes := c.read()
	if err := c.learnKinds(o.produces); err != nil {
		return err
	}
	result, problems, err := c.runExamples(ctx, o.functions)
	if err != nil {
		return err
	}
	problems = slices.Concat(in.ignored(), c.problemsOf(append(notes, result.notes...)), problems, c.unused(), c.packages.notes())
	stubs, missing, err := c.functionsOf(ctx, result)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(out, result.text+stubs); err != nil {
		return err
	}
	problems = slices.Concat(problems, c.decisions(result), missing)
	report(stderr, problems)
	if result.text == "" {
		return cmp.Or(errorsIn(problems), errNothingToImport)
	}
	return errorsIn(problems)
}

// learnKinds takes kinds from --produces, and from objects that a Composition has produced.
func (c *crossplaneImport) learnKinds(produces []string) error {
	for _, named := range produces {
		apiVersion, kind, _ := strings.CutLast(named, "/")
		version, err := schema.ParseGroupVersion(apiVersion)
		if err != nil || version.Version == "" || kind == "" {
			return fmt.Errorf("--produces: expected APIVERSION/KIND, such as apps/v1/Deployment or v1/Secret, found %q", named)
		}
		c.produces = append(c.produces, version.WithKind(kind))
		for _, api := range c.options.APIs {
			api.Produces(version.WithKind(kind), "", "")
		}
	}
	for _, d := range c.examples {
		if key := d.Object.GetAnnotations()[v1alpha1.AnnotationProducedKey]; key != "" && len(c.options.APIs) == 1 {
			c.options.APIs[0].Produces(d.Object.GroupVersionKind(), d.Object.GetNamespace(), key)
		}
	}
	return nil
}

func (c *crossplaneImport) read() []crossplane.Note {
	apis, notes := crossplane.Read(objectsOf(c.in.documents), objectsOf(slices.Concat(c.examples, c.in.documents)))
	c.setAPIs(apis)
	return notes
}

// addComposites is repeated, since an example can show that a function returns a composite.
func (c *crossplaneImport) addComposites() {
	c.setAPIs(crossplane.WithComposites(c.options.APIs, func(kind schema.GroupKind) bool {
		return c.composites || slices.ContainsFunc(slices.Concat(c.examples, c.in.documents), func(d *document) bool {
			return d.Object.GroupVersionKind().GroupKind() == kind
		})
	}))
}

func (c *crossplaneImport) setAPIs(apis []*crossplane.API) {
	c.options.APIs = apis
	for _, api := range apis {
		c.options.Composites.Insert(api.GVK().GroupKind())
	}
}

func (c *crossplaneImport) operations() ([]string, []crossplane.Note, error) {
	return crossplane.Operations(objectsOf(c.in.documents), crossplane.OperationOptions{Options: c.options, Produces: c.produces})
}

func (c *crossplaneImport) draft() (*draft, error) {
	c.addComposites()
	var texts []string
	result := &draft{compiled: &inputs{}}
	known, err := builtin.New()
	if err != nil {
		return nil, err
	}
	for _, api := range c.options.APIs {
		text, notes, err := api.Blueprint(c.options)
		if err != nil {
			return nil, err
		}
		texts, result.notes = append(texts, text), append(result.notes, notes...)
		for _, standIn := range api.StandIns(c.options) {
			_ = known.Add(standIn) // the compiler says what is wrong with such a kind
		}
	}
	operations, notes, err := c.operations()
	if err != nil {
		return nil, err
	}
	result.text, result.notes = strings.Join(append(texts, operations...), "---\n"), append(result.notes, notes...)
	documents, _, err := readAll([]string{"-"}, strings.NewReader(result.text))
	if err != nil {
		return nil, err
	}
	for _, d := range documents {
		d.File = outputFile
	}
	result.compiled.documents, result.compiled.kinds = documents, known
	result.compiled.blueprints, err = compileAll(slices.Concat(documents, c.in.documents, c.in.schemas), known)
	return result, err
}

// runExamples runs the pipelines until they show no more kinds. Without functions, it only checks the examples against the schema.
func (c *crossplaneImport) runExamples(ctx context.Context, addresses functionAddresses) (*draft, []problem, error) {
	renamed := functionAddresses{}
	for name, address := range addresses {
		renamed[crossplane.FunctionName(name)] = address
	}
	functions, err := renamed.connect()
	if err != nil {
		return nil, nil, err
	}
	defer functions.close()
	var problems []problem
	for run, last := 0, ""; ; run++ {
		result, err := c.draft()
		if err != nil || result.text == last || run == maxExampleRuns {
			return result, problems, err
		}
		last, problems = result.text, nil
		for _, api := range c.options.APIs {
			for _, d := range slices.Concat(c.examples, c.in.documents) {
				if b := result.compiled.blueprintFor(api.GVK()); b != nil && b.program != nil && isInstanceOf(api, d) {
					problems = append(problems, c.runExample(ctx, example{d, api, b}, functions)...)
				}
			}
		}
	}
}

func isInstanceOf(api *crossplane.API, d *document) bool {
	return d.Object.GroupVersionKind().GroupKind() == api.GVK().GroupKind() && d.Object.GetAnnotations()[v1alpha1.AnnotationProducedKey] == ""
}

// example is a composite resource with its API and the blueprint of that.
type example struct {
	*document
	api       *crossplane.API
	blueprint *blueprint
}

// runExample only returns warnings: the blueprint may be right all the same.
func (c *crossplaneImport) runExample(ctx context.Context, e example, functions *localFunctions) (problems []problem) {
	instance, errs := e.blueprint.prepare(e.api.Instance(e.Object))
	if problems = e.problems(errs); len(errs) == 0 && len(functions.connections) > 0 {
		others := slices.DeleteFunc(objectsOf(slices.Concat(c.examples, c.in.documents)), func(o *unstructured.Unstructured) bool { return o == e.Object })
		s := &simulation{program: e.blueprint.program, instance: instance, objects: givenOf(others), used: objectSet{}, functions: functions, onlyGiven: true}
		plan, err := s.run(ctx)
		if err != nil {
			return []problem{e.warning("", err.Error())}
		}
		if problems = e.failuresOf(plan, instance); plan.Answer == nil && len(problems) == 0 {
			problems = append(problems, e.problem("", "the pipeline was not run, since it waits for an object: add that by --example"))
		}
		for _, trace := range functions.traces {
			for _, gvk := range trace.RequiredKinds {
				e.api.Requires(trace.Function, gvk)
			}
		}
		if last := len(functions.traces) - 1; last >= 0 {
			state := functions.traces[last].After
			for _, key := range sets.List(sets.KeySet(state.Resources)) {
				if object := (&unstructured.Unstructured{Object: state.Resources[key]}); object.GetKind() != "" {
					e.api.Returned(instance, key, object)
				}
			}
			e.api.Reports(state.Status)
			if plan.Answer != nil {
				e.api.Ran()
			}
		}
	}
	for i := range problems {
		problems[i].Warning = true
	}
	return problems
}

func (c *crossplaneImport) problemsOf(notes []crossplane.Note) (problems []problem) {
	documents := c.in.documents
	for _, d := range documents {
		first := len(problems)
		for i, note := range notes {
			if note.Object == d.Object && !slices.Contains(notes[:i], note) { // a claim and its composite have the same
				found := d.problem(note.Field, note.Message)
				found.Warning = !note.Fatal
				problems = append(problems, found)
			}
		}
		slices.SortStableFunc(problems[first:], func(a, b problem) int { return cmp.Compare(a.Line, b.Line) })
	}
	return problems
}

// unused warns of the objects that are neither converted nor examples.
func (c *crossplaneImport) unused() (warnings []problem) {
	for _, d := range c.in.documents {
		if !crossplane.Converts(d.Object) && !d.definesKind() && !c.options.Composites.Has(d.Object.GroupVersionKind().GroupKind()) {
			advice := cmp.Or(crossplane.Advice(d.Object), "krop import does not know this kind. Check its spelling, or apply it where your Compositions need it")
			warnings = append(warnings, d.warning("", d.title()+" is not converted: "+advice))
		}
	}
	return warnings
}

// decisions are the errors of the blueprints, and the kinds that are left to define or to bind.
func (c *crossplaneImport) decisions(result *draft) (problems []problem) {
	guessed := sets.New[schema.GroupVersionKind]()
	for _, d := range result.compiled.documents {
		if isOperation(d.Object) {
			problems = append(problems, result.compiled.checkOperation(d)...)
			continue
		}
		b := result.compiled.blueprintIn(d)
		problems = append(problems, result.compiled.decisions(b)...)
		var fields, names []string
		for _, used := range b.usedKinds() {
			if _, err := c.in.kinds.Resolve(used.target, used.gvk); err != nil && !c.options.Composites.Has(used.gvk.GroupKind()) && !guessed.Has(used.gvk) {
				guessed.Insert(used.gvk)
				fields, names = append(fields, used.field), append(names, used.gvk.GroupKind().String())
			}
		}
		if len(names) > 0 {
			problems = append(problems, b.warning(fields[0], fmt.Sprintf(
				"no file defines %s: give the CRDs by --schemas, and the definitions and Compositions of composite kinds by -f", strings.Join(names, ", "))))
		}
	}
	return problems
}

// functionsOf returns the Functions that the blueprints call, and a warning for each that is only a comment.
func (c *crossplaneImport) functionsOf(ctx context.Context, result *draft) (text string, warnings []problem, err error) {
	seen := sets.New([]string{v1alpha1.FunctionAutoReady}...)
	for _, d := range result.compiled.documents {
		at := "spec.pipeline.steps"
		if isOperation(d.Object) {
			at = "spec.steps"
		}
		steps, _, _ := unstructured.NestedSlice(d.Object.Object, strings.Split(at, ".")...)
		for i, step := range steps {
			fields, _ := step.(map[string]any)
			name, _ := fields["function"].(string)
			if seen.Has(name) {
				continue
			}
			seen.Insert(name)
			image := crossplane.ImageOf(name, objectsOf(c.in.documents))
			if image == "" {
				var unpinned []problem
				image, unpinned = c.packages.imageOf(ctx, name)
				warnings = append(warnings, unpinned...)
			}
			stub, complete, err := crossplane.Function(name, image)
			if err != nil {
				return "", nil, err
			}
			if text += "---\n" + stub; !complete {
				warnings = append(warnings, d.warning(fmt.Sprintf("%s[%d].function", at, i), fmt.Sprintf(
					"your workspace needs the Function %q: complete the comment at the end with the image's digest, or with an address", name)))
			}
		}
	}
	return text, warnings, nil
}
