package compose_test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// issuing has a child that tells an operator which Secret to write. The tests play the operator.
const issuing = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}, status: {key: "${string(issued.data.key)}"}}
  defaultTarget: provider
  resources:
  - id: cert
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: cert, namespace: PROVIDER}, data: {secretName: "${schema.spec.name}"}}
  - id: issued
    externalRef: {apiVersion: v1, kind: Secret, metadata: {name: "${cert.data.secretName}", namespace: PROVIDER}}
`

// namesake is one consumer's instance. All have the same name.
type namesake struct {
	*fixture
	cluster logicalcluster.Name
}

func newIssuer(t *testing.T, blueprint string) (f *fixture, first, second namesake) {
	t.Helper()
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(backend.Close)
	f = newFixture(t, blueprint, map[string]any{"name": "tls"})
	f.composer.Reservations = backend.Values("reserved")
	return f, f.namesake("first"), f.namesake("second")
}

func (f *fixture) namesake(cluster string) namesake {
	own := *f
	own.store = &store{instance: f.store.get()}
	own.store.instance.SetUID(types.UID(cluster + f.consumerNamespace))
	return namesake{&own, logicalcluster.Name(cluster)}
}

func (c namesake) request() compose.Request {
	request := c.fixture.request()
	request.Consumer, request.Admission, request.Stored = c.cluster, true, request.Instance.GetResourceVersion() != ""
	return request
}

func (c namesake) submit() error {
	result, err := c.composer.Preflight(c.Context(), c.request())
	if err != nil {
		return err
	}
	c.store.put(result.Instance)
	return c.loop()
}

func (c namesake) loop() error {
	result, err := c.composer.Apply(c.Context(), c.request(), c.store)
	if err != nil {
		return err
	}
	return result.Err
}

func (c namesake) key() string {
	key, _, _ := unstructured.NestedString(c.store.get().Object, "status", "key")
	return key
}

// gets writes the instance, and expects this key and this status of SecretShared.
func (c namesake) gets(key, shared string) {
	c.Helper()
	if err := c.submit(); err != nil || c.key() != key || condition(c.T, c.store.get(), v1alpha1.ConditionSecretShared) != shared {
		c.Fatalf("%s: want key %q and SecretShared %q, got %v, %v", c.cluster, key, shared, err, c.store.get())
	}
}

func (c namesake) conflicts() {
	c.Helper()
	if err := c.submit(); !apierrors.IsConflict(err) {
		c.Fatalf("%s: got %v, want a conflict", c.cluster, err)
	}
}

func (c namesake) leave() {
	c.Helper()
	if done, _, err := c.composer.Teardown(c.Context(), c.request(), c.store); !done || err != nil {
		c.Fatal(done, err)
	}
}

func (f *fixture) issue(key string) {
	f.Helper()
	f.issueWith(key, nil)
}

func (f *fixture) issueWith(key string, annotations map[string]string) {
	f.Helper()
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "tls", Annotations: annotations}, StringData: map[string]string{"key": key}}
	if _, err := f.client.CoreV1().Secrets(f.providerNamespace).Create(f.Context(), secret, metav1.CreateOptions{}); err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) revoke() {
	f.Helper()
	if err := f.client.CoreV1().Secrets(f.providerNamespace).Delete(f.Context(), "tls", metav1.DeleteOptions{}); err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) sweepLeaves(want int) {
	f.Helper()
	swept := reservation.Sweep(f.Context(), f.composer.Reservations, f.planes)
	if got, err := f.composer.Reservations.Versions(f.Context(), ""); cmp.Or(swept, err) != nil || len(got) != want {
		f.Fatalf("got %v, %v; want %d reservations", got, cmp.Or(swept, err), want)
	}
}

func TestSecretIsReservedForAsLongAsItExists(t *testing.T) {
	f, first, second := newIssuer(t, issuing)
	first.gets("", "")
	f.sweepLeaves(1)
	second.conflicts()
	f.issue("private")
	first.gets("private", "")
	second.conflicts()

	first.leave()
	f.sweepLeaves(1)
	second.conflicts()
	first = f.namesake("first")
	first.gets("private", "")

	first.leave()
	f.revoke()
	second.gets("", "")
	second.leave()
	f.sweepLeaves(0)
}

func TestSecretIsReservedBeforeItsReferenceIsRead(t *testing.T) {
	for id, line := range map[string]string{"cert": `readyWhen: ["${has(cert.data.ready)}"]`, "issued": `includeWhen: ["${false}"]`} {
		_, first, second := newIssuer(t, strings.Replace(issuing, "id: "+id, "id: "+id+"\n    "+line, 1))
		first.gets("", "")
		second.conflicts()
	}
}

func TestSecretIsReservedByOneOfConcurrentWritesAndByNoDryRun(t *testing.T) {
	f, first, _ := newIssuer(t, issuing)
	request := first.request()
	request.DryRun = true
	if _, err := f.composer.Preflight(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	f.sweepLeaves(0)
	var accepted atomic.Int32
	var writes sync.WaitGroup
	for i := range 6 {
		writes.Go(func() {
			if _, err := f.composer.Preflight(t.Context(), f.namesake(fmt.Sprint("c", i)).request()); err == nil {
				accepted.Add(1)
			} else if !apierrors.IsConflict(err) {
				t.Error(err)
			}
		})
	}
	if writes.Wait(); accepted.Load() != 1 {
		t.Errorf("%d writes are accepted", accepted.Load())
	}
}

func TestSecretIsReservedIfItsChildIsOnlyKnownInTheLoop(t *testing.T) {
	for _, name := range []string{"${cert.data.secretName}", "${schema.spec.name}"} {
		f, first, second := newIssuer(t, strings.NewReplacer("${cert.data.secretName}", name, "data: {secretName", `data: {ca: "${ca.data.name}", secretName`).Replace(issuing)+`
  - {id: ca, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: PROVIDER}}}`)
		first.gets("", "")
		second.gets("", "")
		f.put(f.providerNamespace, "ca", nil, map[string]string{"name": "ca"})
		if err := first.loop(); err != nil {
			t.Fatal(err)
		}
		f.issue("private")
		if err := second.loop(); !errors.Is(err, reservation.ErrTaken) || second.key() != "" || len(f.configMaps(f.providerNamespace)) != 2 {
			t.Errorf("got %v, the key %q and the objects %v", err, second.key(), f.configMaps(f.providerNamespace))
		}
		f.remove(f.providerNamespace, "ca")
		if err := second.loop(); second.key() != "" {
			t.Errorf("while its child waits, it gets the key and %v", err)
		}
	}
}

func TestSecretIsReservedIfAnOperatorReportsItsName(t *testing.T) {
	f, first, second := newIssuer(t, strings.Replace(issuing, `{secretName: "${schema.spec.name}"}`, "{size: small}", 1))
	for _, c := range []namesake{first, second} {
		c.gets("", "")
		cert := c.child("cert")
		cert.Data["secretName"] = "tls"
		if _, err := f.client.CoreV1().ConfigMaps(f.providerNamespace).Update(t.Context(), cert, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		if c == first {
			f.issue("private")
			c.gets("private", "")
		}
	}
	if err := second.submit(); !errors.Is(err, reservation.ErrTaken) || second.key() != "" {
		t.Errorf("got %v and the key %q, want an accepted update that can't read the Secret", err, second.key())
	}
}

func TestSecretIsSharedIfItExistedBeforeOrTheAuthorSaysSo(t *testing.T) {
	f, first, second := newIssuer(t, issuing)
	for _, key := range []string{"public", "replaced"} {
		f.issue(key)
		first.gets(key, "")
		second.gets(key, "")
		f.revoke()
		f.sweepLeaves(1)
	}

	f, first, second = newIssuer(t, issuing+"    shared: true")
	first.gets("", "")
	f.issue("public")
	second.gets("public", "")
}

func TestSecretIsSharedWithAConditionByThoseWhoSharedItBefore(t *testing.T) {
	f, first, second := newIssuer(t, issuing)
	reservations := f.composer.Reservations
	f.composer.Reservations = nil
	first.gets("", "")
	f.issue("private")
	second.gets("private", "")

	f.composer.Reservations = reservations
	f.namesake("third").conflicts() // without a record, as after an upgrade or a restore
	first.gets("private", "")
	second.gets("private", "True")
	first.gets("private", "True")
	f.namesake("third").conflicts()

	second.change(map[string]any{"name": "other"})
	second.gets("", "")
	first.gets("private", "True") // the other consumer still knows this key
	f.revoke()
	f.issue("renewed")
	first.gets("renewed", "")
}

func TestALeftoverSecretWithoutAReservationIsOnlyForTheInstanceThatItNames(t *testing.T) {
	f, first, second := newIssuer(t, issuing)
	reservations := f.composer.Reservations
	f.composer.Reservations = nil
	first.gets("", "")
	f.issueWith("private", map[string]string{"example.org/certificate-name": first.child("cert").Name})
	first.leave()

	f.composer.Reservations = reservations
	second.conflicts()
	f.namesake("first").gets("private", "")
	second.conflicts()
}

func TestAWordOnASecretIsNotTakenForTheHashOfAChild(t *testing.T) {
	f, first, second := newIssuer(t, issuing)
	f.issueWith("public", map[string]string{"example.org/component": "registry-configuration"})
	first.gets("public", "")
	second.gets("public", "")
}
