package planetest

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Consumers reaches the consumers of any export below one address. All of them have bound it, and hide nothing.
type Consumers string

var _ plane.Consumers = Consumers("")

// URL implements plane.Consumers.
func (c Consumers) URL(v1alpha1.ExportKey) string { return string(c) }

// WaitBound implements plane.Consumers.
func (Consumers) WaitBound(context.Context, v1alpha1.ExportKey) error { return nil }

// Complete implements plane.Consumers.
func (Consumers) Complete(workspace plane.Plane, _ v1alpha1.ExportKey, _ logicalcluster.Name) plane.Plane {
	return workspace
}

// ConsumerURL implements plane.Consumers.
func (c Consumers) ConsumerURL(context.Context, v1alpha1.ExportKey, logicalcluster.Name) (string, error) {
	return string(c), nil
}

// URLsInUse implements plane.Consumers.
func (c Consumers) URLsInUse(v1alpha1.ExportKey) (urls []string, changed <-chan struct{}) {
	return []string{string(c)}, nil
}

// CheckReachable implements plane.Consumers.
func (Consumers) CheckReachable(logicalcluster.Name) error { return nil }
