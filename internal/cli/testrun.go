package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/cli/testcase"
	"go.opendefense.cloud/krop/pkg/engine"
)

// caseRun runs one case of krop test.
type caseRun struct {
	options    testOptions
	functions  *localFunctions
	blueprints testedBlueprints

	*testcase.Case
	instance *document
	files    []*document
	// earlier may be nil.
	current, earlier *testedBlueprint
	// usedKeys are those of Statuses and Objects that have met an object, and usedFiles likewise.
	usedKeys  sets.Set[string]
	usedFiles objectSet
	result    testcase.Result
}

func (c *caseRun) run(ctx context.Context, path string) testcase.Result {
	began := time.Now()
	err := c.read(path)
	if err == nil {
		err = c.check(ctx)
	}
	c.result.Path, c.result.Failure, c.result.Duration = path, err, time.Since(began)
	return c.result
}

func (c *caseRun) read(path string) (err error) {
	if c.Case, err = testcase.Read(path); err != nil {
		return err
	}
	c.instance, c.usedKeys, c.usedFiles = &document{}, sets.New[string](), objectSet{}
	if c.instance.Document, err = c.ReadInstance(); err != nil {
		return fmt.Errorf("instance: %w", err)
	}
	if c.files, c.result.Notes, err = readAll(c.Files, strings.NewReader("")); err != nil {
		return fmt.Errorf("files: %w", err)
	}
	schemas, of := slices.Concat(c.Schemas, c.options.schemas), c.instance.Object.GroupVersionKind().GroupKind()
	if c.current, err = c.blueprints.get(c.Blueprint, schemas, of); err != nil {
		return err
	}
	if c.EarlierBlueprint != "" {
		if c.earlier, err = c.blueprints.get(c.EarlierBlueprint, schemas, of); err != nil {
			return fmt.Errorf("earlierBlueprint: %w", err)
		}
	}
	return errors.Join(c.checkKeys(), c.checkAbsent())
}

// check comes to the snapshot last, so that --update records nothing of a case that fails.
func (c *caseRun) check(ctx context.Context) (err error) {
	instance, errs := c.current.prepare(c.instance.Object)
	if len(errs) > 0 {
		return c.Check(testcase.Outcome{Error: errorLines(c.instance.problems(errs), problem.text)})
	}
	r, problems := c.instance.simulate(ctx, c.simulation(c.current.program, instance))
	if failure := r.plan.PipelineError; failure != nil && engine.IsUnavailable(failure) { // no case can expect that
		return failure
	}
	if errorsIn(problems) != nil {
		return c.Check(testcase.Outcome{Error: errorLines(problems, problem.text)})
	}
	if err := c.checkEdit(ctx); err != nil {
		return err
	}
	if err := errors.Join(c.checkUsed(), c.Check(r.testOutcome())); err != nil {
		c.result.Notes = append(c.result.Notes, r.waitingLines()...)
		return err
	}
	var text strings.Builder
	if err := r.addTo(&text, &unstructured.UnstructuredList{}); err != nil {
		return err
	}
	c.result.Updated, err = c.CheckSnapshot(text.String(), c.options.update)
	return err
}

func (c *caseRun) simulation(program *engine.Program, instance *unstructured.Unstructured) *simulation {
	return &simulation{
		program: program, instance: instance, objects: givenOf(objectsOf(c.files)), used: c.usedFiles, functions: c.functions,
		patch: func(node *engine.NodePlan, index int) testcase.Fields { return c.patch(node.ID, node, index) },
	}
}

func (r rendered) testOutcome() testcase.Outcome {
	out := testcase.Outcome{Children: testcase.Fields{}, Waiting: testcase.Fields{}, Status: r.status, Conditions: testcase.Fields{}}
	for id, what := range r.waiting() {
		out.Waiting[string(id)] = what
	}
	for _, c := range slices.Concat(r.ownConditions, r.conditions) {
		out.Conditions[c.Type] = testcase.Fields{"status": c.Status, "reason": c.Reason, "message": c.Message}
	}
	for _, node := range r.nodes() {
		list, byKey := []any{}, testcase.Fields{}
		for _, child := range node.Children {
			fields := withoutMarks(child.Object, r.instance).Object
			list, byKey[child.ProducedKey] = append(list, fields), fields
		}
		switch id := string(node.ID); {
		case node.External, node.Outcome == engine.Pending:
		case len(list) > 0 && node.Produced:
			out.Children[id] = byKey
		case len(list) > 0 && !node.Collection:
			out.Children[id] = list[0]
		default:
			out.Children[id] = list
		}
	}
	return out
}
