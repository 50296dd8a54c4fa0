package migrate

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/poll"
)

// crossplaneScene has the planned transfer of a composite, which controls the ConfigMap "managed", to the instance "next".
type crossplaneScene struct {
	*scene
	run      *crossplaneRun
	transfer *transfer
	root     *oldComposite
}

func newCrossplaneScene(t *testing.T) *crossplaneScene {
	s := &crossplaneScene{scene: newScene(t)}
	host, err := connectHost(s.ctx, server.Admin)
	s.must(err)
	// The guard of an earlier test may still be in effect for its composite's name.
	xr := s.add(crates, "{apiVersion: example.org/v1, kind: Crate, metadata: {name: old-%s}}", rand.String(8))
	managed := s.add(configMaps, `{apiVersion: v1, kind: ConfigMap, metadata: {name: managed,
	  ownerReferences: [{apiVersion: example.org/v1, kind: Crate, name: %s, uid: %q, controller: true}]}}`, xr.GetName(), xr.GetUID())
	key := v1alpha1.InstanceKey{Export: v1alpha1.ExportKey{Cluster: "provider", Name: crateExport}, Cluster: "consumer", Name: "next"}
	source := originalOf(crates, xr)
	s.root = &oldComposite{
		Key: key, Composite: source, Handed: map[string]*original{"data": originalOf(configMaps, managed)},
		Instance: s.parse("{apiVersion: example.org/v1, kind: Crate, metadata: {name: next}}"), Handover: handoverOf(&hostObject{source, xr}, key),
	}
	s.transfer = &transfer{Source: source, Root: s.root}
	s.run = &crossplaneRun{handoverRun: handoverRun{runner: s.m.runner, host: host}, saved: &transfers{
		Format: transfersFormat, Workspace: "provider", Host: host.identity, Transfers: []*transfer{s.transfer},
	}}
	t.Cleanup(func() {
		s.must(errors.Join(host.removePolicy(s.ctx, s.transfer.guardName()), s.run.forget(s.ctx, s.transfer)))
	})
	return s
}

func TestTheFileOfATransferIsForOneCluster(t *testing.T) {
	s := newCrossplaneScene(t)
	s.must(s.run.save())
	_, err := loadTransfers(s.run.File, "provider", "another")
	s.says(err, "leads to another")
}

func TestTwoCompositesDoNotGetOneInstance(t *testing.T) {
	s := newCrossplaneScene(t)
	s.must(s.run.writeRecords(s.ctx, s.transfer))
	root := *s.root
	root.Composite = originalOf(crates, s.get(crates, "a"))
	second := &transfer{Source: root.Composite, Root: &root}
	s.run.chosen = []*transfer{s.transfer, second}
	s.says(s.run.checkUnique(second, &root), "goes to the same instance")

	s.run.chosen = []*transfer{second}
	before := s.get(crates, "a")
	s.says(s.run.moveAll(s.ctx), "reserves the instance for another composite")
	s.isUnchanged(crates, before)
	s.must(s.run.forget(s.ctx, second))
	if record, err := s.run.readRecord(s.ctx, s.root); record == nil {
		t.Errorf("the first one has lost its reservation: %v", err)
	}
}

func TestNoInstanceIsCreatedOrUsedThatWouldMakeNewResources(t *testing.T) {
	s := newCrossplaneScene(t)
	s.says(s.run.create(s.ctx, s.transfer), errNotFound.Error())
	if s.get(crates, "next") != nil {
		t.Error("it was created")
	}
	s.addCrate("next")
	s.says(s.run.reserve(s.ctx, s.transfer), "with its own children")
	s.says(s.run.create(s.ctx, s.transfer), "with its own children")
}

func TestACompositeThatWasResumedKeepsItsResources(t *testing.T) {
	s := newCrossplaneScene(t)
	before := s.get(configMaps, "managed")
	s.transfer.Phase = phasePaused
	s.says(s.run.move(s.ctx, s.transfer), "has unpaused")
	s.isUnchanged(configMaps, before)

	resumed := s.get(crates, s.root.Composite.Name)
	poll.Within(time.Minute).Succeeds(t, func() error {
		if _, err := s.of(crates).Update(s.ctx, resumed, metav1.UpdateOptions{DryRun: dryRun}); !apierrors.IsForbidden(err) {
			return errors.Join(errors.New("the guard does not refuse the composite"), err)
		}
		return nil
	})
}

func TestAResourceOfAnotherInstanceIsNeitherReleasedNorGivenBack(t *testing.T) {
	s := newCrossplaneScene(t)
	s.patch(configMaps, "managed", "metadata: {annotations: {%s: another}}", v1alpha1.AnnotationReleasedBy)
	before := s.get(configMaps, "managed")
	s.says(s.run.release(s.ctx, s.transfer), "already handed")
	s.says(s.run.giveBack(s.ctx, s.transfer), "already handed")
	s.isUnchanged(configMaps, before)

	s.patch(configMaps, "managed", "metadata: {annotations: null, labels: {%s: another}}", v1alpha1.LabelInstanceUID)
	s.says(s.run.giveBack(s.ctx, s.transfer), "still the child of an instance")
}

func TestAnObjectInThePlaceOfAResourceIsNotHandedOver(t *testing.T) {
	s := newCrossplaneScene(t)
	s.erase(configMaps, "managed")
	theirs := s.add(configMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: managed}}")
	s.must(s.run.release(s.ctx, s.transfer))
	s.isUnchanged(configMaps, theirs)
	s.addCrate("next")
	s.says(s.run.checkArrived(s.ctx, s.transfer), "was deleted during the migration")
}

func TestAResourceThatWouldBeCopiedDroppedOrDeletedBlocks(t *testing.T) {
	s := newCrossplaneScene(t)
	gvk := s.root.Handed["data"].gvk()
	read := func(target v1alpha1.Target) error {
		program := &engine.Program{
			Nodes: []engine.Node{{ID: "all", GVK: gvk, Target: target}}, Pipeline: &engine.Pipeline{Routes: []engine.Route{{Node: "all", GVK: gvk}}},
		}
		reference := corev1.ObjectReference{APIVersion: "v1", Kind: "ConfigMap", Namespace: metav1.NamespaceDefault, Name: "managed"}
		return (&treeReader{crossplaneRun: s.run, seen: sets.New[types.UID]()}).readComposed(s.ctx, s.root, &offer{Program: program}, reference, 0)
	}
	s.says(read(v1alpha1.TargetConsumer), "would create a copy")
	s.patch(configMaps, "managed", "metadata: {annotations: {%s: Background}}", annotationDeletionAttempt)
	s.says(read(v1alpha1.TargetHost), "has tried to delete")
	s.patch(configMaps, "managed", "metadata: {annotations: null}")
	s.must(read(v1alpha1.TargetHost))
	s.says(read(v1alpha1.TargetHost), "two resources with the key")
	s.erase(configMaps, "managed")
	s.must(read(v1alpha1.TargetHost))
	s.says(s.run.changes, "The instance may create it")
}
