// Package kro compiles blueprints and evaluates their expressions. It is the only package that imports kro: everything
// else sees engine.Program.
//
// Compile reports all errors of a blueprint at once. bounds.go rejects those that are too large. structure*.go, fields.go,
// kinds.go and literals.go check what can be checked without looking at expressions. checker.go and check_*.go check and
// compile each expression by itself. crd.go and definition.go describe the kind that is served, and validate it as an API
// server would; origin.go finds the blueprint's field that such an error is about. A part with errors is taken for something
// that can be anything, so that it neither hides nor causes other errors.
//
// variables.go replaces variables by their values first, so that nothing else has to know of them.
//
// What carries kro's language is kro's own: SimpleSchema, the parser, the CEL environment and its types, and the schema
// that is inferred for the status. Tests compare the compiler with kro's builder, and the evaluation with kro's runtime.
//
// An evaluation (evaluation.go, render.go, reference.go, status.go, conditions.go) gives the values of a compiled blueprint for
// one instance. paths.go, missing.go and failure.go find out which value an expression lacks, and whether the instance lacks it or
// somebody else provides it.
//
// # Costs
//
// Expressions are tenants' and run in the server's write path, so each evaluation has a budget. meter.go counts, metered.go
// makes calls pay before they run, and prices.go says how much. It costs 2 to 6 percent of the time of a plan. The libraries'
// means were measured on the 44 expressions of hostileExpressions, with cel-go v0.31 and k8s.io/apiserver v0.36:
//
//   - cel.CostLimit with Kubernetes' CostEstimator counts a call after it has run. Two expressions take all memory before that
//     (replace, join), and 16 run for seconds to hours, or make gigabytes, and cost next to nothing (findAll, distinct, json.encode,
//     quantities with large exponents, comparisons of nested lists).
//   - The time that cost tracking itself takes is quadratic in the length of a loop: 1 s for 16,000 elements, 19 s for 64,000.
//   - Kubernetes' estimate before evaluation is unbounded for every text whose schema has no maxLength. That would reject 17 of 87
//     expressions of ordinary blueprints, such as "${schema.metadata.name}-config".
//   - cel-go's limit on the size of regular expressions knows matches(), but not find() and findAll().
package kro
