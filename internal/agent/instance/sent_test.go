package instance

import (
	"fmt"
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// withInput has a Store that reads the sent ConfigMap "input".
func withInput(t *testing.T) *scene {
	s := newScene(t)
	s.binding.RelatedResources = []api.RelatedResource{{Resource: "configmaps", Name: "input"}}
	s.local.addConfigMap("input", "one")
	s.local.addStore("a", "one")
	s.sync("")
	s.reads("a", "input")
	return s
}

// reads takes the empty name for a selector.
func (s *scene) reads(store, name string) {
	s.Helper()
	s.remote.patch(stores, store, fmt.Sprintf("status: {composition: {references: [{target: consumer, resource: configmaps, name: %q}]}}", name), "status")
}

func (s *scene) sent() *Sent {
	return &Sent{
		Cluster: s.kind.Cluster, Workspace: s.kind.Workspace, Kinds: []*Kind{s.kind}, Resource: api.ConfigMaps,
		Source: Key{Namespace: s.local.namespace, Name: "input"}, Copy: s.remote.get(api.ConfigMaps, "input"),
	}
}

func TestNoTokenAndNoUnlistedObjectIsSent(t *testing.T) {
	s := withInput(t)
	s.binding.RelatedResources = append(s.binding.RelatedResources, api.RelatedResource{Resource: "secrets", Name: "token"})
	s.local.add(api.Secrets, tokenSecret)
	s.local.addConfigMap("unlisted", "one")
	s.sync("")
	s.remote.has(api.ConfigMaps, "input", "one")
	s.remote.has(api.Secrets, "token", absent)
	s.remote.has(api.ConfigMaps, "unlisted", absent)
}

func TestASentObjectOverwritesNoneOfAnotherCluster(t *testing.T) {
	s := withInput(t)
	s.remote.annotate(api.ConfigMaps, "input", api.AnnotationClusterUID, "another")
	s.local.patch(api.ConfigMaps, "input", "data: {text: two}")
	s.sync(api.ReasonCopyFailed)
	s.remote.has(api.ConfigMaps, "input", "one")
}

func TestANewInstanceDoesNotReadWhatAnEarlierNamespaceHasSent(t *testing.T) {
	s := withInput(t)
	s.local.delete(api.ConfigMaps, "input")
	s.remote.annotate(api.ConfigMaps, "input", api.AnnotationOrigin, "cluster/earlier")
	s.local.addStore("b", "one")
	s.syncKey(Key{Namespace: s.local.namespace, Name: "b"}, api.ReasonCopyFailed)
	s.remote.has(stores, "b", absent)
}

func TestARestoredSourceOverwritesACopyInUseOnlyAfterAConfirmation(t *testing.T) {
	for name, mark := range map[string]struct{ key, value string }{
		"etcd was restored":    {api.AnnotationSourceVersion, "999999999"},
		"the source was lost":  {api.AnnotationSourceVersion, sourceLost},
		"the namespace is new": {api.AnnotationOrigin, "cluster/earlier"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withInput(t)
			s.remote.patch(api.ConfigMaps, "input", "data: {text: newer}")
			s.remote.annotate(api.ConfigMaps, "input", mark.key, mark.value)
			question := s.sync(api.ReasonCopyFailed)
			s.remote.has(api.ConfigMaps, "input", "newer")

			s.local.annotate(api.ConfigMaps, "input", api.AnnotationConfirm, answerTo(question))
			s.sync("")
			s.remote.has(api.ConfigMaps, "input", "one")
		})
	}
}

func TestARestoredSourceOverwritesACopyThatIsKnownToHaveNoReader(t *testing.T) {
	s := withInput(t)
	s.reads("a", "other")
	s.remote.patch(api.ConfigMaps, "input", "data: {text: newer}")
	s.remote.annotate(api.ConfigMaps, "input", api.AnnotationSourceVersion, sourceLost)
	for failure, reason := range map[*apierrors.StatusError]api.Reason{
		errDown: api.ReasonSyncFailed, errNotServed: api.ReasonCopyFailed, errForbidden: api.ReasonCopyFailed,
	} {
		s.remote.fail(http.MethodGet, "/stores", failure)
		s.sync(reason)
		s.remote.has(api.ConfigMaps, "input", "newer")
	}
	s.remote.intercept = nil
	s.sync("")
	s.remote.has(api.ConfigMaps, "input", "one")
}

func TestASentCopyOutlastsItsSourceWhileItMayBeNeeded(t *testing.T) {
	for name, change := range map[string]func(*scene){
		"the source is back":      func(s *scene) { s.local.addConfigMap("input", "two") },
		"the source is unread":    func(s *scene) { s.local.fail(http.MethodGet, "/input", errForbidden) },
		"the namespace is unread": func(s *scene) { s.local.fail(http.MethodGet, s.local.namespace, errDown) },
		"the readers are unread":  func(s *scene) { s.remote.fail(http.MethodGet, "/stores", errDown) },
		"the namespace ends":      func(s *scene) { s.local.delete(api.Namespaces, s.local.namespace) },
		"the namespace is new":    func(s *scene) { s.remote.annotate(api.ConfigMaps, "input", api.AnnotationOrigin, "cluster/earlier") },
		"a protected reader":      func(s *scene) { s.remote.annotate(stores, "a", krop.AnnotationProtected, "true") },
		"a forgotten reader":      func(s *scene) { s.local.lose() },
		"a forgotten API":         func(s *scene) { s.kind.Resource = api.Secrets },
		"a held reader":           func(s *scene) { s.rewind("spec: {text: two}") },
		"a reader that has recovered from a restore": func(s *scene) {
			s.rewind("metadata: {labels: {later: label}}")
			s.sync("")
		},
		"a selector in the workspace": func(s *scene) {
			s.remote.addStore("b", "one")
			s.reads("b", "")
		},
		"a parent in the workspace": func(s *scene) {
			s.remote.addStore("b", "one")
			s.remote.lists(stores, "b", s.remote.addStore("inner", "one"))
		},
		"a reader on the second page": func(s *scene) {
			for i := range readersPage {
				s.remote.addStore(fmt.Sprint("idle", i), "one")
			}
			s.remote.addStore("last", "one")
			s.reads("last", "input")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := withInput(t)
			s.local.delete(api.ConfigMaps, "input")
			if isObsolete, err := s.sent().IsObsolete(t.Context()); !isObsolete {
				t.Fatalf("the copy stays after a plain deletion: %v", err)
			}
			change(s)
			sent, fails := s.sent(), s.local.intercept != nil || s.remote.intercept != nil
			for range 2 { // the second call knows the reader
				if isObsolete, err := sent.IsObsolete(t.Context()); isObsolete || (err != nil) != fails {
					t.Fatalf("obsolete: %t, error: %v", isObsolete, err)
				}
			}
		})
	}
}

func TestACopyThatWasSentAgainIsNotDropped(t *testing.T) {
	s := withInput(t)
	earlier := s.sent()
	s.local.patch(api.ConfigMaps, "input", "data: {text: two}")
	s.sync("")
	must(t, earlier.Drop(t.Context()))
	s.remote.has(api.ConfigMaps, "input", "two")
	must(t, s.sent().Drop(t.Context()))
	s.remote.has(api.ConfigMaps, "input", absent)
}
