package kind

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/warning"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const clusterAnnotation = logicalcluster.AnnotationKey

// finalizerElement is krop's finalizer as an element of a set of field paths.
var finalizerElement = value.NewValueInterface(v1alpha1.Finalizer)

// collectorFinalizers are removed by a garbage collector that never sees these kinds: an object with one could never be deleted.
// krop's own finalizer does what they are for.
var collectorFinalizers = sets.New(metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents)

type internalKey struct{}

// WithInternal marks a write as krop's own: it may set, change and remove reserved metadata. Never
// derive it from a user's request before that request has been admitted.
func WithInternal(ctx context.Context) context.Context {
	return context.WithValue(ctx, internalKey{}, true)
}

func isInternal(ctx context.Context) bool {
	internal, _ := ctx.Value(internalKey{}).(bool)
	return internal
}

// Reserved says whether a label, annotation or finalizer belongs to krop or to kcp's claims: users
// can't add, change or remove it. krop sets kcp.io/cluster at every write.
func Reserved(key string) bool {
	return strings.HasPrefix(key, v1alpha1.Prefix) || strings.HasPrefix(key, v1alpha1.LabelPrefixClaims)
}

// reservation keeps reserved metadata as it is stored. A write that differs gets a warning and no error: people apply what they
// once read, and replace objects with files that have no finalizers.
type reservation struct {
	allowed sets.Set[string] // what users may write although it is reserved
}

func (r reservation) keeps(key string) bool { return Reserved(key) && !r.allowed.Has(key) }

// forAnnotations is the reservation of annotations. The consumer's cluster is a label of children; as an annotation of
// the same name it is for expressions only, and never stored.
func (r reservation) forAnnotations() reservation {
	return reservation{allowed: r.allowed.Difference(sets.New(v1alpha1.AnnotationConsumerCluster))}
}

// apply makes object's reserved metadata that of old, which is nil on create.
func (r reservation) apply(ctx context.Context, object, old metav1.Object) {
	if !isInternal(ctx) {
		var labels, annotations map[string]string
		var finalizers []string
		if old != nil {
			labels, annotations, finalizers = old.GetLabels(), old.GetAnnotations(), old.GetFinalizers()
		} else if names, has := object.GetAnnotations()[v1alpha1.AnnotationKeptNames]; has {
			annotations = map[string]string{v1alpha1.AnnotationKeptNames: names} // only a create sets it: a change would replace children
		}
		if kept, changed := r.keepValues(object.GetLabels(), labels); len(changed) > 0 {
			sent := object.GetLabels() // a file doesn't have the labels of claims
			object.SetLabels(kept)
			warnReserved(ctx, "labels", slices.DeleteFunc(changed, func(key string) bool { _, named := sent[key]; return !named }))
		}
		if kept, changed := r.forAnnotations().keepValues(object.GetAnnotations(), annotations); len(changed) > 0 {
			object.SetAnnotations(kept)
			warnReserved(ctx, "annotations", changed)
		}
		if kept, changed := r.keepElements(object.GetFinalizers(), finalizers); len(changed) > 0 {
			object.SetFinalizers(kept)
			if old != nil && old.GetDeletionTimestamp() == nil { // until then, leaving one out is no attempt to remove it
				changed = slices.DeleteFunc(changed, sets.New(finalizers...).Has)
			}
			warnReserved(ctx, "finalizers", changed)
		}
	}
	dropCollectorFinalizers(object)
}

// keepValues returns sent with the reserved keys as in stored, and the keys for which that makes a difference.
func (r reservation) keepValues(sent, stored map[string]string) (kept map[string]string, changed []string) {
	kept = map[string]string{}
	for key, value := range sent {
		if !r.keeps(key) {
			kept[key] = value
		} else if was, exists := stored[key]; !exists || was != value {
			changed = append(changed, key)
		}
	}
	for key, value := range stored {
		if !r.keeps(key) {
			continue
		}
		kept[key] = value
		if _, exists := sent[key]; !exists {
			changed = append(changed, key)
		}
	}
	slices.Sort(changed)
	return kept, changed
}

