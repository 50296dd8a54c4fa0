package compose_test

import (
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

func (f *fixture) failLastStep() {
	f.Helper()
	f.beginDeletion()
	f.editComposition(func(c *v1alpha1.Composition) {
		c.BeforeDeletion = &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionFailed, Message: "dump: it broke"}
	})
}

// orderedAgain returns the disk that a failed step has left, and has a new instance whose blueprint wants other rows on it.
func orderedAgain(t *testing.T, disk string) (*fixture, *corev1.ConfigMap) {
	t.Helper()
	f := withSteps(t, disk+dumpJob)
	f.failLastStep()
	f.expectLeft("disk")
	left := f.child("disk")
	f.replaceInstance()
	next := f.store.get()
	next.SetDeletionTimestamp(nil)
	f.store.put(next)
	f.program = f.compile(only(strings.Replace(disk, `rows: "7"`, `rows: "8"`, 1) + dumpJob))
	return f, left
}

func TestACorrectedOrderTakesBackWhatAFailedStepHasLeft(t *testing.T) {
	f, _ := orderedAgain(t, savedDisk)
	f.settle()
	f.expectNoHold()
	if disk := f.child("disk"); disk.Data["rows"] != "8" || disk.Annotations[v1alpha1.AnnotationKeptBecause] != "" {
		t.Errorf("the disk has %v and the marks %v", disk.Data, disk.Annotations)
	}
}

func TestAnImpossibleOrderNamesTheFailedStepAndTheWaysOut(t *testing.T) {
	fixed := strings.Replace(savedDisk, `data: {rows`, `immutable: true, data: {rows`, 1)
	for name, disk := range map[string]string{"patched": fixed, "replaced": strings.Replace(fixed, "holdsData: true,", "holdsData: true, updatePolicy: Replace,", 1)} {
		t.Run(name, func(t *testing.T) {
			f, left := orderedAgain(t, disk)
			status := f.refused()
			if status.Code != http.StatusUnprocessableEntity {
				t.Fatalf("got %d %s", status.Code, status.Message)
			}
			said := status.Details.Causes[len(status.Details.Causes)-1].Message
			for _, part := range []string{"dump: it broke", "Orphan " + deletion.OrphanName(f.program.Export, left.UID), "another name"} {
				if !strings.Contains(said, part) {
					t.Errorf("%q lacks %q", said, part)
				}
			}
		})
	}
}

func TestADefaultInstanceChangesNothingThatAFailedStepHasLeft(t *testing.T) {
	for name, mark := range map[string]func(*fixture){
		"itself": func(f *fixture) { f.annotateInstance(v1alpha1.AnnotationDefaultInstance, "true") },
		"nested": func(f *fixture) {
			root := f.store.get().DeepCopy()
			v1alpha1.Annotate(root, v1alpha1.AnnotationDefaultInstance, "true")
			f.composer.Nested = onlyNested{root}
			f.annotateInstance(v1alpha1.AnnotationInstance, v1alpha1.InstanceKey{Export: f.program.Export, Cluster: consumer, Name: "default"}.String())
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, left := orderedAgain(t, savedDisk)
			mark(f)
			warned := strings.Join(f.admit().Warnings, "\n")
			f.settle()
			if f.holdToken() == "" || f.reread(left).Data["rows"] != "7" {
				t.Fatalf("it is not held: %v", f.store.get().Object["status"])
			}
			if !strings.Contains(warned, "dump: it broke") || !strings.Contains(warned, deletion.OrphanName(f.program.Export, left.UID)) {
				t.Errorf("the hold says %q", warned)
			}
			f.program = f.compile(only(savedDisk + dumpJob))
			f.settle()
			f.expectNoHold()
		})
	}
}

func TestWhatAFailedStepHasLeftDoesNotGoWithTheBinding(t *testing.T) {
	f, _ := newBound(t, only(`
  - {id: books, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: books}}}`), map[string]any{"value": "a"})
	books := f.child("books")
	f.failLastStep()
	f.expectLeft("")
	if left := f.reread(books); len(books.OwnerReferences) != 1 || len(left.OwnerReferences) != 0 {
		t.Errorf("the data had the owners %v, and has %v", books.OwnerReferences, left.OwnerReferences)
	}
}

func TestANamespaceWithoutDataStaysAroundWhatAFailedStepHasLeft(t *testing.T) {
	f := newFixture(t, strings.NewReplacer("POLICY", "Delete", "- id: house", "- id: house\n    holdsData: false").Replace(housed), map[string]any{"size": "house data"})
	f.write()
	others := &recordedReleases{}
	f.composer.Neighbours = others
	f.failLastStep()
	f.expectLeft("")
	house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
	f.succeeds(err)
	if house.DeletionTimestamp != nil {
		t.Error("the namespace is deleted with the data")
	}
	if !others.has("data") {
		t.Error("the containers of other instances have not heard of the data")
	}
}
