package migrate

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func (s *scene) isUnchanged(resource schema.GroupVersionResource, before metav1.Object) {
	s.Helper()
	if live := s.get(resource, before.GetName()); live == nil || live.GetResourceVersion() != before.GetResourceVersion() {
		s.Fatalf("%s has become %v", before.GetName(), live)
	}
}

func TestNothingIsChangedBeforeItIsInTheFile(t *testing.T) {
	s := newScene(t)
	a, i := s.survey()
	s.m.File = filepath.Join(t.TempDir(), "absent", "saved.json")
	s.patch(crates, "a", "spec: {text: two}")
	crate, data := s.get(crates, "a"), s.get(configMaps, "a-data")
	s.says(s.m.takeOver(s.ctx, a), s.m.File)
	s.isUnchanged(crates, crate)
	s.isUnchanged(configMaps, data)

	s.patch(crates, "a", "spec: {text: three}")
	crate = s.get(crates, "a")
	for range 2 { // a step that fails is repeated
		s.says(s.m.removeInstance(s.ctx, a, i), s.m.File)
		s.isUnchanged(crates, crate)
	}
}

func TestARemovalSavesTheLastEditAndOrphansWhatTheInstanceOwns(t *testing.T) {
	s := newScene(t)
	a, i := s.survey()
	s.patch(crates, "a", "spec: {text: two}")
	for range 2 {
		s.says(s.m.removeInstance(s.ctx, a, i), errStillThere.Error())
		if live := s.get(crates, "a"); live == nil || !slices.Equal(live.GetFinalizers(), []string{metav1.FinalizerOrphanDependents}) {
			t.Fatalf("the deletion does not orphan: %v", live)
		}
	}
	file, err := load(s.m.File, s.m.cluster)
	s.must(err)
	s.says(file.APIs[0].pending()[0].successor().Object["spec"], "text:two")
}

func TestAnInstanceThatMayBeKropsIsNotRemoved(t *testing.T) {
	s := newScene(t)
	a, i := s.survey()
	s.patch(exports, crateExport, "spec: {resources: [{storage: {crd: null, virtual: {}}}]}")
	s.must(s.m.removeInstance(s.ctx, a, i))
	s.answer(http.StatusForbidden, "/apiexports/"+crateExport)
	if err := s.m.removeInstance(s.ctx, a, i); !apierrors.IsForbidden(err) {
		t.Errorf("got %v", err)
	}
	s.isUnchanged(crates, i.Object)
}

func TestOnlyItsOwnChildrenAreHandedToAnInstance(t *testing.T) {
	s := newScene(t)
	s.addChild("taken", s.get(crates, "a"))
	a, i := s.survey()
	s.patch(configMaps, "taken", "metadata: {labels: {%s: another}}", v1alpha1.LabelInstanceUID)
	taken := s.get(configMaps, "taken")
	s.must(s.m.handOver(s.ctx, a, i))
	s.isUnchanged(configMaps, taken)
	data := s.get(configMaps, "a-data")
	s.says(data.GetAnnotations()[v1alpha1.AnnotationReleasedBy], "provider/crates.example.org|consumer|/a")
	if engine.Marked(data) || len(data.GetOwnerReferences()) > 0 {
		t.Errorf("it would go with the old instance: %v", data)
	}
}

func TestAnInstanceIsDoneOnlyWhenKropHasItWithItsChildren(t *testing.T) {
	s := newScene(t)
	a, i := s.survey()
	isPending := func(why string) {
		t.Helper()
		s.says(s.m.createInstance(s.ctx, a, i), why)
		if i.Done {
			t.Fatal("it would not be created again")
		}
	}
	isPending(errNotRouted.Error())
	s.erase(crates, "a")
	isPending(errNotRouted.Error())
	if s.get(crates, "a") != nil {
		t.Fatal("kcp has stored the instance, and would hide it")
	}

	created := s.add(crates, "{apiVersion: example.org/v1, kind: Crate, metadata: {name: a, finalizers: [%s]}}", v1alpha1.Finalizer)
	isPending("has not taken configmaps default/a-data")
	s.addChild("a-data", created)
	i.Children[0].Target = v1alpha1.TargetProvider // there, an instance finds it only by a kept name
	isPending("somebody else has created it")
	s.patch(crates, "a", "metadata: {annotations: {%s: data}}", v1alpha1.AnnotationKeptNames)
	s.must(s.m.createInstance(s.ctx, a, i))
	if !i.Done {
		t.Error("it is not done")
	}
}

func TestAForbiddenStepIsSkippedOnlyIfItsConsumerIsKnownToHaveLeft(t *testing.T) {
	s := newScene(t)
	a, i := s.survey()
	forbidden := s.m.whileBound(func(context.Context, *api, *instance) error {
		return apierrors.NewForbidden(crates.GroupResource(), "a", errors.New("no right"))
	})
	s.says(forbidden(s.ctx, a, i), "no right")
	s.erase(kcp.Bound(), "crates")
	s.must(forbidden(s.ctx, a, i))
	s.answer(http.StatusInternalServerError, "/apibindings")
	s.says(forbidden(s.ctx, a, i), "no right")
}

func TestAnInstanceThatWasCreatedMeanwhileIsMovedToo(t *testing.T) {
	s := newScene(t)
	a, _ := s.survey()
	s.erase(crates, "a")
	s.addCrate("late")
	s.answer(http.StatusConflict, "/resourcegraphdefinitions") // krop rejects the blueprint
	left, err := s.m.publishIfEmpty(s.ctx, a)
	s.says(err, "created meanwhile")
	s.says(left, "Crate late")
	s.says(a.pending(), "Crate a", "Crate late")
}

func TestAnInstanceStaysUntilItsRecordIsGoneAndItsChildrenAreHandedOver(t *testing.T) {
	s := newScene(t)
	s.add(configMaps, `{apiVersion: v1, kind: ConfigMap, metadata: {name: record, labels: {%s: "true", %s: %s}}}`, labelLiveness, v1alpha1.LabelBlueprint, crateExport)
	a, i := s.survey()
	for name, failed := range map[string]string{"record": "remove the liveness record", "a-data": "hand over the children"} {
		s.answer(http.StatusUnprocessableEntity, "/configmaps/"+name)
		s.says(s.m.takeOver(s.ctx, a), failed)
		s.isUnchanged(crates, i.Object)
	}
}
