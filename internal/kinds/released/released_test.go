package released

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

var (
	export = v1alpha1.ExportKey{Cluster: "provider", Name: "stores.example.org"}
	claims = schema.GroupResource{Resource: "persistentvolumeclaims"}
)

// answer is what a plane says of any object.
type answer struct {
	live *unstructured.Unstructured
	err  error
}

// scene has the records in a real etcd. It is also the plane, and can only be read: any write panics.
type scene struct {
	*testing.T
	plane.Plane
	controller *Controller
	served     *REST
	answer     atomic.Pointer[answer]
	reads      atomic.Int32
	isEnding   atomic.Bool
}

func newScene(t *testing.T) *scene {
	s := &scene{T: t}
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: etcd.ClientConfig{Endpoints: []string{etcdtest.URL(etcdtest.Run(t))}}})
	s.must(err)
	t.Cleanup(backend.Close)
	definition, err := manifests.Definition(manifests.ReleasedChildCRD)
	s.must(err)
	of, err := kind.New(definition)
	s.must(err)
	store, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home"})
	s.must(err)
	t.Cleanup(store.Destroy)
	s.must(store.WaitReady(t.Context()))
	s.answer.Store(&answer{live: releasedDisk()})
	s.controller = New(Config{Runtime: &kinds.Runtime{Providers: s, GracePeriod: time.Hour}, Planes: s})
	s.served = s.controller.Open(store, "home")
	return s
}

func (s *scene) run() {
	var running sync.WaitGroup
	running.Go(func() { _ = s.controller.Run(s.Context()) })
	s.Cleanup(running.Wait)
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) IsEnding(context.Context, logicalcluster.Name) bool { return s.isEnding.Load() }
func (s *scene) HasLeft(context.Context, logicalcluster.Name) bool  { return false }
func (s *scene) OnHost(v1alpha1.HostKey) plane.Planes               { return s }

func (s *scene) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *scene) Find(_ context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	now := s.answer.Load()
	s.reads.Add(1)
	return now.live, object, now.err
}

// diskOf is the child of the instance with that UID.
func diskOf(instance string) *unstructured.Unstructured {
	disk := &unstructured.Unstructured{}
	disk.SetAPIVersion("v1")
	disk.SetKind("PersistentVolumeClaim")
	disk.SetUID("disk")
	disk.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: instance})
	return disk
}

func releasedDisk() *unstructured.Unstructured {
	return engine.Released(diskOf("first"), v1alpha1.InstanceKey{Export: export}, "first", v1alpha1.DeletionRetain)
}

func childOf(consumer logicalcluster.Name, instance types.UID, target v1alpha1.Target) deletion.Child {
	return deletion.Child{
		ObjectKey: v1alpha1.ObjectKey{Target: target, GroupResource: claims, Namespace: "default", Name: "disk"},
		Instance:  v1alpha1.InstanceKey{Export: export, Cluster: consumer, Namespace: "default", Name: "shop"}, InstanceUID: instance,
	}
}

func (s *scene) record(instance types.UID) *v1alpha1.ReleasedChild {
	s.Helper()
	s.must(s.controller.Record(s.Context(), "stores", childOf("team", instance, v1alpha1.TargetHost), diskOf(string(instance))))
	record, err := s.controller.records.Get(s.Context(), keyOf(export, "disk"))
	s.must(err)
	return record
}

func (s *scene) in(cluster logicalcluster.Name) context.Context {
	return genericapirequest.WithNamespace(etcd.WithCluster(s.Context(), cluster), "")
}

func (s *scene) listedIn(cluster logicalcluster.Name) int {
	list, err := s.served.List(s.in(cluster), &metainternalversion.ListOptions{})
	s.must(err)
	return len(list.(*unstructured.UnstructuredList).Items)
}

func (s *scene) awaitCheck() {
	poll.Within(time.Minute).Holds(s.T, "the object is read", func() bool { return s.reads.Load() > 0 })
}

func TestARecordEndsOnlyWhenItsObjectIsGoneOrTakenBack(t *testing.T) {
	successor := releasedDisk()
	successor.SetUID("another")
	forbidden := apierrors.NewForbidden(claims, "disk", errors.New("no right"))
	s := newScene(t)
	s.run()
	spec := s.record("first").Spec
	s.awaitCheck()
	check, _ := s.controller.checkers.Get(keyOf(export, "disk"))
	for name, c := range map[string]struct {
		answer
		age        time.Duration
		isObsolete bool
	}{
		"released":                        {answer: answer{live: releasedDisk()}, age: time.Hour},
		"without any mark":                {answer: answer{live: engine.Unmarked(diskOf("first"), "first")}, age: time.Hour},
		"about to be released":            {answer: answer{live: diskOf("first")}, age: releaseTime},
		"wanted again by its instance":    {answer: answer{live: diskOf("first")}, age: releaseTime + time.Second, isObsolete: true},
		"taken back by the next instance": {answer: answer{live: diskOf("second")}, isObsolete: true},
		"replaced":                        {answer: answer{live: successor}, isObsolete: true},
		"gone":                            {answer: answer{err: apierrors.NewNotFound(claims, "disk")}, isObsolete: true},
		"on a host that is down":          {answer: answer{err: plane.ErrNotReachable}, age: time.Hour},
		"on a Host that was deleted":      {answer: answer{err: plane.ErrNoSuchHost}, age: time.Hour},
		"out of krop's rights":            {answer: answer{err: forbidden}, age: time.Hour},
	} {
		s.answer.Store(&c.answer)
		if got := check.isObsolete(t.Context(), spec, c.age); got != c.isObsolete {
			t.Errorf("%s: the record is obsolete: %t", name, got)
		}
	}
}

