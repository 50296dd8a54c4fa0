package plane

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ErrNotReachable is wrapped by errors that say that a plane can't be reached now, such as connection refused or deadline exceeded.
// The caller can try again.
var ErrNotReachable = errors.New("plane not reachable")

// ErrIncomplete is the error of a read that may lack existing objects. It is a Status with code 503: the same read succeeds a
// moment later, or when the consumer accepts the claim again.
var ErrIncomplete error = apierrors.NewServiceUnavailable("the workspace doesn't show all objects of this kind yet")

// Object identifies an object by its resource, namespace and name.
type Object struct {
	GVR       schema.GroupVersionResource
	Kind      string // needed by Find only
	Namespace string // empty for cluster-scoped objects
	Name      string
	// IsHint is for a Get whose answer can only save a write. It is not followed by a check of the host's identity.
	IsHint bool
}

// Plane is a place where children live: a consumer's workspace, a provider's workspace, or the host. Errors of its API server are
// returned unchanged (see k8s.io/apimachinery/pkg/api/errors). If the API server can't be reached, errors wrap ErrNotReachable.
// Implementations are safe for concurrent use.
type Plane interface {
	// Get reads an object from the API server, without a cache. In a consumer's workspace, NotFound doesn't prove that the object
	// is gone. Use Find for that.
	Get(ctx context.Context, object Object) (*unstructured.Unstructured, error)
	// Find reads an object in any version in which the plane serves its resource, since the version in which it was written may
	// have been removed. at has the version that was used. An error for which IsGone is true proves that the object doesn't exist.
	// If that can't be determined, it returns ErrIncomplete or another error.
	Find(ctx context.Context, object Object) (live *unstructured.Unstructured, at Object, err error)
	// List reads all objects that the options pick, of one namespace or, if that is empty, of all; in the
	// order of namespace and name, from the API server itself. It fails with ErrIncomplete if some may be missing, and
	// with *budget.Over if there are more than their limit, or if they are larger than budget.SelectedBytes.
	List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options ListOptions) ([]*unstructured.Unstructured, error)
	// Create creates an object. It fails with AlreadyExists if the object exists.
	Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error)
	// Apply changes live to what desired says. It removes fields that the same field manager has written earlier and that desired
	// doesn't have, even if kubectl has written them too. Other fields of kubectl only go if they make the result invalid, and those of
	// other managers never do. It fails with Conflict if the object no longer has the resourceVersion and UID of live.
	Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error)
	// Update replaces the whole object, and fails with Conflict if it no longer has the resourceVersion of live. krop uses it to
	// remove its labels from an object.
	Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error)
	// Delete deletes the object, and says whether it is gone. Otherwise, something may hold it. It fails with Conflict if the object does
	// not meet the preconditions.
	Delete(ctx context.Context, object Object, only DeleteOptions) (gone bool, err error)
	// Log returns at most limit bytes of the answer to a query for a Pod's log. Logs are never cached.
	Log(ctx context.Context, pod Object, query url.Values, limit int64) ([]byte, error)
}

// WriteOptions apply to one write.
type WriteOptions struct {
	// FieldManager is the instance's own: v1alpha1.FieldManagerPrefix and its UID.
	FieldManager string
	// DryRun asks for the answer without the effect.
	DryRun bool
	// Strict rejects fields that the kind lacks, which a Create would drop. An Apply always rejects them.
	Strict bool
	// Disown are fields that the manager no longer owns after an Apply. They keep their values. May be nil.
	Disown *fieldpath.Set
	// TakeOver makes the manager the only owner of the fields of an Apply, also of those whose values stay.
	TakeOver bool
	// Spared are fields that an Apply never takes from other managers, although desired lacks them. May be nil.
	Spared *fieldpath.Set
	// Warn gets the warnings of the API server. May be nil.
	Warn func(text string)
}

// ListOptions say which objects a List reads, and who gets them.
type ListOptions struct {
	Labels labels.Selector
	// Fields is a field selector; empty for all objects.
	Fields string
	Limit  int
	// Hides leaves objects out, and may be nil. They count towards no bound: else their owners could make the List fail, and its reader
	// could count them.
	Hides func(metav1.Object) bool
	// Visit gets the objects in place of the caller, unless it is nil. None is kept, so the bounds apply to each page.
	Visit func(*unstructured.Unstructured)
	// ReadFeed is for a reader that keeps its own index, and may be nil. A host calls it in place of listing. Other planes have no feed.
	ReadFeed func(context.Context, Feed) error
	// TrustsWatch lets the result lack objects while the consumer changes their claim. That takes one request instead of three, since
	// the watch of bindings says whether the claim is applied. Nothing may be deleted because of such a list.
	TrustsWatch bool
}

// Deliver gives objects to Visit, and returns those that the List has to return.
func (o ListOptions) Deliver(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	if o.Visit == nil {
		return objects
	}
	for _, object := range objects {
		o.Visit(object)
	}
	return nil
}

// DeleteOptions are those of one Delete.
type DeleteOptions struct {
	metav1.Preconditions
	// Wave is when a group of deletes began that share one check of a host's identity; zero for a single one. The delete must have a
	// UID as its precondition: then it fails on a cluster that takes the host's place after the check.
	Wave time.Time
}

// Planes gives the plane that a target means for an instance.
type Planes interface {
	// For fails with ErrNoHost if the target is the host and none is configured.
	For(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (Plane, error)
	// OnHost returns the planes in which the target host is one of a provider's Hosts. A key without a name changes nothing.
	OnHost(host v1alpha1.HostKey) Planes
}

// ErrNoHost says that krop was started without a host cluster. Its text is for everybody to read.
var ErrNoHost = errors.New("it was started without a host cluster; its administrator can name one by --host-kubeconfig or --host-in-cluster")

// Sources watches all children of an export's instances, and the objects that the instances only refer to.
type Sources interface {
	// Watch lists and then watches, until ctx ends, the objects of gvr on the target's plane that carry the blueprint's label: on the
	// consumer plane those of all consumers of the export. It resumes after cuts by listing anew, and calls handle for every object that
	// was added, modified or deleted, from one goroutine. The object must not be changed. One that has gone during a cut has only its
	// identity and krop's labels. A DELETED event is a hint: Find tells whether the object is gone. It returns nil when ctx ends, and
	// ErrNoHost at once. After each list, handle is called with Bookmark and nil. Each shard has its own lists, as has each namespace to
	// which a host is confined.
	Watch(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, blueprintLabel string, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error
	// WatchAll is Watch for all objects of gvr, whoever wrote them. After the first list of each shard, handle is called with
	// Bookmark and nil.
	WatchAll(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, gvr schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error
	// SourcesOn is like Planes.OnHost.
	SourcesOn(host v1alpha1.HostKey) Sources
}
