package blueprint_test

import (
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
)

// patiently gives a blueprint the annotation wait-for-others, and more.
func patiently(text string, more ...string) string {
	annotations := strings.Join(append(more, v1alpha1.AnnotationWaitForOthers), `: "true", `)
	return strings.Replace(text, "{name: widgets}", "{name: widgets, annotations: {"+annotations+`: "true"}}`, 1)
}

// startWithdrawing has a deleted blueprint that waits for one instance with data.
func startWithdrawing(t *testing.T) *setup {
	t.Helper()
	s := start(t)
	s.create(t, patiently(databases))
	s.addDatabases(t, 1, v1alpha1.Composition{GraphRevision: 1})
	if gone, err := s.delete(); gone || err != nil {
		t.Fatalf("gone %v, %v", gone, err)
	}
	return s
}

func (s *setup) takesInstances() bool {
	leave, err := s.catalog.Storage(export).Gate.Enter()
	if err == nil {
		leave()
	}
	return err == nil
}

// stopWaiting removes the annotation, and returns the warnings.
func (s *setup) stopWaiting(t *testing.T) (string, error) {
	t.Helper()
	next, heard := s.stored(t), warnings{}
	annotations := next.GetAnnotations()
	delete(annotations, v1alpha1.AnnotationWaitForOthers)
	next.SetAnnotations(annotations)
	_, _, err := s.main.Update(warning.WithWarningRecorder(s.ctx, &heard), "widgets", rest.DefaultUpdatedObjectInfo(next), nil, nil, false,
		&metav1.UpdateOptions{DryRun: s.dryRun})
	return strings.Join(heard, "\n"), err
}

func (s *setup) deleteLastInstance(t *testing.T) {
	t.Helper()
	last := v1alpha1.InstanceKey{Export: export, Cluster: "consumer1", Namespace: "default", Name: "widget-1-0"}
	if err := s.catalog.Storage(export).Records.Delete(t.Context(), last); err != nil {
		t.Fatal(err)
	}
}

// otherReplica has its own locks and catalog.
func (s *setup) otherReplica() *setup {
	config := s.main.Config
	config.Locks, config.Catalog = &registry.Locks{}, &registry.Catalog{}
	other := &setup{ctx: s.ctx, catalog: config.Catalog}
	other.main, other.reconciler = blueprint.New(config)
	return other
}

func (s *setup) stillWaits(t *testing.T) {
	t.Helper()
	var left *blueprint.InstancesLeftError
	if err := s.ensure(t); !errors.As(err, &left) || left.Deleting || s.takesInstances() {
		t.Fatalf("got %v, and new instances: %v", err, s.takesInstances())
	}
}

func TestADeletionThatWaitsChecksAndPublishesEdits(t *testing.T) {
	s := startWithdrawing(t)
	if err := s.apply(t, patiently(strings.Replace(databases, "-db", "-other", 1))); !apierrors.IsInvalid(err) {
		t.Errorf("an edit that deletes data: %v", err)
	}
	s.mustApply(t, patiently(databases))
	s.mustApply(t, patiently(strings.Replace(databases, "size: string", "size: string, added: string", 1)))
	if state := s.get(t).Status.Rollout; state.Revision != 2 || s.takesInstances() {
		t.Errorf("the rollout is %+v, and new instances: %v", state, s.takesInstances())
	}
	version, published := s.stored(t).GetResourceVersion(), s.publisher.published
	s.stillWaits(t)
	if s.stored(t).GetResourceVersion() != version || s.publisher.published != published {
		t.Error("waiting writes the blueprint, or publishes it")
	}
	if ready := s.condition(t, v1alpha1.ConditionReady); ready.Reason != v1alpha1.ReasonDeleting || !strings.Contains(ready.Message, "remove the annotation") {
		t.Errorf("got %+v", ready)
	}
	s.deleteLastInstance(t)
	if err := s.ensure(t); err != nil || s.publisher.unpublished != 1 {
		t.Errorf("%v, unpublished %d times", err, s.publisher.unpublished)
	}
}

func TestADeletionIsCancelledOnAllReplicasAndCanBeginAgain(t *testing.T) {
	s := startWithdrawing(t)
	other := s.otherReplica()
	for range 2 {
		other.stillWaits(t)
		if heard, err := s.stopWaiting(t); err != nil || !strings.Contains(heard, "is cancelled") || !s.takesInstances() {
			t.Fatalf("%v, warnings: %q", err, heard)
		}
		if err := other.ensure(t); err != nil || !other.takesInstances() {
			t.Fatalf("the other replica takes no instances: %v", err)
		}
		if got := s.get(t); got.DeletionTimestamp != nil || got.Status.Instances != 1 || s.condition(t, v1alpha1.ConditionReady).Status != metav1.ConditionTrue {
			t.Fatalf("got %+v", got)
		}
		s.mustApply(t, patiently(databases))
		if _, err := s.delete(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAReplicaThatMissesTheCancellationRemovesNothing(t *testing.T) {
	s := startWithdrawing(t)
	s.deleteLastInstance(t)
	s.publisher.onCheckEnding = func() { // the replica has read the blueprint
		if _, err := s.otherReplica().stopWaiting(t); err != nil {
			t.Error(err)
		}
	}
	if err := s.ensure(t); err == nil || s.publisher.unpublished != 0 {
		t.Fatalf("%v, unpublished %d times", err, s.publisher.unpublished)
	}
	if err := s.ensure(t); err != nil || !s.takesInstances() {
		t.Errorf("it takes no instances: %v", err)
	}
}

func TestSomeDeletionsAreNotCancelled(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *setup){
		"a dry run":           func(_ *testing.T, s *setup) { s.dryRun = []string{metav1.DryRunAll} },
		"an ending workspace": func(_ *testing.T, s *setup) { s.publisher.isEnding = true },
		"forced":              func(t *testing.T, s *setup) { s.mustApply(t, patiently(databases, v1alpha1.AnnotationForceDelete)) },
		"forced for a while": func(t *testing.T, s *setup) {
			s.mustApply(t, patiently(databases, v1alpha1.AnnotationForceDelete))
			_ = s.ensure(t) // it waits for the instance
			s.mustApply(t, patiently(databases))
		},
		"a crash while unpublishing": func(t *testing.T, s *setup) {
			s.deleteLastInstance(t)
			s.publisher.unpublishErr = errors.New("kcp is away")
			if err := s.otherReplica().ensure(t); !errors.Is(err, s.publisher.unpublishErr) {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := startWithdrawing(t)
			prepare(t, s)
			heard, err := s.stopWaiting(t)
			if err != nil || heard == "" || s.get(t).DeletionTimestamp == nil || s.takesInstances() {
				t.Errorf("%v, warnings: %q", err, heard)
			}
		})
	}
}

func TestAnUncheckedEditDuringADeletionIsNotPublished(t *testing.T) {
	s := startWithdrawing(t)
	unchecked := s.stored(t) // as an earlier release has stored it
	unchecked.Object["spec"] = object(t, strings.Replace(databases, "size: string", "size: string | maxLength=1", 1)).Object["spec"]
	if _, err := s.main.Records().Update(t.Context(), unchecked); err != nil {
		t.Fatal(err)
	}
	s.stillWaits(t)
	if _, err := s.stopWaiting(t); !apierrors.IsInvalid(err) || s.served(t).Revision != 1 {
		t.Fatalf("got %v and revision %d", err, s.served(t).Revision)
	}
	s.mustApply(t, databases)
	if s.get(t).DeletionTimestamp != nil {
		t.Error("a good file without the annotation does not cancel the deletion")
	}
}
