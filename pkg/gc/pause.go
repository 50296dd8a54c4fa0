package gc

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// safeguards keeps the marks and owners of a paused instance's children up to date. compose.Composer implements it.
type safeguards interface {
	Safeguard(ctx context.Context, request compose.Request) error
}

type noSafeguards struct{}

func (noSafeguards) Safeguard(context.Context, compose.Request) error { return nil }

// pause reports the pause first, so that a plane that is down doesn't hide it.
func (r *reconciler) pause(ctx context.Context, instance *unstructured.Unstructured, why string) (err error) {
	if err := r.report(ctx, instance, engine.SummarizePaused(instance, why)); err != nil {
		return err
	}
	if r.Choice, err = r.programs.For(ctx, instance, false); err != nil {
		r.Choice = registry.Choice{Program: r.programs.Current()} // rows that don't say otherwise then count as data
	}
	return r.controller.config.Safeguards.Safeguard(ctx, r.request(instance))
}

// whyPaused says until when the instance is to be left as it is; empty if it is not paused.
func (r *reconciler) whyPaused(instance *unstructured.Unstructured) string {
	if r.controller.config.IsPaused(r.key.Export) {
		return engine.PausedByProvider
	}
	return engine.WhyPaused(instance)
}

// report only writes into the status why no child of the instance is looked at. When that ends, there is an event, and the next pass reads all
// children itself.
func (r *reconciler) report(ctx context.Context, instance *unstructured.Unstructured, health engine.Health) error {
	marked := instance.DeepCopy()
	if err := compose.SetHealth(marked, health); err != nil {
		return err
	}
	recorded, err := r.instances.Record(ctx, instance, marked)
	if err != nil {
		return fmt.Errorf("recording what the instance waits for: %w", err)
	}
	r.kind.put(recorded)
	r.controller.observed.add(r.key, versionOf(recorded))
	return nil
}
