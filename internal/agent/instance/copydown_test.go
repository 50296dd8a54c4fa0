package instance

import (
	"fmt"
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

const tokenSecret = `{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,
  metadata: {name: token, annotations: {kubernetes.io/service-account.name: default}}}`

// withCopy has a Store whose child, the ConfigMap "settings", is on both sides.
func withCopy(t *testing.T) *scene {
	s := synced(t)
	s.remote.lists(stores, "a", s.remote.addConfigMap("settings", "one"))
	s.sync("")
	s.local.has(api.ConfigMaps, "settings", "one")
	return s
}

func TestNoTokenAndNoChildOfAnotherNamespaceIsCopied(t *testing.T) {
	s := synced(t)
	neighbour, remoteNeighbour := newSide(t, s.local.namespace+"-b"), newSide(t, s.remote.namespace+"-b")
	s.remote.lists(stores, "a", s.remote.addConfigMap("settings", "one"), remoteNeighbour.addConfigMap("elsewhere", "one"),
		s.remote.add(api.Secrets, tokenSecret),
		s.remote.add(api.Secrets, "{apiVersion: v1, kind: Secret, type: bootstrap.kubernetes.io/token, metadata: {name: bootstrap}}"))
	s.sync("")
	s.local.has(api.ConfigMaps, "settings", "one")
	s.local.has(api.Secrets, "token", absent)
	s.local.has(api.Secrets, "bootstrap", absent)
	s.local.has(api.ConfigMaps, "elsewhere", absent)
	neighbour.has(api.ConfigMaps, "elsewhere", absent)
}

func TestAnObjectInThePlaceOfAChildIsNotCopied(t *testing.T) {
	s := withCopy(t)
	s.remote.delete(api.ConfigMaps, "settings")
	s.remote.addConfigMap("settings", "theirs")
	s.sync(api.ReasonSyncFailed)
	s.local.has(api.ConfigMaps, "settings", "one")
}

func TestAnObjectInThePlaceOfACopyIsNeitherOverwrittenNorDeleted(t *testing.T) {
	for name, metadata := range map[string]string{
		"a user's":           "labels: null, annotations: null",
		"another instance's": "annotations: {" + api.AnnotationCopyOf + ": stores.example.org/b}",
	} {
		t.Run(name, func(t *testing.T) {
			s := withCopy(t)
			s.local.patch(api.ConfigMaps, "settings", "{data: {text: theirs}, metadata: {ownerReferences: null, "+metadata+"}}")
			s.sync(api.ReasonCopyFailed)
			s.remote.lists(stores, "a")
			s.sync("")
			s.local.has(api.ConfigMaps, "settings", "theirs")
		})
	}
}

func TestCopiesStayWhileTheirNestedInstanceCannotBeRead(t *testing.T) {
	s := synced(t)
	s.remote.lists(stores, "a", s.remote.addStore("inner", "one"))
	s.remote.lists(stores, "inner", s.remote.addConfigMap("settings", "one"))
	s.sync("")
	for failure, reason := range map[*apierrors.StatusError]api.Reason{
		errDown: api.ReasonSyncFailed, errNotServed: api.ReasonSyncFailed, errForbidden: api.ReasonForbidden,
	} {
		s.remote.fail(http.MethodGet, "/inner", failure)
		s.sync(reason)
		s.local.has(api.ConfigMaps, "settings", "one")
	}
	s.remote.lists(stores, "a")
	s.sync("")
	s.local.has(api.ConfigMaps, "settings", absent)
}

func TestAClusterScopedInstanceCopiesOnlyIntoNamespacesThatAskForIt(t *testing.T) {
	s := newScene(t)
	s.kind.Resource = zones
	key := Key{Name: s.local.namespace}
	s.local.add(zones, "{apiVersion: example.org/v1, kind: Zone, metadata: {name: "+key.Name+"}}")
	s.kind.Bindings[0].Namespace = s.local.namespace
	s.syncKey(key, api.ReasonNotBound)
	s.kind.Bindings[0].Namespace = ""
	s.syncKey(key, "")

	s.remote.lists(zones, remotePrefix+key.Name, s.remote.addConfigMap("settings", "one"))
	s.syncKey(key, api.ReasonCopyFailed)
	s.local.has(api.ConfigMaps, "settings", absent)
	for _, step := range []struct{ label, want string }{{"true", "one"}, {"false", absent}} {
		s.local.patch(api.Namespaces, s.local.namespace, fmt.Sprintf("metadata: {labels: {%s: %q}}", api.LabelCopies, step.label))
		s.syncKey(key, "")
		s.local.has(api.ConfigMaps, "settings", step.want)
	}
}
