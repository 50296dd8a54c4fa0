package gc

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// ReleasedData lists released data for providers. It answers no question, so that no deletion can depend on it. Implementations are safe
// for concurrent use.
type ReleasedData interface {
	// Record lists a child that is about to be released.
	Record(ctx context.Context, blueprint string, child deletion.Child, live *unstructured.Unstructured) error
	// ChildAdded says that a watch has found a child, which may have been taken back. It does not block.
	ChildAdded(export v1alpha1.ExportKey, child types.UID)
}

type noReleasedData struct{}

func (noReleasedData) Record(context.Context, string, deletion.Child, *unstructured.Unstructured) error {
	return nil
}

func (noReleasedData) ChildAdded(v1alpha1.ExportKey, types.UID) {}

// ReportRelease implements deletion.Neighbours. What stays in a consumer's workspace is none of the provider's business.
func (n *neighbours) ReportRelease(ctx context.Context, child deletion.Child, live *unstructured.Unstructured, data v1alpha1.DataMark) error {
	if child.Target == v1alpha1.TargetConsumer || data == v1alpha1.DataNone {
		return nil
	}
	blueprint := n.controller.kind(child.Instance.Export).blueprintOf(live)
	return n.controller.config.Released.Record(ctx, blueprint, child, live)
}
