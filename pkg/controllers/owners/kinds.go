package owners

import (
	"context"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// claimed is a kind that kcp stores, and that an export claims.
type claimed struct {
	export     v1alpha1.ExportKey
	gvr        schema.GroupVersionResource
	kind       schema.GroupKind
	namespaced bool
}

func kindOf(reference metav1.OwnerReference) schema.GroupKind {
	return schema.FromAPIVersionAndKind(reference.APIVersion, reference.Kind).GroupKind()
}

// claimedBy returns the kinds that an export's instances read or write in consumers' workspaces, without those that krop serves.
func (c *Collector) claimedBy(export v1alpha1.ExportKey) (kinds []claimed) {
	served := c.config.Catalog.Storage(export)
	if served == nil {
		return nil
	}
	for _, program := range append([]*engine.Program{served.Program}, served.Programs.Loaded()...) {
		for _, node := range program.Nodes {
			_, isServed := c.config.Catalog.OwnerOf(node.Origin)
			isKnown := slices.ContainsFunc(kinds, func(known claimed) bool { return known.kind == node.GVK.GroupKind() })
			if node.Target == v1alpha1.TargetConsumer && !isServed && !isKnown {
				kinds = append(kinds, claimed{export, node.GVR, node.GVK.GroupKind(), node.Namespaced})
			}
		}
	}
	slices.SortFunc(kinds, func(a, b claimed) int { return strings.Compare(a.gvr.Resource, b.gvr.Resource) })
	return kinds
}

func (c *Collector) claimedKind(export v1alpha1.ExportKey, reference metav1.OwnerReference) (claimed, bool) {
	for _, kind := range c.claimedBy(export) {
		if kind.kind == kindOf(reference) {
			return kind, true
		}
	}
	return claimed{}, false
}

// writable returns the claimed kinds that an instance can own, and that krop may change. known is false shortly after a start.
func (c *Collector) writable(key v1alpha1.InstanceKey) (kinds []claimed, known bool) {
	for _, kind := range c.claimedBy(key.Export) {
		claim := v1alpha1.PermissionClaim{Group: kind.gvr.Group, Resource: kind.gvr.Resource, Verbs: plane.ComposeVerbs}
		missing, known := c.config.Bindings.Unaccepted(key.Export, key.Cluster, []v1alpha1.PermissionClaim{claim})
		if !known {
			return nil, false
		}
		if len(missing) == 0 && (kind.namespaced || key.Namespace == "") {
			kinds = append(kinds, kind)
		}
	}
	return kinds, true
}

func (c *Collector) showsAll(kind claimed, consumer logicalcluster.Name) bool {
	return c.config.Bindings.AcceptsAll(kind.export, consumer, kind.gvr.GroupResource())
}

// objects reaches a resource in a consumer's workspace through kcp.
func (c *Collector) objects(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, gvr schema.GroupVersionResource) (metadata.Getter, error) {
	config, err := c.config.Planes.Config(ctx, v1alpha1.TargetConsumer, export, consumer)
	if err != nil {
		return nil, err
	}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return client.Resource(gvr), nil
}

// storedOwner reads the instance that a reference names; nil if there is none. isServed says whether krop serves its kind in
// the workspace.
func (c *Collector) storedOwner(ctx context.Context, of v1alpha1.InstanceKey, reference metav1.OwnerReference) (found *unstructured.Unstructured, isServed bool, err error) {
	for _, export := range c.config.Catalog.Instances().ExportsOf(kindOf(reference)) {
		served := c.config.Catalog.Storage(export)
		if served == nil {
			continue
		}
		isServed = isServed || slices.Contains(c.config.Bindings.Clusters(served.Export), of.Cluster)
		key := v1alpha1.InstanceKey{Export: served.Export, Cluster: of.Cluster, Name: reference.Name}
		if served.Kind.Namespaced() {
			key.Namespace = of.Namespace
		}
		switch stored, failure := served.Records.Get(ctx, key); {
		case failure == nil && stored.GetUID() == reference.UID:
			return stored, true, nil
		case failure != nil && !apierrors.IsNotFound(failure) && !apierrors.IsBadRequest(failure):
			return nil, isServed, failure
		}
	}
	return nil, isServed, nil
}

// claimedOwner reads an owner from kcp; nil proves that there is none.
func (c *Collector) claimedOwner(ctx context.Context, kind claimed, wanted owner) (found *unstructured.Unstructured, err error) {
	at, err := c.config.Planes.For(ctx, v1alpha1.TargetConsumer, kind.export, wanted.cluster)
	if err != nil {
		return nil, err
	}
	read := func() error {
		live, err := at.Get(ctx, plane.Object{GVR: kind.gvr, Namespace: wanted.namespace, Name: wanted.name})
		if plane.IsGone(err) {
			return nil
		}
		if err == nil && live.GetUID() == wanted.uid {
			found = live
		}
		return err
	}
	if err = read(); err == nil && found == nil {
		err = kcp.WhileAllShown(ctx, at, kind.gvr.GroupResource(), read)
	}
	return found, err
}
