package hosts

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// Users finds what still needs a Host.
type Users struct {
	Blueprints *registry.Records
	Catalog    *registry.Catalog
	Orphans    *orphan.Ledger
	Functions  *kinds.Objects[v1alpha1.Function]
	Operations *kinds.Objects[v1alpha1.Operation]
}

// of describes the Functions, Operations and blueprints that name a Host, and counts the instances and orphans that are on it.
// It fails unless it knows them all.
func (u *Users) of(ctx context.Context, key kinds.Key) (users []string, err error) {
	if users, err = u.runningOn(ctx, key); err != nil {
		return nil, err
	}
	blueprints, err := u.Blueprints.ListIn(ctx, key.Cluster)
	if err != nil {
		return nil, err
	}
	for _, blueprint := range blueprints {
		if names, _, _ := unstructured.NestedStringSlice(blueprint.Object, "spec", "hosts", "names"); slices.Contains(names, key.Name) {
			users = append(users, fmt.Sprintf("blueprint %q", blueprint.GetName()))
		}
	}
	placed, err := u.placedOn(ctx, key)
	return append(users, placed...), err
}

// placedOn counts the instances and orphans that are on a Host.
func (u *Users) placedOn(ctx context.Context, key kinds.Key) (users []string, _ error) {
	instances, err := u.countInstances(ctx, key)
	if instances > 0 {
		users = append(users, v1alpha1.Count(instances, "instance"))
	}
	orphans := slices.DeleteFunc(u.Orphans.All(), func(spec v1alpha1.OrphanSpec) bool {
		return spec.Child == nil || orphan.IDOf(spec).Export.Host(spec.Child.Host) != v1alpha1.HostKey(key)
	})
	if len(orphans) > 0 {
		users = append(users, v1alpha1.Count(len(orphans), "orphan"))
	}
	return users, err
}

// runningOn includes those that are being deleted: they have yet to remove their objects there.
func (u *Users) runningOn(ctx context.Context, key kinds.Key) (users []string, _ error) {
	functions, err := u.Functions.In(ctx, key.Cluster)
	if err != nil {
		return nil, err
	}
	for _, function := range functions {
		if function.Spec.Host == key.Name {
			users = append(users, fmt.Sprintf("Function %q", function.Name))
		}
	}
	operations, err := u.Operations.In(ctx, key.Cluster)
	for _, operation := range operations {
		if namesHost(operation.Spec, key.Name) {
			users = append(users, fmt.Sprintf("Operation %q", operation.Name))
		}
	}
	return users, err
}

func namesHost(spec v1alpha1.OperationSpec, name string) bool {
	return spec.Watch != nil && spec.Watch.Host == name ||
		slices.ContainsFunc(spec.Reads, func(read v1alpha1.OperationRead) bool { return read.Host == name }) ||
		slices.ContainsFunc(spec.Writes, func(write v1alpha1.OperationWrite) bool { return write.Host == name })
}

func (u *Users) countInstances(ctx context.Context, key kinds.Key) (count int, _ error) {
	if !u.Catalog.Synced() {
		return 0, registry.TryAgain("the blueprints are still being loaded")
	}
	for export, blueprint := range u.Catalog.ExportsIn(key.Cluster) {
		if blueprint == "" { // krop's own
			continue
		}
		served := u.Catalog.Storage(export)
		if served == nil {
			return count, registry.TryAgain(fmt.Sprintf("the blueprint %q is not loaded", blueprint))
		}
		instances, err := served.Records.List(ctx)
		if err != nil {
			return count, err
		}
		for i := range instances {
			if engine.HostOf(&instances[i]) == key.Name && engine.HasHostChildren(&instances[i]) || isLeaving(&instances[i], key.Name) {
				count++
			}
		}
	}
	return count, nil
}
