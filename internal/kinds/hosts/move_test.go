package hosts

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

const moveRequest = `{"export": "stores.example.org", "cluster": "consumer", "name": "a", "uid": "earlier"}`

func TestAMoveIsOnlyForTheProvidersOwnInstanceWithThatUID(t *testing.T) {
	s := start(t)
	s.place("a", "us", nil)
	err := s.update(func(host *unstructured.Unstructured) { v1alpha1.Annotate(host, v1alpha1.AnnotationMove, moveRequest) })
	s.rejects(err, apierrors.IsBadRequest, "another instance has its name")

	foreign := &v1alpha1.Host{ObjectMeta: metav1.ObjectMeta{Name: "eu", Annotations: map[string]string{v1alpha1.AnnotationCluster: "another"}}}
	_, err = s.Mover.Begin(s.ctx, foreign, wire.MoveRequest{Export: stores.Name, Cluster: "consumer", Name: "a"}, false)
	s.rejects(err, apierrors.IsBadRequest, "not served")
}

// A blueprint may compose a Host from a consumer's values.
func TestAWriteThatChangesAHostCannotAskForAMove(t *testing.T) {
	s := start(t)
	for _, field := range [][]string{{"spec", "identity"}, {"metadata", "annotations", "hash"}} {
		err := s.update(func(host *unstructured.Unstructured) {
			v1alpha1.Annotate(host, v1alpha1.AnnotationMove, moveRequest)
			s.must(unstructured.SetNestedField(host.Object, "changed", field...))
		})
		s.rejects(err, apierrors.IsBadRequest, "only for the command krop move")
	}
}
