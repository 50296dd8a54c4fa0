package policy

import (
	v1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating/patch"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/matchconditions"
	"k8s.io/apiserver/pkg/cel/environment"
)

// compiler compiles the expressions of one policy. The plugins keep what they compile to themselves, and each knows the namespaces
// of one workspace. So krop compiles once for all consumers, and passes the result to the plugins' dispatchers.
type compiler struct {
	*cel.CompositedCompiler
	declared cel.OptionalVariableDeclarations
}

func newCompiler(params *v1.ParamKind, variables []v1.Variable) (compiler, error) {
	composited, err := cel.NewCompositedCompiler(environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()))
	if err != nil {
		return compiler{}, err
	}
	c := compiler{composited, cel.OptionalVariableDeclarations{HasParams: params != nil, HasAuthorizer: true}}
	for _, each := range variables {
		c.CompileAndStoreVariable(&validating.Variable{Name: each.Name, Expression: each.Expression}, c.declared, environment.StoredExpressions)
	}
	return c, nil
}

func compileEach[T any](c compiler, all []T, expression func(T) cel.ExpressionAccessor) cel.ConditionEvaluator {
	var expressions []cel.ExpressionAccessor
	for _, each := range all {
		expressions = append(expressions, expression(each))
	}
	return c.CompileCondition(expressions, c.declared, environment.StoredExpressions)
}

func (c compiler) matcher(policy string, conditions []v1.MatchCondition, onFailure *v1.FailurePolicyType) matchconditions.Matcher {
	if len(conditions) == 0 {
		return nil
	}
	compiled := compileEach(c, conditions, func(each v1.MatchCondition) cel.ExpressionAccessor { return new(matchconditions.MatchCondition(each)) })
	return matchconditions.NewMatcher(compiled, onFailure, "policy", "validate", policy)
}

func compileValidating(policy *v1.ValidatingAdmissionPolicy) (validating.Validator, error) {
	spec := policy.Spec
	c, err := newCompiler(spec.ParamKind, spec.Variables)
	if err != nil {
		return nil, err
	}
	matcher := c.matcher(policy.Name, spec.MatchConditions, spec.FailurePolicy)
	checks := compileEach(c, spec.Validations, func(each v1.Validation) cel.ExpressionAccessor {
		return &validating.ValidationCondition{Expression: each.Expression, Message: each.Message, Reason: each.Reason}
	})
	annotations := compileEach(c, spec.AuditAnnotations, func(each v1.AuditAnnotation) cel.ExpressionAccessor {
		return &validating.AuditAnnotationCondition{Key: each.Key, ValueExpression: each.ValueExpression}
	})
	c.declared.HasAuthorizer = false
	messages := compileEach(c, spec.Validations, func(each v1.Validation) cel.ExpressionAccessor {
		if each.MessageExpression == "" {
			return nil
		}
		return &validating.MessageExpressionCondition{MessageExpression: each.MessageExpression}
	})
	return validating.NewValidator(checks, matcher, annotations, messages, spec.FailurePolicy, nil), nil
}

func compileMutating(policy *v1.MutatingAdmissionPolicy) (compiled mutating.PolicyEvaluator, err error) {
	spec := policy.Spec
	c, err := newCompiler(spec.ParamKind, spec.Variables)
	if err != nil {
		return compiled, err
	}
	compiled.CompositedCompiler, compiled.Matcher = c.CompositedCompiler, c.matcher(policy.Name, spec.MatchConditions, spec.FailurePolicy)
	c.declared.HasPatchTypes = true
	add := func(patcher func(cel.MutatingEvaluator) patch.Patcher, expression cel.ExpressionAccessor) {
		compiled.Mutators = append(compiled.Mutators, patcher(c.CompileMutatingEvaluator(expression, c.declared, environment.StoredExpressions)))
	}
	for _, each := range spec.Mutations {
		if each.JSONPatch != nil {
			add(patch.NewJSONPatcher, &patch.JSONPatchCondition{Expression: each.JSONPatch.Expression})
		} else if each.ApplyConfiguration != nil {
			add(patch.NewApplyConfigurationPatcher, &patch.ApplyConfigurationCondition{Expression: each.ApplyConfiguration.Expression})
		}
	}
	return compiled, nil
}