func TestOnlyRecordsOnTheSharedHostOutlastTheirProvider(t *testing.T) {
	s := newScene(t)
	s.isEnding.Store(true)
	s.answer.Store(&answer{err: apierrors.NewForbidden(claims, "disk", errors.New("no right"))})
	spec := s.record("first").Spec
	s.run()
	s.awaitCheck()
	check, _ := s.controller.checkers.Get(keyOf(export, "disk"))
	if check.isObsolete(t.Context(), spec, time.Hour) {
		t.Error("data on the shared host loses its record")
	}
	spec.Child.Target = v1alpha1.TargetProvider
	if !check.isObsolete(t.Context(), spec, time.Hour) {
		t.Error("data in the deleted workspace keeps its record")
	}
}

func TestARecordGoesWhenAWatchFindsItsObjectTakenBack(t *testing.T) {
	s := newScene(t)
	record := s.record("first")
	record.Spec.Since.Time = time.Now().Add(-maxPause) // so that no timer comes first
	s.must(s.controller.update(t.Context(), record, record.Spec))
	s.run()
	s.awaitCheck()

	s.answer.Store(&answer{live: diskOf("second")})
	s.controller.ChildAdded(export, "disk")
	poll.Within(time.Minute).Holds(t, "the record is gone, and no longer counts", func() bool {
		return s.listedIn("provider") == 0 && s.controller.count(ownerOf(record.Spec)) == 0
	})
}

func TestACheckOfAnEarlierReleaseLeavesTheRecordOfTheNext(t *testing.T) {
	s := newScene(t)
	earlier := s.record("first")
	if next := s.record("second"); next.Spec.Instance.UID != "second" {
		t.Errorf("got %+v", next.Spec)
	}
	late := &checker{Controller: s.controller, loop: &kinds.Loop{Key: keyOf(export, "disk")}}
	s.must(late.remove(t.Context(), earlier))
	if s.listedIn("provider") != 1 {
		t.Error("the record is gone")
	}
}

func TestOnlyItsProviderOrTheAdministratorSeesAndDeletesARecord(t *testing.T) {
	for cluster, mayDelete := range map[logicalcluster.Name]bool{"provider": true, "home": true, "other": false, "team": false} {
		t.Run(cluster.String(), func(t *testing.T) {
			s := newScene(t)
			s.run()
			record := s.record("first")
			s.awaitCheck()
			if isListed := s.listedIn(cluster) == 1; isListed != mayDelete {
				t.Errorf("it is listed: %t", isListed)
			}
			_, _, err := s.served.Delete(s.in(cluster), record.Name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
			if isGone := s.listedIn("provider") == 0; isGone != mayDelete || apierrors.IsNotFound(err) == mayDelete {
				t.Errorf("it is gone: %t, with %v", isGone, err)
			}
		})
	}
}

func TestAConsumerWithTooManyRecordsReleasesDataWithoutOne(t *testing.T) {
	s := newScene(t)
	for i := range maxRecords {
		s.controller.index(fmt.Sprint(i), owner{provider: export.Cluster, consumer: "team"})
	}
	s.must(s.controller.Record(t.Context(), "stores", childOf("team", "first", v1alpha1.TargetHost), diskOf("first")))
	if s.listedIn("provider") != 0 {
		t.Error("it has got a record")
	}
	s.must(s.controller.Record(t.Context(), "stores", childOf("neighbour", "first", v1alpha1.TargetHost), diskOf("first")))
	if s.listedIn("provider") != 1 {
		t.Error("its neighbour has got none")
	}
}

func TestAChildThatHasLostALabelKeepsItsRecordUntilItIsReleased(t *testing.T) {
	disk := diskOf("first")
	disk.SetLabels(map[string]string{v1alpha1.LabelConsumerCluster: "team"})
	spec := v1alpha1.ReleasedChildSpec{Instance: v1alpha1.FormerInstance{Cluster: "team", UID: "first"}}
	for age, want := range map[time.Duration]bool{0: false, releaseTime + time.Second: true} {
		if got := isTakenBack(disk, spec, age); got != want {
			t.Errorf("after %s, it is taken back: %t", age, got)
		}
	}
}

func TestARewrittenRecordCountsForItsLastConsumer(t *testing.T) {
	c := New(Config{Runtime: &kinds.Runtime{}})
	first, last := owner{provider: "provider", consumer: "first"}, owner{provider: "provider", consumer: "last"}
	for _, of := range []owner{first, last, last} {
		c.index("disk", of)
	}
	if c.count(first) != 0 || c.count(last) != 1 {
		t.Errorf("the first has %d records, and the last %d", c.count(first), c.count(last))
	}
}
