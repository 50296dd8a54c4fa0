package instance

import (
	"context"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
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

// sharePatience is how long a create waits for another one's read. Then it reads by itself, and learns what that one waits for.
const sharePatience = 2 * time.Second

// PlaneQuotas reads quotas through the consumer's plane, and remembers them for as long as namespaces. Safe for concurrent use.
type PlaneQuotas struct {
	planes plane.Planes
	claims registry.AcceptedClaims
	known  *cache.LRUExpireCache
	// reading lets creates that come together share one read, which takes three requests to kcp.
	reading *registry.Locks
}

var _ Quotas = &PlaneQuotas{}

// NewPlaneQuotas remembers nothing yet.
func NewPlaneQuotas(planes plane.Planes, claims registry.AcceptedClaims) *PlaneQuotas {
	return &PlaneQuotas{planes: planes, claims: claims, known: cache.NewLRUExpireCache(maxNamespaces), reading: &registry.Locks{}}
}

// In implements Quotas.
func (q *PlaneQuotas) In(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, namespace string) ([]corev1.ResourceQuota, error) {
	missing, known := q.claims.Unaccepted(export, consumer, []v1alpha1.PermissionClaim{v1alpha1.QuotaClaim})
	if known && len(missing) > 0 {
		return nil, nil
	}
	key := v1alpha1.InstanceKey{Export: export, Cluster: consumer, Name: namespace}
	sharing, cancel := context.WithTimeout(ctx, sharePatience)
	defer cancel()
	if unlock, err := q.reading.Lock(sharing, key); err == nil {
		defer unlock()
	}
	if found, ok := q.known.Get(key); ok {
		return copied(found.([]corev1.ResourceQuota)), nil
	}
	quotas, err := q.read(ctx, export, consumer, namespace)
	if _, denied := plane.DeniedBy(err); denied {
		return nil, nil
	}
	if err != nil {
		return nil, registry.Unavailable(fmt.Sprintf("the quotas of namespace %q can't be read now", namespace), err)
	}
	q.known.Add(key, quotas, namespaceMemory)
	return copied(quotas), nil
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
	objects, err := at.List(ctx, corev1.SchemeGroupVersion.WithResource("resourcequotas"), namespace, labels.Everything(), maxQuotas)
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
