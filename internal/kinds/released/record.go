package released

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// maxRecords bounds the records of one consumer of a provider. They take the provider's memory budget, and a consumer can release
// data again and again.
const maxRecords = 1000

// Record implements gc.ReleasedData. It rewrites a record that exists, so that a check of the earlier state can't remove it.
func (c *Controller) Record(ctx context.Context, blueprint string, child deletion.Child, live *unstructured.Unstructured) error {
	key, spec := keyOf(child.Instance.Export, live.GetUID()), c.specOf(blueprint, child, live)
	stored, err := c.records.Get(ctx, key)
	switch {
	case errors.Is(err, kinds.ErrGone):
		err = c.create(ctx, key, spec)
	case err == nil:
		err = c.update(ctx, stored, spec)
	}
	if err != nil {
		return fmt.Errorf("recording released data: %w", err)
	}
	return nil
}

func (c *Controller) specOf(blueprint string, child deletion.Child, live *unstructured.Unstructured) v1alpha1.ReleasedChildSpec {
	of := child.Instance
	spec := v1alpha1.ReleasedChildSpec{
		Blueprint: blueprint,
		Export:    v1alpha1.ExportReference{Cluster: of.Export.Cluster.String(), Name: of.Export.Name},
		Instance: v1alpha1.FormerInstance{
			Cluster: of.Cluster.String(), Workspace: c.Paths.Of(of.Cluster).String(), Namespace: of.Namespace, Name: of.Name, UID: child.InstanceUID,
		},
		Child: v1alpha1.FormerChild{
			Target: child.Target, APIVersion: live.GetAPIVersion(), Kind: live.GetKind(), Resource: child.Resource,
			Namespace: child.Namespace, Name: child.Name, UID: live.GetUID(),
		},
		Since: metav1.Now(),
	}
	if child.Target == v1alpha1.TargetHost {
		spec.Child.Host = child.Host
	}
	return spec
}

func (c *Controller) create(ctx context.Context, key kinds.Key, spec v1alpha1.ReleasedChildSpec) error {
	if c.count(ownerOf(spec)) >= maxRecords {
		klog.FromContext(ctx).Info("released data gets no record, since its consumer has too many",
			"blueprint", spec.Blueprint, "cluster", spec.Instance.Cluster, "child", klog.KRef(spec.Child.Namespace, spec.Child.Name))
		return nil
	}
	record := &v1alpha1.ReleasedChild{Spec: spec, ObjectMeta: metav1.ObjectMeta{
		Name:        key.Name,
		Labels:      map[string]string{v1alpha1.LabelBlueprint: engine.BlueprintLabel(spec.Blueprint)},
		Annotations: map[string]string{logicalcluster.AnnotationKey: key.Cluster.String()},
	}}
	record.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(kindName))
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(record)
	if err != nil {
		return err
	}
	return c.records.Records.Create(ctx, &unstructured.Unstructured{Object: fields})
}

func (c *Controller) update(ctx context.Context, record *v1alpha1.ReleasedChild, spec v1alpha1.ReleasedChildSpec) error {
	if record.Spec.Instance.Cluster == spec.Instance.Cluster {
		spec.Instance.Workspace = cmp.Or(spec.Instance.Workspace, record.Spec.Instance.Workspace)
	}
	record.Spec = spec
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(record)
	if err != nil {
		return err
	}
	_, err = c.records.Records.Update(ctx, &unstructured.Unstructured{Object: fields})
	return err
}