// keepElements is keepValues for a list, whose order it keeps.
func (r reservation) keepElements(sent, stored []string) (kept, changed []string) {
	for _, element := range sent {
		if r.keeps(element) && !slices.Contains(stored, element) {
			changed = append(changed, element)
		} else {
			kept = append(kept, element)
		}
	}
	for _, element := range stored {
		if r.keeps(element) && !slices.Contains(sent, element) {
			kept, changed = append(kept, element), append(changed, element)
		}
	}
	return kept, changed
}

func warnReserved(ctx context.Context, where string, keys []string) {
	if len(keys) == 0 {
		return
	}
	warning.AddWarning(ctx, "", fmt.Sprintf("metadata.%s: %s can't be written by users and was left as it was", where, strings.Join(keys, ", ")))
}

func dropCollectorFinalizers(object metav1.Object) {
	finalizers := object.GetFinalizers()
	kept := slices.DeleteFunc(slices.Clone(finalizers), collectorFinalizers.Has)
	if len(kept) != len(finalizers) {
		object.SetFinalizers(kept)
	}
}

// stampCluster sets the logical cluster that the object belongs to, whatever the client has sent.
func stampCluster(ctx context.Context, object metav1.Object) {
	cluster, ok := etcd.ClusterFrom(ctx)
	if ok && object.GetAnnotations()[clusterAnnotation] != cluster.String() { // without a cluster, nothing can be stored
		v1alpha1.Annotate(object, clusterAnnotation, cluster.String())
	}
}

// ClaimLabels returns the labels that an object of a cluster is to be stored with: those that it has, with kcp's
// labels of claims brought up to date. It returns its argument if they are, and never changes it. kcp's admission, which sets
// these labels for other kinds, never runs for these: without them, an object could not be the child of another blueprint's
// instance. Nil means that no export sees the objects through a claim.
type ClaimLabels func(cluster logicalcluster.Name, resource schema.GroupResource, labels map[string]string) map[string]string

// stamp sets the labels at every write. It changes nothing but metadata, so the generation stays.
func (l ClaimLabels) stamp(ctx context.Context, k *Kind, object metav1.Object) {
	if cluster, ok := etcd.ClusterFrom(ctx); ok && l != nil {
		object.SetLabels(l(cluster, k.GVR().GroupResource(), object.GetLabels()))
	}
}

// Labels are those that an object of the cluster with these labels is stored with.
func (s *Store) Labels(cluster logicalcluster.Name, labels map[string]string) map[string]string {
	if s.claimLabels == nil {
		return labels
	}
	return s.claimLabels(cluster, s.Kind.GVR().GroupResource(), labels)
}

// unowned is a filter of fields that users don't own even if they write them: those of reset, and labels of claims. A client
// that sends back what it has read would otherwise keep labels that are no longer right.
type unowned struct {
	reset fieldpath.Filter
}

// Filter implements fieldpath.Filter.
func (u unowned) Filter(fields *fieldpath.Set) *fieldpath.Set {
	kept := u.reset.Filter(fields)
	claimed := fieldpath.NewSet()
	kept.WithPrefix(metadataElement).WithPrefix(labelsElement).Members.Iterate(func(label fieldpath.PathElement) {
		if label.FieldName != nil && strings.HasPrefix(*label.FieldName, v1alpha1.LabelPrefixClaims) {
			claimed.Insert(fieldpath.Path{metadataElement, labelsElement, label})
		}
	})
	if claimed.Empty() {
		return kept
	}
	return kept.Difference(claimed)
}

var (
	metadataElement = fieldpath.FieldNameElement("metadata")
	labelsElement   = fieldpath.FieldNameElement("labels")
)
