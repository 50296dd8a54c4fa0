package rollout

import (
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// defaultStepTimeout is as long as a Deployment may take by default.
const defaultStepTimeout = 10 * time.Minute

// defaultMinReadySeconds outlasts a probe that fails with Kubernetes' defaults, which takes 30 seconds.
const defaultMinReadySeconds = 60

// defaultSteps find the mistakes that concern all instances with one of them, and most others with a tenth.
var defaultSteps = []step{{number: 1}, {number: 10, isPercentage: true}}

// settings are a blueprint's spec.rollout with defaults.
type settings struct {
	strategy    v1alpha1.RolloutStrategy
	steps       []step
	stepTimeout time.Duration
	paused      bool

	maxFailedConsumers int
}

// StepTimeout is how long a step may take with these settings, which may be nil.
func StepTimeout(spec *v1alpha1.Rollout) time.Duration { return settingsOf(spec).stepTimeout }

func settingsOf(spec *v1alpha1.Rollout) settings {
	out := settings{strategy: v1alpha1.RolloutLatest, steps: defaultSteps, stepTimeout: defaultStepTimeout}
	if spec == nil {
		return out
	}
	out.paused, out.maxFailedConsumers = spec.Paused, int(spec.MaxFailedConsumers)
	if spec.Strategy != "" {
		out.strategy = spec.Strategy
	}
	if spec.StepTimeout != nil {
		out.stepTimeout = spec.StepTimeout.Duration
	}
	if len(spec.Steps) > 0 {
		out.steps = nil
		for _, value := range spec.Steps {
			if parsed, ok := parseStep(value); ok {
				out.steps = append(out.steps, parsed)
			}
		}
	}
	return out
}

// minReadySeconds is how long changed instances must stay ready in a step. After the last one, there is nobody left to protect.
func minReadySeconds(spec *v1alpha1.Rollout, isLastStep bool) int32 {
	switch {
	case spec != nil && spec.MinReadySeconds != nil:
		return *spec.MinReadySeconds
	case isLastStep:
		return 0
	default:
		return defaultMinReadySeconds
	}
}

// step is how many instances have a revision at the end of a step.
type step struct {
	number       int
	isPercentage bool
}

// parseStep accepts positive numbers, and percentages from 1% to 100%.
func parseStep(value intstr.IntOrString) (parsed step, ok bool) {
	if value.Type == intstr.Int {
		return step{number: value.IntValue()}, value.IntValue() > 0
	}
	text, isPercentage := strings.CutSuffix(value.StrVal, "%")
	number, err := strconv.Atoi(text)
	return step{number: number, isPercentage: true}, isPercentage && err == nil && number > 0 && number <= 100
}

// of is the step's number of instances, rounded up.
func (s step) of(instances int) int {
	if s.isPercentage {
		return (instances*s.number + 99) / 100
	}
	return s.number
}

// Validate finds mistakes in a blueprint's spec.rollout that its schema doesn't.
func Validate(spec *v1alpha1.Rollout, at *field.Path) (errs field.ErrorList) {
	if spec == nil {
		return nil
	}
	if spec.StepTimeout != nil && spec.StepTimeout.Duration <= 0 {
		errs = append(errs, field.Invalid(at.Child("stepTimeout"), spec.StepTimeout.Duration.String(), "must be greater than zero"))
	}
	errs = append(errs, validateStages(spec.Stages, at.Child("stages"))...)
	greatest := map[bool]int{} // numbers can't be compared with percentages
	for i, value := range spec.Steps {
		at := at.Child("steps").Index(i)
		parsed, ok := parseStep(value)
		switch {
		case !ok:
			errs = append(errs, field.Invalid(at, value.String(), `must be a number of instances, such as 1, or a percentage, such as "10%"`))
		case parsed.number <= greatest[parsed.isPercentage]:
			errs = append(errs, field.Invalid(at, value.String(), "must be greater than the steps before"))
		default:
			greatest[parsed.isPercentage] = parsed.number
		}
	}
	return errs
}
