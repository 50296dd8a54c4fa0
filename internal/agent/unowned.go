package agent

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// unownedCopyChanged finds the instance of a copy that a restore has written without its owner.
func (s *session) unownedCopyChanged(object metav1.Object) {
	switch resource, name, isMarked := strings.Cut(object.GetAnnotations()[api.AnnotationCopyOf], "/"); {
	case !isMarked: // an older agent's
		s.queue.addNeighbours(object)
	case resource == s.kind.Resource.GroupResource().String():
		for _, namespace := range []string{object.GetNamespace(), metav1.NamespaceNone} { // the queue knows only the key of the API's scope
			s.queue.addKnown(instance.Key{Namespace: namespace, Name: name}, instance.InCluster, object)
		}
	}
}
