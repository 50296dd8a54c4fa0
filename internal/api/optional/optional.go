// Package optional has the methods that krop's parts need of each other, and that the released interfaces in pkg/ lack. Those can't
// grow, since others may implement them. So a constructor asks for these methods once, and has a fallback. krop serve never runs on a
// fallback: internal/server checks its parts against these interfaces.
//
// Type parameters stand for types of the packages that import this one.
package optional

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Or returns part if it is a T, and otherwise fallback.
func Or[T, Part any](part Part, fallback T) T {
	if complete, is := any(part).(T); is {
		return complete
	}
	return fallback
}

// InstanceReader is a compose.StatusWriter that can read an instance without a cache. It keeps an outdated replica from writing.
type InstanceReader interface {
	Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error)
}

// Marker is a composer that can pass a protection on to children without planning.
type Marker[Request any] interface {
	Mark(ctx context.Context, request Request) error
	IsCurrent(ctx context.Context, request Request) bool
}

// Expirer is a composer that can delete some children of an orphan.
type Expirer[Request, Facts, Statuses, Result any] interface {
	Expire(ctx context.Context, request Request, children []v1alpha1.ComposedResource, facts Facts, statuses Statuses) (*Result, error)
}

// OwnerConfirmer is a compose.Consumers that can check the owners that it has returned, without a cache.
type OwnerConfirmer interface {
	ConfirmOwners(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, owners []metav1.OwnerReference) error
}

// LastingBindings can tell which bindings are being deleted.
type LastingBindings interface {
	// Lasting is Holders, and says of each whether one of its bindings is not being deleted.
	Lasting(ctx context.Context, export v1alpha1.ExportKey) (holders map[logicalcluster.Name]bool, known bool)
}

// ShardedBindings can answer for some consumers while the shard of others is down.
type ShardedBindings interface {
	// LastingAmong is Lasting for some consumers. unknown are those whose shard doesn't answer. doubtful were not found, but
	// may be on a shard that could not be asked.
	LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name])
	// IsOnEmptyShard says that the consumer's shard may have lost its data.
	IsOnEmptyShard(consumer logicalcluster.Name) bool
	// Expect says which consumers have instances.
	Expect(export v1alpha1.ExportKey, consumers []logicalcluster.Name)
}

// WorkspacePaths are bindings that know where their workspaces are.
type WorkspacePaths interface {
	// PathOf asks no server. If the path is empty, known says that the workspace has no binding.
	PathOf(cluster logicalcluster.Name) (path logicalcluster.Path, known bool)
}

// HoldersReader says why it doesn't know who has bound an export.
type HoldersReader interface {
	ReadHolders(ctx context.Context, export v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], error)
}

// ShardViews are bindings that know the shard of each consumer.
type ShardViews[View any] interface {
	ViewOf(ctx context.Context, export v1alpha1.ExportKey, shard string) (*View, error)
}

// ShardedKcp can prove an absence with several shards.
type ShardedKcp interface {
	// ProvesAbsence says that krop asks every shard on which the workspace may be.
	ProvesAbsence(ctx context.Context, cluster logicalcluster.Name) bool
}

// Absences also tells of a provider's absence that it can't prove.
type Absences interface {
	IsAbsent(ctx context.Context, cluster logicalcluster.Name) bool
}

// ShardRouting knows on which shards an export can't be used.
type ShardRouting interface {
	ShardProblems(export v1alpha1.ExportKey) error
}

// FunctionLister can name the Functions of a workspace.
type FunctionLister interface {
	Names(ctx context.Context, cluster logicalcluster.Name) ([]string, error)
}

// BookmarkingSources say when they have listed children.
type BookmarkingSources interface {
	WatchWithBookmarks(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, blueprintLabel string, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error
}
