package instance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Quotas reads the ResourceQuotas of consumers' namespaces.
type Quotas interface {
	// In returns the quotas of a namespace. There are none if the consumer has not accepted the claim to read them.
	In(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, namespace string) ([]corev1.ResourceQuota, error)
}

// maxQuotas is how many quotas of a namespace krop reads. Kubernetes has no limit, and nobody needs more than a few.
const maxQuotas = 100

// quotaBackoff has the pauses between reads that fail, three seconds in all. Then the client is told to try again.
var quotaBackoff = wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Steps: 4}

// PlaneQuotas reads quotas through the consumer's plane, and remembers them for as long as namespaces. Safe for concurrent use.
type PlaneQuotas struct {
	planes plane.Planes
	claims registry.AcceptedClaims
	known  *cache.LRUExpireCache
	// reading lets creates that come together share one read.
	reading *sharedReads[[]corev1.ResourceQuota]
}

var _ Quotas = &PlaneQuotas{}

// NewPlaneQuotas remembers nothing yet.
func NewPlaneQuotas(planes plane.Planes, claims registry.AcceptedClaims) *PlaneQuotas {
	return &PlaneQuotas{planes: planes, claims: claims, known: cache.NewLRUExpireCache(maxNamespaces), reading: &sharedReads[[]corev1.ResourceQuota]{}}
}

// In implements Quotas.
func (q *PlaneQuotas) In(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, namespace string) ([]corev1.ResourceQuota, error) {
	if accepted, known := q.isAccepted(export, consumer); known && !accepted {
		return nil, nil
	}
	key := v1alpha1.InstanceKey{Export: export, Cluster: consumer, Name: namespace}
	unread := fmt.Sprintf("the quotas of namespace %q can't be read now", namespace)
	quotas, err := q.reading.do(ctx, key, unread, func(ctx context.Context) ([]corev1.ResourceQuota, error) {
		if found, ok := q.known.Get(key); ok {
			return found.([]corev1.ResourceQuota), nil
		}
		return q.readWithRetries(ctx, key, unread)
	})
	return copied(quotas), err
}

// readWithRetries remembers the quotas of the namespace that key names. unread is the message of a failure.
func (q *PlaneQuotas) readWithRetries(ctx context.Context, key v1alpha1.InstanceKey, unread string) ([]corev1.ResourceQuota, error) {
	export, consumer, namespace := key.Export, key.Cluster, key.Name
	for backoff := quotaBackoff; ; {
		quotas, err := q.read(ctx, export, consumer, namespace)
		denial, denied := plane.DeniedBy(err)
		switch accepted, _ := q.isAccepted(export, consumer); {
		case err == nil:
			q.known.Add(key, quotas, namespaceMemory)
			return quotas, nil
		case denied && !accepted && denial.Resource == v1alpha1.QuotaClaim.GroupResource():
			return nil, nil
		case !denied && !isWorthRepeating(err):
			return nil, registry.Unavailable(unread, err)
		case backoff.Steps == 0 || concurrent.Sleep(ctx, backoff.Step()) != nil:
			// Also after a timeout: kcp has just shown the namespace, so it is busy and not down.
			klog.FromContext(ctx).Info("something a request needs is unavailable", "reason", unread, "err", err)
			return nil, registry.TryAgain(unread)
		}
	}
}

// isAccepted asks the watch of bindings about the claim on quotas. If that lacks the claim on namespaces too, which creates need, it has
// probably not seen the binding yet.
func (q *PlaneQuotas) isAccepted(export v1alpha1.ExportKey, consumer logicalcluster.Name) (accepted, known bool) {
	claims := []v1alpha1.PermissionClaim{v1alpha1.QuotaClaim, {Resource: namespaceResource.Resource, Verbs: []string{"get"}}}
	missing, known := q.claims.Unaccepted(export, consumer, claims)
	isQuota := func(claim v1alpha1.PermissionClaim) bool { return claim.Resource == v1alpha1.QuotaClaim.Resource }
	return known && !slices.ContainsFunc(missing, isQuota), known && len(missing) < len(claims)
}

// isWorthRepeating is false for an incomplete read, which was repeated already, and for one that was refused to lower the load.
func isWorthRepeating(err error) bool {
	if errors.Is(err, plane.ErrIncomplete) || apierrors.IsTooManyRequests(err) || budget.IsBusy(err) {
		return false
	}
	return plane.IsTransient(err) || plane.IsNotServed(err)
}

func copied(quotas []corev1.ResourceQuota) []corev1.ResourceQuota {
	out := make([]corev1.ResourceQuota, len(quotas))
	for i := range quotas {
		quotas[i].DeepCopyInto(&out[i])
	}
	return out
}

func (q *PlaneQuotas) read(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, namespace string) ([]corev1.ResourceQuota, error) {
	at, err := q.planes.For(ctx, v1alpha1.TargetConsumer, export, consumer)
	if err != nil {
		return nil, err
	}
	objects, err := at.List(ctx, corev1.SchemeGroupVersion.WithResource("resourcequotas"), namespace, plane.ListOptions{Labels: labels.Everything(), Limit: maxQuotas, TrustsWatch: true})
	if err != nil {
		return nil, err
	}
	quotas := make([]corev1.ResourceQuota, len(objects))
	for i, object := range objects {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &quotas[i]); err != nil {
			return nil, err
		}
	}
	return quotas, nil
}

// countedFor is the status of a quota as if its controller had just counted the objects of a resource. kcp's controller doesn't know
// the instances of blueprints.
func countedFor(quota corev1.ResourceQuota, name corev1.ResourceName, count int64) corev1.ResourceQuotaStatus {
	return corev1.ResourceQuotaStatus{
		Hard: corev1.ResourceList{name: quota.Spec.Hard[name]}, Used: corev1.ResourceList{name: *resource.NewQuantity(count, resource.DecimalSI)},
	}
}
