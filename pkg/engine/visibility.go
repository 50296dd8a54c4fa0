package engine

import (
	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file says which objects an instance's selectors find on the shared host, where all providers have krop's rights.
//
// It needs only an object's own metadata, since the name of an isolated namespace says whose it is. So it costs no request, and no
// failed read can hide an object.

// VisibleList is a read with a selector.
type VisibleList struct {
	// Reader is the instance that reads.
	Reader v1alpha1.InstanceKey
	Target v1alpha1.Target
	// Host is the provider's Host; empty for the shared one.
	Host     string
	Resource schema.GroupResource
}

func (l VisibleList) isOnSharedHost() bool { return l.Target == v1alpha1.TargetHost && l.Host == "" }

// Hides says whether the list leaves out an object, which then counts as absent.
func (l VisibleList) Hides(object metav1.Object) bool {
	if !l.isOnSharedHost() {
		return false
	}
	own := Isolation{Provider: l.Reader.Export.Cluster, Consumer: l.Reader.Cluster}
	if IsOfOtherProvider(object, own.Provider) {
		return true
	}
	isMarked := namesProvider(object)
	namespace := object.GetNamespace()
	if l.Resource == corev1.Resource("namespaces") {
		namespace = object.GetName()
		isMarked = isMarked || object.GetLabels()[v1alpha1.LabelIsolatedProvider] == own.Provider.String()
	}
	return IsIsolatedNamespace(namespace) && !own.Has(namespace) && !isMarked
}

// namesProvider says whether an object has the marks of any provider: to a reader without a workspace, each is another one.
func namesProvider(object metav1.Object) bool { return IsOfOtherProvider(object, "") }

// IsOfProvider says whether an object has the marks of this provider, and of no other.
func IsOfProvider(object metav1.Object, own logicalcluster.Name) bool {
	return namesProvider(object) && !IsOfOtherProvider(object, own)
}

// Filter is Hides, or nil if nothing can be hidden. A plane's VisibleList applies it while it reads, so that hidden objects count towards no limit.
func (l VisibleList) Filter() func(metav1.Object) bool {
	if !l.isOnSharedHost() {
		return nil
	}
	return l.Hides
}
