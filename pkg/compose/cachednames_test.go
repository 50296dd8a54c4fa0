package compose_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

// firstHost pins the host that answers.
type firstHost struct{ pinned []byte }

func (h *firstHost) Get(context.Context, string) ([]byte, int64, error) { return h.pinned, 0, nil }

func (h *firstHost) Put(_ context.Context, _ string, value []byte) error {
	h.pinned = value
	return nil
}

func TestAnEventOfAClaimAndItsIdlePassTakeNoRequest(t *testing.T) {
	fields := map[string]string{"data": "spec: {forProvider: {region: north}}"}
	v := newManagedComposite(t, "LegacyCluster", fields)
	fields["user"] = fmt.Sprintf("spec: {forProvider: {passwordSecretRef: {name: root, namespace: %[1]s}}, writeConnectionSecretToRef: {name: login, namespace: %[1]s}}", v.providerNamespace)
	v.composer.Cache = childcache.New(childcache.DefaultBytes)
	user := v.providerProxy.User(server.Admin)
	set, err := plane.New(plane.Config{Kcp: user, Host: user, Consumers: planetest.Consumers(""), Cache: v.composer.Cache})
	v.succeeds(err)
	set, err = set.WithPinnedHost(&firstHost{})
	v.succeeds(err)
	v.planes.provider = set
	v.write()
	child := v.vaultOf("others")
	namespace, _, _ := unstructured.NestedString(child.Object, "spec", "writeConnectionSecretToRef", "namespace")
	secrets := v.client.CoreV1().Secrets(namespace)
	login, err := secrets.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Name: "login", OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(child, child.GroupVersionKind())},
	}}, metav1.CreateOptions{})
	v.succeeds(err)
	var events atomic.Int32
	count := func(_ watch.EventType, object metav1.Object) {
		if object != nil && object.GetAnnotations()["touched"] == namespace {
			events.Add(1)
		}
	}
	go func() {
		_ = set.Watch(t.Context(), v1alpha1.TargetHost, exportKey, child.GetLabels()[v1alpha1.LabelBlueprint], v.program.Nodes[0].GVR, count)
	}()
	go func() {
		_ = set.WatchAll(t.Context(), v1alpha1.TargetHost, exportKey, corev1.SchemeGroupVersion.WithResource("secrets"), count)
	}()
	f := lateWatch{fixture: v.fixture}
	// A watch that has delivered an event makes no further request.
	touch := func(round int32) {
		v.patch(child.GetName(), fmt.Sprintf(`{"metadata": {"annotations": {"touched": %q, "round": "%d"}}}`, namespace, round))
		f.await(func() bool { return events.Load() == round })
	}
	touch(1)
	touch(2)
	f.rest()
	f.expectCalls("", func() {
		touch(3)
		f.apply()
		f.apply()
	})

	login.Annotations = map[string]string{"touched": namespace}
	_, err = secrets.Update(t.Context(), login, metav1.UpdateOptions{})
	v.succeeds(err)
	f.await(func() bool { return events.Load() == 4 })
	f.apply()
	if calls := f.providerProxy.Seen(); !slices.ContainsFunc(calls, func(call string) bool { return strings.HasSuffix(call, "/secrets/login") }) {
		t.Errorf("the changed Secret was not read: %v", calls)
	}
}

func TestNoNameIsReservedForACachedChild(t *testing.T) {
	v, _, other := newVaults(t)
	// A name of data would not follow another child at all.
	v.use("id: vault", "id: vault\n    outsideData: {names: []}", "${schema.spec.name}", "${schema.spec.name + a.data.?say.orValue('')}", "  resources:\n", `  resources:
  - id: a
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: PROVIDER}, data: {x: x}}
`)
	f := v.withLateWatch()
	f.sayAloud("a", "-late")
	f.say("a", "-live")
	f.apply()
	other.change(map[string]any{"name": "tls-live"})
	other.conflicts()
	other.change(map[string]any{"name": "tls-late"})
	v.succeeds(other.submit())
}

func TestAReservedSecretCostsNoReadOfAChild(t *testing.T) {
	f, first, second := newIssuer(t, strings.Replace(issuing, "${cert.data.secretName}", "${cert.data.?say.orValue(cert.data.secretName)}", 1))
	late := f.withLateWatch()
	f.issue("private")
	f.apply()
	f.providerProxy.Seen()
	f.apply()
	calls := f.providerProxy.Seen()
	if len(calls) == 0 || slices.ContainsFunc(calls, func(call string) bool { return !strings.HasSuffix(call, "/secrets/tls") }) {
		t.Errorf("got %v, want only reads of the Secret", calls)
	}
	first.conflicts()

	late.sayAloud("cert", "late")
	late.say("cert", "live")
	f.apply()
	second.change(map[string]any{"name": "live"})
	second.conflicts()
	f.sweepLeaves(2)
	second.change(map[string]any{"name": "late"})
	second.gets("", "")
}
