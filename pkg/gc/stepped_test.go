package gc

import (
	"context"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// stepped is a controller that does not run. The test calls each pass and each sweep, so it can tell at once that an object has stayed.
// Grace periods are zero unless the test sets them.
type stepped struct {
	*bed
	t   *testing.T
	kcp absences
	// expired names the children that orphans have lost.
	expired []string
	// torn is the request of the last teardown.
	torn compose.Request
}

// The instance of these tests is instance("c", "a", "1").
var steppedKey = testKey("c", "a")

func newStepped(t *testing.T) *stepped {
	s := &stepped{bed: newBed(), t: t}
	s.config.Composer, s.config.Planes, s.config.Kcp = expiring{s.composer, &s.expired}, listing{s.shared}, &s.kcp
	s.composer.teardown = func(_ context.Context, request compose.Request, _ compose.StatusWriter) (bool, *compose.Result, error) {
		s.torn = request
		return true, &compose.Result{Instance: request.Instance}, nil
	}
	s.Serve(testExport, only(testProgram("v1", secretNode)), s.stored)
	s.kind(testExport).listed.Store(true)
	t.Cleanup(s.queue.ShutDown)
	return s
}

// absences is what kcp says of the provider.
type absences struct {
	oneShard
	isAbsent, hasLeft bool
}

func (a *absences) IsAbsent(context.Context, cluster) bool { return a.isAbsent }
func (a *absences) HasLeft(context.Context, cluster) bool  { return a.hasLeft }

type expiring struct {
	*composer
	names *[]string
}

func (e expiring) Expire(_ context.Context, request compose.Request, children []v1alpha1.ComposedResource, _ deletion.Facts, _ compose.StatusWriter) (*compose.Result, error) {
	for _, each := range children {
		*e.names = append(*e.names, each.Name)
	}
	return &compose.Result{Instance: request.Instance}, nil
}

// listing is a plane that can also list and update. It is not safe for concurrent use.
type listing struct{ *shared }

func (l listing) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, cluster) (plane.Plane, error) {
	return l, nil
}

func (l listing) Find(ctx context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	object.Kind = ""
	return l.shared.Find(ctx, object)
}

func (l listing) List(_ context.Context, gvr schema.GroupVersionResource, _ string, options plane.ListOptions) (found []*unstructured.Unstructured, _ error) {
	for at, object := range l.objects {
		if at.GVR == gvr && options.Labels.Matches(labels.Set(object.GetLabels())) {
			found = append(found, object)
		}
	}
	return options.Deliver(found), l.fail
}

func (l listing) Update(_ context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	l.objects[placeOf(gvr, object)] = object
	return object, nil
}

func (l listing) OnHost(v1alpha1.HostKey) plane.Planes { return l }

func placeOf(gvr schema.GroupVersionResource, object metav1.Object) plane.Object {
	return plane.Object{GVR: gvr, Namespace: object.GetNamespace(), Name: object.GetName()}
}

func (s *stepped) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// store also delivers the instance's event.
func (s *stepped) store(object *unstructured.Unstructured) {
	s.kind(testExport).put(s.stored.put(object))
}

func (s *stepped) current() *unstructured.Unstructured {
	s.t.Helper()
	object, err := s.stored.Get(s.t.Context(), steppedKey)
	s.must(err)
	return object
}

// addObject puts an object without marks on the plane. Its UID is its name.
func (s *stepped) addObject(gvr schema.GroupVersionResource, namespace, name string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetNamespace(namespace)
	object.SetName(name)
	object.SetUID(uidOf(name))
	s.shared.objects[placeOf(gvr, object)] = object
	return object
}

// addChild puts a child into the provider's workspace, and delivers its event.
func (s *stepped) addChild(gvr schema.GroupVersionResource, object *unstructured.Unstructured) {
	s.shared.objects[placeOf(gvr, object)] = object
	s.kind(testExport).checkChild(planeResource{target: v1alpha1.TargetProvider, gvr: gvr}, watch.Added, object)
}

func (s *stepped) tryPass() error {
	r := &reconciler{controller: s.InstanceController, kind: s.kind(testExport), key: steppedKey, background: true}
	r.programs, r.instances = r.kind.serving()
	_, err := r.reconcile(s.t.Context())
	return err
}

func (s *stepped) pass() {
	s.t.Helper()
	s.must(s.tryPass())
}

func (s *stepped) trySweep() error {
	s.checkRecords(allExports)
	return s.sweepExport(s.t.Context(), testExport, s.candidates.take()[testExport])
}

func (s *stepped) sweepNow() {
	s.t.Helper()
	s.must(s.trySweep())
}

func (s *stepped) setBound(bound bool) {
	s.bindings.set("c", bound)
	s.checkBindings(s.t.Context())
}

func (s *stepped) deleteOrphan(uid types.UID) {
	s.t.Helper()
	s.must(s.config.Orphans.Request(s.t.Context(), orphan.ID{Export: testExport, UID: uid}))
}

// wantOrphan wants no record if the cause is empty.
func (s *stepped) wantOrphan(uid types.UID, cause v1alpha1.Cause, kept v1alpha1.Kept) {
	s.t.Helper()
	var got v1alpha1.OrphanSpec
	if record := s.config.Orphans.Get(orphan.ID{Export: testExport, UID: uid}); record != nil {
		got = record.Spec
	}
	if got.Cause != cause || got.Kept != kept {
		s.t.Errorf("the orphan %s has the cause %q and is kept as %q, want %q and %q", uid, got.Cause, got.Kept, cause, kept)
	}
}

// wantKept wants the instance to stay, and to have lost only these children.
func (s *stepped) wantKept(expired ...string) {
	s.t.Helper()
	if s.gone(steppedKey) || s.current().GetDeletionTimestamp() != nil {
		s.t.Fatal("the instance was deleted")
	}
	if !slices.Equal(s.expired, expired) {
		s.t.Errorf("it has lost the children %v, want %v", s.expired, expired)
	}
}

func (s *stepped) wantGone() {
	s.t.Helper()
	if !s.gone(steppedKey) {
		s.t.Fatal("the instance is still there")
	}
}

func (s *stepped) wantSwept(names ...string) {
	s.t.Helper()
	if got := slices.Sorted(slices.Values(s.shared.wasDeleted())); !slices.Equal(got, names) {
		s.t.Errorf("the sweep has deleted %v, want %v", got, names)
	}
}

func annotated(object *unstructured.Unstructured, key, value string) *unstructured.Unstructured {
	v1alpha1.Annotate(object, key, value)
	return object
}

func heldAfterRestore(object *unstructured.Unstructured) *unstructured.Unstructured {
	_ = unstructured.SetNestedField(object.Object, "token", "status", "composition", "hold") // the path has only maps
	return object
}

func dataRow(name string) v1alpha1.ComposedResource {
	data := row(v1alpha1.TargetProvider, name)
	data.HoldsData = v1alpha1.DataHeld
	return data
}
