package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/conversion"
	"go.opendefense.cloud/krop/internal/agent/definition"
	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// propagation is how long Kubernetes itself gives all API servers to notice a definition. None of them reports that it has.
	propagation = 5 * time.Second
	// migrationPause follows a migration that has failed, since each attempt visits all instances.
	migrationPause = time.Minute
)

// migration is the last attempt to store all instances in the current version.
type migration struct {
	// of is the resourceVersion of the definition.
	of    string
	ended time.Time
	err   error
}

// migrateStorage lets the cluster read the current version without the agent. The garbage collector and the deletion of namespaces
// use that version.
func (i *installer) migrateStorage(ctx context.Context, installed *apiextensionsv1.CustomResourceDefinition) {
	if len(installed.Status.StoredVersions) > 1 && i.generation == installed.Generation && time.Since(i.since) > propagation {
		_ = i.migrate(ctx, installed, installed) // it is logged, and the API works without it
	}
}

// retire prepares the removal of the versions that the workspace no longer has. It returns the definition as it is afterwards.
func (i *installer) retire(ctx context.Context, installed, served *apiextensionsv1.CustomResourceDefinition) (*apiextensionsv1.CustomResourceDefinition, error) {
	var closing []patchOperation
	for at, version := range installed.Spec.Versions {
		if definition.HasVersion(served, version.Name) || version.Name == conversion.ProbeVersion {
			continue
		}
		if version.Storage { // of a definition that was handed over
			return installed, api.Problemf(api.ReasonNotServed, "this cluster stores %s in version %s, which the workspace doesn't have", i.name, version.Name)
		}
		closing = append(closing, set(fmt.Sprintf("/spec/versions/%d/served", at), false))
	}
	if len(closing) == 0 {
		return installed, nil
	}
	// No client may write in them behind the migration. The hash changes, so that they come back if the provider restores them.
	if hash := instance.Hash(closing); installed.Annotations[api.AnnotationHash] != hash {
		closed, err := i.patch(ctx, installed.Generation, append(closing, set(hashPointer, hash)))
		if err != nil {
			return installed, err
		}
		installed = closed
	}
	if i.migration.of != installed.ResourceVersion {
		if err := concurrent.Sleep(ctx, propagation); err != nil {
			return installed, err
		}
	}
	err := i.migrate(ctx, installed, served)
	return installed, err
}

// migrate rewrites all instances, and updates storedVersions, also in installed. Afterwards, instances name only versions of next.
func (i *installer) migrate(ctx context.Context, installed, next *apiextensionsv1.CustomResourceDefinition) error {
	last := i.migration
	if last.of != installed.ResourceVersion || last.err != nil && time.Since(last.ended) > migrationPause {
		err := i.rewriteAll(ctx, installed, next)
		if err == nil {
			err = i.trimStoredVersions(ctx, installed)
		}
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "not all instances are stored in the current version")
		}
		i.migration = migration{of: installed.ResourceVersion, ended: time.Now(), err: err}
	}
	return i.migration.err
}

func (i *installer) trimStoredVersions(ctx context.Context, installed *apiextensionsv1.CustomResourceDefinition) error {
	trimmed, err := i.patch(ctx, installed.Generation, []patchOperation{set("/status/storedVersions", []string{versionIn(installed)})}, "status")
	if err == nil {
		*installed = *trimmed
	}
	return err
}

// withStoredVersions keeps the versions that an API server doesn't let go. They are not served, and no instance is stored in them.
func withStoredVersions(wanted, installed *apiextensionsv1.CustomResourceDefinition) {
	for _, version := range installed.Spec.Versions {
		if slices.Contains(installed.Status.StoredVersions, version.Name) && !definition.HasVersion(wanted, version.Name) {
			wanted.Spec.Versions = append(wanted.Spec.Versions, version)
		}
	}
}

func (i *installer) rewriteAll(ctx context.Context, installed, next *apiextensionsv1.CustomResourceDefinition) error {
	resource := schema.ParseGroupResource(i.name).WithVersion(versionIn(installed))
	var rewrites errgroup.Group
	rewrites.SetLimit(workers)
	var keys []types.NamespacedName
	_, err := source{client: i.agent.local, resource: resource, listed: func(object metav1.Object) {
		keys = append(keys, types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()})
	}}.list(ctx)
	if err != nil {
		return err
	}
	for _, key := range keys {
		rewrites.Go(func() error {
			err := retry.OnConflict(retry.DefaultBackoff, func() error { return i.rewrite(ctx, resource, key, next) })
			if err != nil && !plane.IsGone(err) {
				return fmt.Errorf("storing %s in version %s: %w", key, resource.Version, err)
			}
			return nil
		})
	}
	return rewrites.Wait()
}

// rewrite changes neither spec nor generation. An API server converts each write to all versions in managedFields, and server-side
// apply fails if one of them is gone.
func (i *installer) rewrite(ctx context.Context, resource schema.GroupVersionResource, key types.NamespacedName, next *apiextensionsv1.CustomResourceDefinition) error {
	instances := i.agent.local.objects.Resource(resource).Namespace(key.Namespace)
	live, err := instances.Get(ctx, key.Name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	change := metav1.ObjectMeta{ResourceVersion: live.GetResourceVersion(), ManagedFields: live.GetManagedFields()}
	for at, entry := range change.ManagedFields {
		if strings.HasPrefix(entry.Manager, api.Name) || !definition.HasVersion(next, path.Base(entry.APIVersion)) {
			change.ManagedFields[at].APIVersion = live.GetAPIVersion()
		}
	}
	body, err := json.Marshal(map[string]metav1.ObjectMeta{"metadata": change})
	if err == nil {
		_, err = instances.Patch(ctx, key.Name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: api.Name})
	}
	return err
}
