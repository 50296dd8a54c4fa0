package gc

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// usageMarks marks the instances that a Usage without a user protects. Implementations are safe for concurrent use.
type usageMarks interface {
	// Run works until ctx ends.
	Run(ctx context.Context)
	// Put is called with each version of a stored instance. It must return quickly.
	Put(instance *unstructured.Unstructured)
	// Protects says whether such a Usage names the instance now, even if that isn't marked yet.
	Protects(ctx context.Context, instance *unstructured.Unstructured) (bool, error)
}

// noUsages protects nothing.
type noUsages struct{}

func (noUsages) Run(context.Context)            {}
func (noUsages) Put(*unstructured.Unstructured) {}

func (noUsages) Protects(context.Context, *unstructured.Unstructured) (bool, error) {
	return false, nil
}
