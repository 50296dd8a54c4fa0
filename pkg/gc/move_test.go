package gc

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

// anyHost answers for all Hosts.
type anyHost struct {
	plane.Hosts
	connection *plane.HostConnection
	err        error
}

func (h *anyHost) Connection(context.Context, v1alpha1.HostKey) (*plane.HostConnection, error) {
	return h.connection, h.err
}

// moving has an instance that has moved from the administrator's host, a real server, to the Host "new". That is the same cluster,
// until the test gives it an error.
type moving struct {
	*stepped
	newHost   anyHost
	client    kubernetes.Interface
	namespace string
}

func newMoving(t *testing.T, server *planetest.Server) *moving {
	m := &moving{stepped: newStepped(t)}
	m.Serve(testExport, only(testProgram("v1")), steadyMemory{m.stored})
	var err error
	m.client, err = kubernetes.NewForConfig(server.Admin)
	m.must(err)
	space, err := m.client.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "move-"}}, metav1.CreateOptions{})
	m.must(err)
	m.namespace = space.Name

	planes, err := plane.New(plane.Config{Kcp: server.Admin, Host: server.Admin, Consumers: planetest.Consumers(server.Admin.Host)})
	m.must(err)
	var identity string
	eventually(t, "the server has an identity", func() bool {
		identity, err = plane.IdentifyHost(t.Context(), m.client.Discovery().RESTClient(), "")
		return err == nil && identity != ""
	})
	m.newHost.connection, err = planes.ConnectHost(server.Admin, v1alpha1.HostSpec{Identity: identity})
	m.must(err)
	t.Cleanup(m.newHost.connection.Close)
	m.config.Planes = planes.WithHosts(&m.newHost)
	m.config.Composer = compose.New(m.config.Planes, nil)

	owner := m.addSecret(plainChild("owner", "1"))
	disk := m.addSecret(dataChild("disk", "1"), metav1.OwnerReference{APIVersion: "v1", Kind: "Secret", Name: owner.Name, UID: owner.UID})
	former := []v1alpha1.ComposedResource{owner, disk, m.addSecret(plainChild("plain", "1")), m.addSecret(plainChild("anothers", "2"))}
	moved := instance("c", "a", "1")
	m.must(engine.SetComposition(moved, v1alpha1.Composition{Host: "new", Counter: 7, Move: &v1alpha1.Move{Resources: former}}))
	m.store(moved)
	m.must(m.stored.Delete(t.Context(), steppedKey)) // then the move ends without waiting for readiness
	return m
}

// addSecret returns a row that knows of no data.
func (m *moving) addSecret(like metav1.Object, owners ...metav1.OwnerReference) v1alpha1.ComposedResource {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: like.GetName(), Labels: like.GetLabels(), Annotations: like.GetAnnotations(), OwnerReferences: owners}}
	secret.Annotations[v1alpha1.AnnotationDesiredHash] = "hash"
	secret, err := m.client.CoreV1().Secrets(m.namespace).Create(m.t.Context(), secret, metav1.CreateOptions{})
	m.must(err)
	former := row(v1alpha1.TargetHost, secret.Name)
	former.Namespace, former.UID, former.HoldsData = m.namespace, secret.UID, v1alpha1.DataNone
	return former
}

func (m *moving) wantSecrets(want ...string) []corev1.Secret {
	m.t.Helper()
	list, err := m.client.CoreV1().Secrets(m.namespace).List(m.t.Context(), metav1.ListOptions{})
	m.must(err)
	var got []string
	for _, secret := range list.Items {
		got = append(got, secret.Name)
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("the previous host has %v, want %v", got, want)
	}
	return list.Items
}

// CheckMoveToAnotherCluster is called from the package gc_test, which has the server.
func CheckMoveToAnotherCluster(t *testing.T, server *planetest.Server) {
	m := newMoving(t, server)
	m.newHost.err = plane.ErrHostGone
	m.pass()
	m.wantGone()
	for _, kept := range m.wantSecrets("anothers", "disk", "owner")[1:] {
		m.wantOrphan(kept.UID, v1alpha1.CauseInstanceMoved, v1alpha1.KeptData)
		if deletion.CounterOn(&kept, "1") != 7 || kept.Annotations[v1alpha1.AnnotationDesiredHash] != "" {
			t.Errorf("%s would not hold an instance from before the move: %v", kept.Name, kept.Annotations)
		}
	}
}

// CheckMoveWithinOneCluster is called from there too.
func CheckMoveWithinOneCluster(t *testing.T, server *planetest.Server) {
	m := newMoving(t, server)
	for _, m.newHost.err = range []error{plane.ErrNotReachable, nil} {
		if err := m.tryPass(); !errors.Is(err, m.newHost.err) {
			t.Errorf("got %v, want %v", err, m.newHost.err)
		}
		m.wantSecrets("anothers", "disk", "owner", "plain")
	}
	if orphans := m.config.Orphans.All(); len(orphans) > 0 {
		t.Errorf("there are the orphans %+v", orphans)
	}
}

func TestAManagedResourceThatAMoveHasLeftGoesWithoutItsExternalObject(t *testing.T) {
	s, bucket := newStepped(t), plainChild("bucket", "1")
	bucket.SetLabels(labels.Merge(bucket.GetLabels(), labels.Set{v1alpha1.LabelProviderCluster: testExport.Cluster.String()}))
	bucket.Object["spec"] = map[string]any{"deletionPolicy": "Delete", "forProvider": map[string]any{"region": "a"}}
	left := orphanedChild{
		candidate: s.kind(testExport).candidateOf(planeResource{target: v1alpha1.TargetHost, gvr: testGVR}, bucket),
		parent:    instance("c", "a", "1"), live: bucket, found: placeOf(testGVR, bucket), at: listing{s.shared},
	}
	s.must((&reconciler{controller: s.InstanceController, kind: s.kind(testExport)}).keepFormer(t.Context(), left))
	s.sweepNow()
	s.wantSwept()

	at := &lastDeleted{listing: listing{s.shared}}
	s.config.Planes = at
	s.deleteOrphan("bucket")
	s.sweepNow()
	if at.policy != "Orphan" {
		t.Errorf("it is deleted with the policy %q, want Orphan", at.policy)
	}
}

// lastDeleted notes the deletionPolicy that an object has when it is deleted.
type lastDeleted struct {
	listing
	policy string
}

func (l *lastDeleted) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, cluster) (plane.Plane, error) {
	return l, nil
}

func (l *lastDeleted) Delete(ctx context.Context, object plane.Object, only plane.DeleteOptions) (bool, error) {
	l.policy, _, _ = unstructured.NestedString(l.objects[object].Object, "spec", "deletionPolicy")
	return l.listing.Delete(ctx, object, only)
}

func (l *lastDeleted) OnHost(v1alpha1.HostKey) plane.Planes { return l }

// steadyMemory keeps the version of an instance that is recorded unchanged, as etcd's store does.
type steadyMemory struct{ *memory }

func (m steadyMemory) Record(ctx context.Context, before, after *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if current, err := m.Get(ctx, m.keyOf(after)); err != nil || reflect.DeepEqual(current, after) {
		return current, err
	}
	return m.memory.Record(ctx, before, after)
}

func (m steadyMemory) RecordIfRoom(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return m.Record(ctx, stored, next)
}
