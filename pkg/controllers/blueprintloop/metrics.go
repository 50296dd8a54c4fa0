package blueprintloop

import (
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	_ "k8s.io/component-base/metrics/prometheus/workqueue" // upstream's metrics of the queues

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

var (
	blueprintsByCondition = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "gc", Name: "blueprints",
		Help:           "Stored blueprints by the status of each condition. Every replica counts all of them.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"condition", "status"})

	registerMetrics = sync.OnceFunc(func() { legacyregistry.MustRegister(blueprintsByCondition) })
)

// count updates the metric of conditions.
func (c *Controller) count(key v1alpha1.InstanceKey, blueprint *unstructured.Unstructured) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	conditions, _ := engine.StatusConditions(blueprint) // krop has written them
	c.counted.set(key, conditions)
}

// conditionCounts are the conditions of blueprints as the metric has them. It is not safe for concurrent use.
type conditionCounts map[v1alpha1.InstanceKey][]metav1.Condition

// set counts a blueprint's conditions in place of those that it had. None stand for a blueprint that is gone.
func (c conditionCounts) set(key v1alpha1.InstanceKey, conditions []metav1.Condition) {
	for _, had := range c[key] {
		blueprintsByCondition.WithLabelValues(had.Type, string(had.Status)).Dec()
	}
	for _, has := range conditions {
		blueprintsByCondition.WithLabelValues(has.Type, string(has.Status)).Inc()
	}
	if c[key] = conditions; len(conditions) == 0 {
		delete(c, key)
	}
}
