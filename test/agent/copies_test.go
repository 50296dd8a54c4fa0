package agent

import (
	"encoding/base64"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func password(text string) check {
	return field(base64.StdEncoding.EncodeToString([]byte(text)), "data", "password")
}

// writtenBefore relies on the cluster's one etcd, whose resourceVersions give the order of all writes.
func writtenBefore(t *testing.T, copied, instance *unstructured.Unstructured) {
	t.Helper()
	a, b := copied.GetResourceVersion(), instance.GetResourceVersion()
	if len(a) > len(b) || len(a) == len(b) && a > b {
		t.Errorf("%s was written at %s, and Ready at %s", copied.GetName(), a, b)
	}
	if !metav1.IsControlledBy(copied, instance) {
		t.Errorf("%s has the owners %v", copied.GetName(), copied.GetOwnerReferences())
	}
}

func TestCopiesAreWrittenBeforeReady(t *testing.T) {
	s := shared(t, "copies")
	instance := s.ready("a", "text: one, extra: true")
	writtenBefore(t, s.local.has(api.Secrets, "a-login", password("one")), instance)
	writtenBefore(t, s.local.has(api.ConfigMaps, "a-extra"), instance)

	must(t, s.local.edit("a", "text: two, extra: false"))
	instance = s.local.awaitStore("a", isReady)
	writtenBefore(t, s.local.has(api.Secrets, "a-login", password("two")), instance)
	s.local.awaitGone(api.ConfigMaps, "a-extra")
}

func TestCopiesFollowBothSides(t *testing.T) {
	s := shared(t, "follow")
	s.ready("a", "text: one")
	must(t, s.local.delete(api.Secrets, "a-login"))
	s.local.await(api.Secrets, "a-login", password("one"))
	must(t, s.local.patch(api.ConfigMaps, "a-settings", "{metadata: {labels: {mine: x}}, data: {text: changed}}"))
	s.local.await(api.ConfigMaps, "a-settings", field("one", "data", "text"), field("x", "metadata", "labels", "mine"))
	must(t, s.remote.patch(api.ConfigMaps, "a-settings", "{metadata: {labels: {theirs: x}}, data: {added: by a controller}}"))
	s.local.await(api.ConfigMaps, "a-settings", field("by a controller", "data", "added"), field("x", "metadata", "labels", "theirs"))
	must(t, s.remote.patch(api.ConfigMaps, "a-settings", "metadata: {labels: {theirs: null}}"))
	s.local.await(api.ConfigMaps, "a-settings", field(nil, "metadata", "labels", "theirs"), field("x", "metadata", "labels", "mine"))
}

func TestCopiesOverwriteNothing(t *testing.T) {
	s := shared(t, "foreign")
	must(t, s.local.add(api.Secrets, "{apiVersion: v1, kind: Secret, metadata: {name: a-login}, stringData: {password: mine}}"))
	must(t, s.local.create("a", "text: one"))
	s.local.awaitStore("a", condition("Ready", "False/CopyFailed: not synced: Secret a-login"))
	s.local.has(api.Secrets, "a-login", password("mine"))
	must(t, s.local.delete(api.Secrets, "a-login"))
	s.local.awaitStore("a", isReady)
	s.local.has(api.Secrets, "a-login", password("one"))
}

func TestLongOnlyWhatIsMeantForTheClusterIsCopied(t *testing.T) {
	s := own(t, "related")
	must(t, bed.Apply(t.Context(), testbed.Provider, strings.TrimSpace(blueprint(s.name, "stores"))+`
  - id: elsewhere
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: related-elsewhere}}
  - id: token
    template:
      apiVersion: v1
      kind: Secret
      type: kubernetes.io/service-account-token
      metadata: {name: token, annotations: {kubernetes.io/service-account.name: default}}
`))
	s.connect("--send=configmap/listed")
	for _, name := range []string{"listed", "unlisted"} {
		must(t, s.local.add(api.ConfigMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"}, data: {text: one}}"))
	}
	s.ready("a", "reads: listed")
	s.local.has(api.ConfigMaps, "a-output", field("one", "data", "text"))
	s.remote.lacks(api.ConfigMaps, "unlisted")
	s.remote.in("default").has(api.ConfigMaps, "related-elsewhere")
	s.local.in("default").lacks(api.ConfigMaps, "related-elsewhere")
	s.local.lacks(api.ConfigMaps, "related-elsewhere")
	s.remote.await(api.Secrets, "token")
	s.local.lacks(api.Secrets, "token")

	must(t, s.local.patch(api.ConfigMaps, "listed", "data: {text: two}"))
	s.local.await(api.ConfigMaps, "a-output", field("two", "data", "text"))
	must(t, s.local.delete(api.ConfigMaps, "listed"))
	s.remote.awaitGone(api.ConfigMaps, "listed")
}

func TestLongNestedInstancesHaveTheirCopiesToo(t *testing.T) {
	_, err := bed.Kubectl(testbed.Provider).Run(t.Context(), "krop", "bind", "root:provider:stores."+sharedAPI+".example.org", "--timeout="+patience.String())
	must(t, err)
	must(t, offer(t.Context(), "nesting", "nesting"))
	t.Parallel()
	s := newScene(t, "nesting", "nesting")
	s.connect() // only the outer API
	instance := s.ready("a", "text: one")
	writtenBefore(t, s.local.has(api.Secrets, "a-inner-login", password("one")), instance)
	s.local.has(api.ConfigMaps, "a-own")

	// These changes don't show in the outer instance.
	must(t, s.remote.patch(api.ConfigMaps, "a-inner-settings", "data: {added: later}"))
	s.local.await(api.ConfigMaps, "a-inner-settings", field("later", "data", "added"))
	inner := schema.GroupVersionResource{Group: sharedAPI + ".example.org", Version: "v1alpha1", Resource: "stores"}
	must(t, s.remote.patch(inner, "a-inner", "spec: {extra: true}"))
	s.local.await(api.ConfigMaps, "a-inner-extra")
	must(t, s.remote.patch(inner, "a-inner", "spec: {extra: false}"))
	s.local.awaitGone(api.ConfigMaps, "a-inner-extra")

	must(t, s.local.edit("a", "text: two"))
	instance = s.local.awaitStore("a", isReady)
	writtenBefore(t, s.local.has(api.Secrets, "a-inner-login", password("two")), instance)
	must(t, s.local.edit("a", "nests: false"))
	s.local.awaitGone(api.Secrets, "a-inner-login")
	s.local.awaitGone(api.ConfigMaps, "a-inner-settings")
	s.local.has(api.ConfigMaps, "a-own")
}
