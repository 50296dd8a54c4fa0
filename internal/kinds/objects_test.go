package kinds_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// guarded has a finalizer and users.
type guarded struct {
	users    []string
	unread   error
	finished int
}

func (g *guarded) Admit(_ context.Context, w *kinds.Write[Greeting]) error {
	w.Finish = func(_ context.Context, stored runtime.Object, err error) (runtime.Object, error) {
		g.finished++
		return stored, err
	}
	if w.AddFinalizer(); w.Object.Spec.To == "panic" {
		panic("a bug")
	}
	return nil
}

func (g *guarded) AdmitDeletion(ctx context.Context, d *kinds.Deletion[Greeting]) error {
	d.StoreCascade()
	_, err := d.CheckUnused(ctx, func(context.Context, kinds.Key) ([]string, error) { return g.users, g.unread }, "you are sure")
	return err
}

type stored struct {
	*server
	*guarded
	*kinds.Objects[Greeting]
}

func newStored(t *testing.T) stored {
	s := stored{server: newServer(t), guarded: &guarded{}}
	s.Objects = kinds.NewObjects[Greeting](s.runtime, s.store)
	s.storage = kinds.NewREST(s.Objects, maxGreetings, func() kinds.Admission[Greeting] { return s.guarded })
	return s
}

func (s stored) get(name string) *Greeting {
	s.Helper()
	g, err := s.Get(s.ctx, kinds.Key{Cluster: workspace, Name: name})
	s.must(err)
	return g
}

func (s stored) remove(name string, policy metav1.DeletionPropagation) error {
	_, _, err := s.storage.Delete(s.ctx, name, nil, &metav1.DeleteOptions{PropagationPolicy: &policy})
	return err
}

func TestAWorkspaceHasOnlySoManyObjects(t *testing.T) {
	s := newStored(t)
	s.must(errors.Join(s.create("a"), s.create("b")))
	s.rejects(s.create("c"), apierrors.IsInvalid)
}

func TestAWriteIsFinishedAfterAPanic(t *testing.T) {
	s := newStored(t)
	if err := s.create("panic"); !errors.Is(err, kinds.ErrPanic) || s.finished != 1 {
		t.Errorf("finished %d times, with %v", s.finished, err)
	}
}

func TestOnlyForceDeletesWhatMayBeInUse(t *testing.T) {
	s := newStored(t)
	s.must(errors.Join(s.create("a"), s.create("forced", `annotations: {`+v1alpha1.AnnotationForceDelete+`: "true"}`)))
	s.users = []string{"a friend"}
	s.rejects(s.remove("a", metav1.DeletePropagationBackground), apierrors.IsConflict)
	_, err := s.storage.DeleteCollection(s.ctx, nil, &metav1.DeleteOptions{}, &metainternalversion.ListOptions{})
	s.rejects(err, apierrors.IsConflict)

	s.users, s.unread = nil, errors.New("etcd is slow")
	s.rejects(s.remove("a", metav1.DeletePropagationOrphan), apierrors.IsServiceUnavailable)
	s.must(s.remove("forced", metav1.DeletePropagationOrphan))
	if kinds.KeepsDependents(s.get("a")) || !kinds.KeepsDependents(s.get("forced")) {
		t.Error("only an accepted deletion may store its policy")
	}
}

func TestOthersFinalizersOnlyGoWithTheProvider(t *testing.T) {
	s := newStored(t)
	s.must(s.create("a", "finalizers: [example.org/other]"))
	absent, gone := kinds.Provider{LostAt: new(metav1.Now())}, kinds.Provider{LostAt: new(metav1.Now()), Overdue: true}
	for _, provider := range []kinds.Provider{{}, absent} {
		if s.DeleteWithProvider(s.ctx, s.get("a"), provider) == nil {
			t.Fatalf("deleted for %+v", provider)
		}
	}
	if s.must(s.Release(s.ctx, s.get("a"), gone)); len(s.get("a").Finalizers) != 2 {
		t.Fatal("released before its deletion")
	}
	s.must(s.DeleteWithProvider(s.ctx, s.get("a"), gone))
	s.must(s.Release(s.ctx, s.get("a"), absent))
	if left := s.get("a").Finalizers; !slices.Equal(left, []string{"example.org/other"}) {
		t.Fatalf("the finalizers are %v", left)
	}
	s.must(s.Release(s.ctx, s.get("a"), gone))
	s.await("a", "not found")
}

func TestAStatusIsStoredOnceAndNeverOverANewerObject(t *testing.T) {
	s := newStored(t)
	s.must(s.create("a"))
	g, outdated := s.get("a"), s.get("a")
	for _, state := range []kinds.State{kinds.Reconciling, kinds.Stalled, kinds.Ready} {
		kinds.SetState(&g.Status.Conditions, g.Generation, state, "Reason", "message")
		s.must(s.Report(s.ctx, g))
		version := g.ResourceVersion
		if s.must(s.Report(s.ctx, g)); s.get("a").ResourceVersion != version {
			t.Error("the same status was stored again")
		}
		holding := slices.DeleteFunc(s.get("a").Status.Conditions, func(c metav1.Condition) bool { return c.Status != metav1.ConditionTrue })
		if len(holding) != 1 || holding[0].Type != string(state) {
			t.Errorf("%s has the conditions %v", state, holding)
		}
	}
	s.rejects(s.Report(s.ctx, outdated), apierrors.IsConflict)
}
