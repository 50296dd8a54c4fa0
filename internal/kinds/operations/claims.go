package operations

import (
	"context"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/engine"
)

// ConsumerKinds are the kinds that the Operations for a program's blueprint use in consumers' workspaces.
func (c *Controller) ConsumerKinds(ctx context.Context, program *engine.Program) (kinds []schema.GroupKind, _ error) {
	stored, err := c.operations.Records.ListIn(ctx, program.Export.Cluster)
	for i := range stored {
		if blueprint, used := consumerKindsOf(&stored[i]); blueprint == program.Blueprint {
			kinds = append(kinds, used...)
		}
	}
	return kinds, err
}

func consumerKindsOf(stored *unstructured.Unstructured) (blueprint string, kinds []schema.GroupKind) {
	op := &compiled{Operation: &v1alpha1.Operation{}}
	if runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, op.Operation) != nil || op.Spec.For == nil {
		return "", nil
	}
	for _, each := range op.uses() {
		if each.Target == v1alpha1.TargetConsumer {
			kinds = append(kinds, operationspec.KindOf(each.OperationKind).GroupKind())
		}
	}
	return op.Spec.For.Blueprint, kinds
}

// FollowConsumerKinds calls changed with the exports whose ConsumerKinds may have changed, until ctx ends.
func (c *Controller) FollowConsumerKinds(ctx context.Context, changed func(v1alpha1.ExportKey)) error {
	return informer.Run(ctx, c.operations.Records.ListerWatcher(), consumerUses{
		known: map[v1alpha1.InstanceKey]string{},
		changed: func(provider logicalcluster.Name) {
			for export := range c.Catalog.ExportsIn(provider) {
				changed(export)
			}
		},
	})
}

// consumerUse is what an Operation uses in consumers' workspaces, in a form that can be compared.
type consumerUse struct {
	operation v1alpha1.InstanceKey
	kinds     string
}

// consumerUses ignores all other changes, such as the status after each run.
type consumerUses struct {
	known   map[v1alpha1.InstanceKey]string
	changed func(provider logicalcluster.Name)
}

func (consumerUses) Decode(stored *unstructured.Unstructured) consumerUse {
	used := consumerUse{operation: keyOf(stored)}
	if blueprint, kinds := consumerKindsOf(stored); len(kinds) > 0 {
		used.kinds = fmt.Sprint(blueprint, kinds)
	}
	return used
}

func (u consumerUses) Put(used consumerUse) {
	if u.known[used.operation] != used.kinds {
		u.known[used.operation] = used.kinds
		u.changed(used.operation.Cluster)
	}
}

func (u consumerUses) Gone(last consumerUse) {
	u.Put(consumerUse{operation: last.operation})
	delete(u.known, last.operation)
}

func (consumerUses) Synced() {}
