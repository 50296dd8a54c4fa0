package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/plane"
)

// annotationMovedTo, on a claim or a composite, has the key of the outermost instance that gets its resources.
const annotationMovedTo = v1alpha1.Prefix + "moved-to"

// Crossplane's names.
const (
	annotationPaused          = "crossplane.io/paused"
	annotationDeletionAttempt = "usage.crossplane.io/deletion-attempt-with-policy"
	labelInUse                = "crossplane.io/in-use"
	composedManagerPrefix     = "apiextensions.crossplane.io/composed"
	connectionSecretType      = "connection.crossplane.io/v1alpha1"
	crossplaneLease           = "crossplane-leader-election-core"
)

// longestReconcile is Crossplane's timeout for one pass over a composite.
const longestReconcile = 2 * time.Minute

var secrets = corev1.SchemeGroupVersion.WithResource("secrets")

func isCrossplanesFinalizer(name string) bool {
	return name == "finalizer.apiextensions.crossplane.io" || name == "composite.apiextensions.crossplane.io"
}

// hostCluster is the cluster in which Crossplane or api-syncagent runs.
type hostCluster struct {
	identity types.UID
	objects  dynamic.Interface
	typed    kubernetes.Interface
	mapper   meta.RESTMapper
}

func connectHost(ctx context.Context, config *rest.Config) (_ *hostCluster, err error) {
	h, config := &hostCluster{}, rest.CopyConfig(config)
	config.QPS = -1                           // the command sends one request at a time
	config.WarningHandler = rest.NoWarnings{} // they are about what Crossplane has written, such as the names of its finalizers
	if h.objects, err = dynamic.NewForConfig(config); err != nil {
		return nil, err
	}
	if h.typed, err = kubernetes.NewForConfig(config); err != nil {
		return nil, err
	}
	h.mapper = restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(h.typed.Discovery()))
	mark, err := h.objects.Resource(logicalClusters).Get(ctx, "cluster", metav1.GetOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		mark, err = h.objects.Resource(corev1.SchemeGroupVersion.WithResource("namespaces")).Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	}
	if err != nil {
		return nil, fmt.Errorf("identifying the cluster at %s: %w", config.Host, err)
	}
	h.identity = mark.GetUID()
	return h, nil
}

// parse reads TYPE or TYPE/NAME.
func (h *hostCluster) parse(text, namespace string) (location, error) {
	resource, name, isNamed := strings.Cut(text, "/")
	if isNamed && name == "" {
		return location{}, errors.New("expected TYPE/NAME or TYPE")
	}
	gvk, err := h.mapper.KindFor(schema.ParseGroupResource(resource).WithVersion(""))
	if meta.IsNoMatchError(err) {
		return location{}, fmt.Errorf("the host has no resource type %q: check the spelling and --host-kubeconfig", resource)
	} else if err != nil {
		return location{}, err
	}
	return h.locate(gvk, namespace, name)
}

// locate prefers the given version. It ignores the namespace for a cluster-scoped kind.
func (h *hostCluster) locate(gvk schema.GroupVersionKind, namespace, name string) (location, error) {
	mapping, err := h.mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	if meta.IsNoMatchError(err) {
		mapping, err = h.mapper.RESTMapping(gvk.GroupKind())
	}
	if err != nil {
		return location{}, err
	}
	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		namespace = ""
	}
	return location{v1alpha1.TargetHost, mapping.Resource, namespace, name}, nil
}

func (h *hostCluster) at(l location) dynamic.ResourceInterface {
	return h.objects.Resource(l.Resource).Namespace(l.Namespace)
}

// hostObject is an object that was just read.
type hostObject struct {
	*original
	live *unstructured.Unstructured
}

// find returns nil if there is no such object.
func (h *hostCluster) find(ctx context.Context, gvk schema.GroupVersionKind, namespace, name string) (*hostObject, error) {
	at, err := h.locate(gvk, namespace, name)
	if err != nil {
		return nil, err
	}
	live, err := h.at(at).Get(ctx, name, metav1.GetOptions{})
	if plane.IsGone(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return &hostObject{originalOf(at.Resource, live), live}, nil
}

// current returns nil if the object or its kind is gone, or if another object has its name.
func (h *hostCluster) current(ctx context.Context, o *original) (*hostObject, error) {
	found, err := h.find(ctx, o.gvk(), o.Namespace, o.Name)
	if meta.IsNoMatchError(err) || found != nil && found.Metadata.UID != o.Metadata.UID {
		return nil, nil
	}
	return found, err
}

// edit writes only if the object still exists, and changes.
func (h *hostCluster) edit(ctx context.Context, o *original, change func(*unstructured.Unstructured) error) error {
	return retry.OnConflict(retry.DefaultRetry, func() error {
		found, err := h.current(ctx, o)
		if found == nil {
			return err
		}
		next := found.live.DeepCopy()
		if err := change(next); err != nil || equality.Semantic.DeepEqual(originalOf(found.Resource, next).Metadata, found.Metadata) {
			return err
		}
		_, err = h.at(found.location).Update(ctx, next, metav1.UpdateOptions{FieldManager: fieldManager})
		return err
	})
}

// runsCrossplane looks for its leader, and for the pods of its chart.
func (h *hostCluster) runsCrossplane(ctx context.Context) (bool, error) {
	held, err := h.typed.CoordinationV1().Leases("").List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + crossplaneLease})
	if err != nil {
		return false, err
	}
	for i := range held.Items {
		if lease := held.Items[i].Spec; lease.HolderIdentity != nil && *lease.HolderIdentity != "" && lease.RenewTime != nil &&
			time.Since(lease.RenewTime.Time) < longestReconcile {
			return true, nil
		}
	}
	pods, err := h.typed.CoreV1().Pods("").List(ctx, metav1.ListOptions{LabelSelector: "app=crossplane", FieldSelector: "status.phase=Running"})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil && len(pods.Items) > 0, err
}

// machinery has Crossplane's own fields of claims and composites.
type machinery struct {
	Spec struct {
		ResourceRef  *corev1.ObjectReference  `json:"resourceRef"`
		ClaimRef     *corev1.ObjectReference  `json:"claimRef"`
		ResourceRefs []corev1.ObjectReference `json:"resourceRefs"`
		Secret       corev1.SecretReference   `json:"writeConnectionSecretToRef"`
		Crossplane   *struct {
			ResourceRefs []corev1.ObjectReference `json:"resourceRefs"`
		} `json:"crossplane"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

func (o *hostObject) machinery() (fields machinery, err error) {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.live.Object, &fields); err != nil {
		return fields, fmt.Errorf("%s is no claim or composite: %w", o, err)
	}
	if modern := fields.Spec.Crossplane; modern != nil {
		fields.Spec.ResourceRefs, fields.Spec.ResourceRef, fields.Spec.ClaimRef = modern.ResourceRefs, nil, nil
	}
	return fields, nil
}

func (o *hostObject) text(path ...string) string {
	text, _, _ := unstructured.NestedString(o.live.Object, path...)
	return text
}

func (o *hostObject) isComposite() bool {
	fields, err := o.machinery()
	return err == nil && fields.Spec.ResourceRefs != nil || slices.ContainsFunc(o.Metadata.Finalizers, isCrossplanesFinalizer)
}

func (o *hostObject) isUsage() bool {
	group := o.Resource.Group
	return (group == "apiextensions.crossplane.io" || group == "protection.crossplane.io") && (o.Kind == "Usage" || o.Kind == "ClusterUsage")
}

func removeAnnotation(object *unstructured.Unstructured, key string) {
	unstructured.RemoveNestedField(object.Object, "metadata", "annotations", key)
}
