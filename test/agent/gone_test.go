package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// cleanUpAfter takes the API away, and then deletes an instance, a namespace and the definition.
func (s *scene) cleanUpAfter(takeAway func()) {
	s.connect()
	s.ready("a", "")
	s.ready("b", "")
	other := newScene(s.t, s.name, s.name+"-other")
	other.ready("protected", "")
	other.local.annotate("protected", krop.AnnotationProtected, `"true"`)
	takeAway()
	s.awaitBinding("False/")
	must(s.t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.local.awaitStore("b", condition("Ready", "False/"))
	must(s.t, s.local.delete(api.Namespaces, s.name))
	s.local.awaitGone(api.Namespaces, s.name)
	must(s.t, s.local.delete(api.Definitions, s.api()))
	s.local.awaitGone(api.Definitions, s.api())
}

// It runs alone, since it binds an API again.
func TestLongObjectsOfAnUnboundAPICanBeDeleted(t *testing.T) {
	must(t, offer(t.Context(), "unserved", "stores"))
	s := newScene(t, "unserved", "unserved")
	s.cleanUpAfter(func() { s.remote.prints("delete", "apibinding", s.name, "--cascade=orphan") })
	s.remote.has(api.Secrets, "a-login")

	must(t, offer(t.Context(), s.name, "stores"))
	s.local.await(api.ClusterBindings, s.name, s.listsAsForgotten(s.remote.awaitStore("a"), s.remote.awaitStore("b")))
}

func TestLongObjectsOfAWithdrawnAPICanBeDeleted(t *testing.T) {
	s := own(t, "withdrawn")
	s.cleanUpAfter(func() {
		provider := side{t: t, user: testbed.Provider}
		provider.prints("annotate", "rgd", s.name, krop.AnnotationForceDelete+"=true")
		provider.prints("delete", "rgd", s.name, "--timeout="+patience.String())
	})
	s.remote.prints("delete", "apibinding", s.name)
}

func TestLongObjectsOfAForbiddenAPICanBeDeleted(t *testing.T) {
	s := own(t, "no-right")
	s.cleanUpAfter(func() {
		role := "clusterrole/krop-agent:" + s.name
		groups := strings.Fields(s.remote.prints("get", role, "--output=jsonpath={.rules[*].apiGroups}"))
		at := slices.Index(groups, fmt.Sprintf("[%q]", s.remote.stores.Group))
		s.remote.prints("patch", role, "--type=json", fmt.Sprintf(`--patch=[{"op": "remove", "path": "/rules/%d"}]`, at))
	})
	s.remote.hasStore("a", field(nil, "metadata", "deletionTimestamp"))
}

// TestLongAnOutageProvesNoAbsence runs alone, since it stops krop.
func TestLongAnOutageProvesNoAbsence(t *testing.T) {
	s := newScene(t, sharedAPI, "krop-down")
	s.ready("a", "")
	s.ready("left", "")
	left := s.remote.hasStore("left")
	func() {
		must(t, bed.Krop.Stop())
		defer func() { must(t, bed.Krop.Start(context.Background())) }()
		s.awaitBinding("False/")
		for _, name := range []string{"a", "left"} {
			must(t, s.local.delete(s.local.stores, name))
			s.local.awaitStore(name, condition("Ready", "False/"), field(krop.SummaryDeleting, "status", "state"))
		}
		s.local.annotate("left", api.AnnotationDeletionPolicy, "Orphan")
		s.local.awaitGone(s.local.stores, "left")
	}()
	s.awaitBinding("True/")
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")
	s.remote.lacks(api.Secrets, "a-login")
	s.remote.hasStore("left", alive(left))
}
