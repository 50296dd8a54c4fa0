package instance

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

// whyPaused says until when krop leaves an instance as it is; empty if it is not paused.
func (r *REST) whyPaused(instance *unstructured.Unstructured) string {
	if catalog := r.config.Catalog; catalog != nil && catalog.IsPaused(r.programs.Current().Export) {
		return engine.PausedByProvider
	}
	return engine.WhyPaused(instance)
}

// keepStatus gives a paused instance that has passed preflight the status that it had before, since no child changes. A new
// instance gets that of one whose children are yet to be written. Once the pause ends, the controller writes them.
func (w *write) keepStatus(result *compose.Result, before *unstructured.Unstructured) error {
	composed, unapplied := result.Instance, result.WouldChangeChildren()
	if status, ok := before.Object["status"].(map[string]any); ok && w.request.Before != nil {
		checked := composed.DeepCopy()
		composed.Object["status"] = runtime.DeepCopyJSON(status)
		if err := compose.CopyCauses(composed, checked); err != nil {
			return err
		}
	}
	health := engine.SummarizePaused(composed, w.paused)
	health.Unapplied = unapplied
	return compose.SetHealth(composed, health)
}
