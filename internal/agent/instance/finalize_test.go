package instance

import (
	"errors"
	"net/http"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

func TestADeletionWaitsWhileAReadFails(t *testing.T) {
	for name, fault := range map[string]func(*scene){
		"krop is down":         func(s *scene) { s.remote.fail(http.MethodGet, "/a", errDown) },
		"the API is not bound": func(s *scene) { s.remote.fail(http.MethodGet, "/a", errNotServed) },
		"the definition":       func(s *scene) { s.local.fail(http.MethodGet, "/stores.example.org", errDown) },
		"a copy":               func(s *scene) { s.local.fail(http.MethodGet, "/settings", errDown) },
		"no connection":        func(s *scene) { s.kind.Workspace, s.kind.Problem = nil, api.Problem{Reason: api.ReasonSyncFailed} },
	} {
		t.Run(name, func(t *testing.T) {
			s := withCopy(t)
			working := *s.kind
			fault(s)
			s.local.delete(stores, "a")
			s.sync(api.ReasonSyncFailed)
			s.local.has(stores, "a", deleting)
			s.remote.has(stores, "a", "one")

			s.kind, s.local.intercept, s.remote.intercept = &working, nil, nil
			s.sync("")
			s.local.has(stores, "a", absent)
			s.remote.has(stores, "a", absent)
		})
	}
}

func TestADeletionLeavesAnInstanceThatIsKeptOrAnothers(t *testing.T) {
	for name, prepare := range map[string]func(*scene){
		"the policy Orphan":  func(s *scene) { s.local.annotate(stores, "a", api.AnnotationDeletionPolicy, "Orphan") },
		"a mistyped policy":  func(s *scene) { s.local.annotate(stores, "a", api.AnnotationDeletionPolicy, "orphan") },
		"kube-bind's policy": func(s *scene) { s.local.annotate(stores, "a", api.AnnotationKubeBindDeletionPolicy, "Orphan") },
		"the API is gone":    func(s *scene) { s.kind.Workspace, s.kind.IsGone = nil, true },
		"another cluster's":  func(s *scene) { s.remote.annotate(stores, "a", api.AnnotationClusterUID, "another") },
		"another object's":   func(s *scene) { s.remote.annotate(stores, "a", api.AnnotationObjectUID, "another") },
		"Orphan in an outage": func(s *scene) {
			s.local.annotate(stores, "a", api.AnnotationDeletionPolicy, "Orphan")
			s.remote.fail(http.MethodGet, "/a", errDown)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := synced(t)
			prepare(s)
			s.local.delete(stores, "a")
			s.sync("")
			s.local.has(stores, "a", absent)
			s.remote.has(stores, "a", "one")
		})
	}
}

func TestADeletionSparesAnInstanceThatWasJustReplaced(t *testing.T) {
	s := synced(t)
	s.local.delete(stores, "a")
	s.remote.before(http.MethodDelete, func() {
		s.remote.delete(stores, "a")
		s.remote.addStore("a", "theirs")
	})
	s.kind.Sync(t.Context(), Key{Namespace: s.local.namespace, Name: "a"}, &Memory{}, ignore)
	s.remote.has(stores, "a", "theirs")
}

func TestAProtectedInstanceOutlastsItsDeletionAndItsNamespace(t *testing.T) {
	for _, where := range []Side{InCluster, InWorkspace} {
		t.Run(string(where), func(t *testing.T) {
			s := synced(t)
			map[Side]*side{InCluster: s.local, InWorkspace: s.remote}[where].annotate(stores, "a", krop.AnnotationProtected, "true")
			s.local.delete(stores, "a") // no webhook was asked
			s.sync(api.ReasonDeletionRejected)
			s.local.has(stores, "a", deleting)

			s.local.delete(api.Namespaces, s.local.namespace)
			s.sync("")
			s.local.has(stores, "a", absent)
			s.remote.has(stores, "a", "one")
			if left := s.remote.get(stores, "a"); s.kind.Owns(left) || !krop.IsProtected(left) {
				t.Errorf("it is not released and protected: %v", left.GetAnnotations())
			}
		})
	}
}

