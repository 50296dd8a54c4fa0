package main

import (
	"context"
	_ "embed"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed excessanswers.yaml
var glutBlueprint string

var gluts = bares.GroupVersion().WithResource("gluts")

func glut(bound *budget.Bound, what string, count int) excess {
	e := greedy(bound, what, map[string]any{"count": int64(count)})
	e.resource = gluts
	e.object.SetKind("Glut")
	return e
}

// excessiveAnswers are instances for which a function answers past a limit. The function's own time counts.
func (b *bench) excessiveAnswers(ctx context.Context) ([]excess, error) {
	function, err := b.bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.GoTemplating})
	if err != nil {
		return nil, err
	}
	return []excess{
		glut(budget.FunctionBytes, "bytes", budget.FunctionBytes.Default),
		glut(budget.FunctionValues, "values", budget.FunctionValues.Default/2), // an empty list counts as a value and a list
		glut(budget.FunctionRounds, "requirements", 1),
		glut(budget.FunctionRequirements, "requirements", budget.FunctionRequirements.Default+1),
	}, b.offer(ctx, testbed.Provider, function.Manifest("templating")+separator+glutBlueprint, gluts, testbed.Consumer2)
}
