package operations

import (
	"cmp"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// The defaults of the spec, as its documentation has them.
const (
	defaultParallelism       = 4
	defaultBackoffLimit      = 5
	defaultSuccessfulHistory = 3
	defaultFailedHistory     = 1
	defaultMaxFailures       = "10%"
	// defaultDeadline ends a nightly run well before the next one.
	defaultDeadline = 12 * time.Hour
)

var specPath = field.NewPath("spec")

// compiled is one generation of an Operation, with what is parsed of it. Immutable.
type compiled struct {
	*v1alpha1.Operation
	provider logicalcluster.Name
	operationspec.Compiled
}

func compile(op *v1alpha1.Operation, limits budget.Limits) (*compiled, field.ErrorList) {
	parsed, errs := operationspec.Compile(op, limits)
	return &compiled{Operation: op, provider: logicalcluster.From(op), Compiled: parsed}, errs
}

func hasTrigger(op *v1alpha1.Operation) bool {
	return op.Spec.Schedule != "" || op.Spec.OnChange != "" || op.Spec.Watch != nil
}

func (c *compiled) watchesAlso(state v1alpha1.WatchedState) bool {
	return slices.Contains(c.Spec.WatchAlso, state)
}

func (c *compiled) followsChanges() bool { return c.Spec.OnChange != "" || c.Spec.Watch != nil }

// trigger changes with the meaning of what is recorded about the last triggers.
func (c *compiled) trigger() string {
	switch {
	case c.Schedule != nil:
		return operationplan.ShortHash(c.Spec.Schedule, c.Spec.TimeZone)
	case c.followsChanges():
		return operationplan.ShortHash(c.Spec.OnChange, engine.HashOf(c.Spec.Watch))
	default:
		return ""
	}
}

func (c *compiled) concurrency() v1alpha1.ConcurrencyPolicy {
	if c.Schedule != nil {
		return cmp.Or(c.Spec.ConcurrencyPolicy, v1alpha1.ConcurrencyAllow)
	}
	return cmp.Or(c.Spec.ConcurrencyPolicy, v1alpha1.ConcurrencyForbid)
}

func (c *compiled) parallelism() int { return int(cmp.Or(c.Spec.Parallelism, defaultParallelism)) }

func (c *compiled) deadline() time.Duration {
	return cmp.Or(time.Duration(c.Spec.ActiveDeadlineSeconds)*time.Second, defaultDeadline)
}

func (c *compiled) backoffLimit() int32 {
	return *cmp.Or(c.Spec.BackoffLimit, new(int32(defaultBackoffLimit)))
}

func (c *compiled) maxFailures(instances int32) int32 {
	if c.Schedule != nil && c.Spec.For.MaxFailures == nil { // no instance loses its backup because others fail
		return instances
	}
	most, _ := intstr.GetScaledValueFromIntOrPercent(cmp.Or(c.Spec.For.MaxFailures, new(intstr.FromString(defaultMaxFailures))), int(instances), true) // it has compiled
	return int32(min(most, int(instances)))
}

// isBatch says whether a run is over all instances.
func (c *compiled) isBatch(run *v1alpha1.OperationRun) bool {
	return c.Spec.For != nil && run.Spec.Instance == nil
}