func TestAnEndingNamespaceWaitsOnlyForUsersThatGoWithIt(t *testing.T) {
	s := synced(t)
	inUse := apierrors.NewConflict(stores.GroupResource(), "a", errors.New("it is in use"))
	details := inUse.ErrStatus.Details
	details.Causes = []metav1.StatusCause{{Type: krop.CauseTypeCanWait}}
	s.remote.fail(http.MethodDelete, "/a", inUse)
	s.local.delete(api.Namespaces, s.local.namespace)
	s.local.delete(stores, "a")
	s.sync(api.ReasonDeletionRejected)
	s.local.has(stores, "a", deleting)

	details.Causes = append(details.Causes, metav1.StatusCause{Type: wire.CauseTypeUserStays})
	s.sync("")
	s.local.has(stores, "a", absent)
	if s.kind.Owns(s.remote.get(stores, "a")) {
		t.Error("the instance is not released")
	}
}

func TestADeletionSendsTheLastDataPolicyButNoSpec(t *testing.T) {
	s := synced(t)
	s.local.annotate(stores, "a", krop.AnnotationDataPolicy, "Retain")
	s.local.patch(stores, "a", "spec: {text: two}")
	s.local.delete(stores, "a")
	var policy string
	s.remote.before(http.MethodDelete, func() {
		s.remote.has(stores, "a", "one")
		policy = s.remote.get(stores, "a").GetAnnotations()[krop.AnnotationDataPolicy]
	})
	s.sync("")
	if policy != "Retain" {
		t.Errorf("it is deleted with the data policy %q", policy)
	}
}

func TestCascadeOrphanOutlastsARefusalAndALaterDeletion(t *testing.T) {
	for name, first := range map[string]metav1.DeletionPropagation{
		"the finalizer tells": metav1.DeletePropagationOrphan,
		"only a copy tells":   metav1.DeletePropagationBackground,
	} {
		t.Run(name, func(t *testing.T) {
			s := withCopy(t)
			s.remote.annotate(stores, "a", krop.AnnotationProtected, "true")
			must(t, s.local.of(stores).Delete(t.Context(), "a", metav1.DeleteOptions{PropagationPolicy: &first}))
			if first == metav1.DeletePropagationOrphan {
				s.local.delete(api.ConfigMaps, "settings")
			} else {
				s.local.patch(api.ConfigMaps, "settings", "metadata: {ownerReferences: null}")
			}
			s.remote.patch(api.ConfigMaps, "settings", "data: {text: two}")
			s.sync(api.ReasonDeletionRejected)
			s.local.has(api.ConfigMaps, "settings", "two")
			if owners := s.local.get(api.ConfigMaps, "settings").GetOwnerReferences(); len(owners) > 0 {
				t.Errorf("the copy would go with %v", owners)
			}

			must(t, s.local.of(stores).Delete(t.Context(), "a", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}))
			s.remote.annotate(stores, "a", krop.AnnotationProtected, "false")
			s.sync("")
			s.remote.has(stores, "a", deleting)
			if got := s.remote.get(stores, "a").GetFinalizers(); !slices.Equal(got, []string{metav1.FinalizerOrphanDependents}) {
				t.Errorf("the workspace has got a deletion with %v", got)
			}
		})
	}
}

func TestAdmissionWritesNothingToTheWorkspace(t *testing.T) {
	s := synced(t)
	old, edited := s.local.get(stores, "a"), s.local.get(stores, "a")
	must(t, unstructured.SetNestedField(edited.Object, "two", "spec", "text"))
	for _, request := range []Request{{Old: old, Object: edited}, {Old: old}} {
		if rejection, unchecked := s.kind.Admit(t.Context(), request); rejection != nil || unchecked != nil {
			t.Fatal(rejection, unchecked)
		}
		s.remote.has(stores, "a", "one")
	}
}
