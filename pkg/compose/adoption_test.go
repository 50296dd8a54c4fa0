package compose_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const adoptingTemplate = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {names: "[]string"}}
  resources:
  - id: store
    %s
    conflictPolicy: Adopt
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: books, namespace: CONSUMER}, data: {size: "1", allow: all}}
`

const adoptingPipeline = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {names: "[]string"}}
  pipeline: {steps: [{name: render, function: renderer}]}
  resources:
  - id: store
    %s
    conflictPolicy: Adopt
    produced: {apiVersion: v1, kind: ConfigMap, namespace: CONSUMER}
`

var exactPlacements = []string{"target: consumer", "target: provider\n    naming: {exact: true}", "target: host\n    naming: {exact: true}"}

var compositeController = []metav1.OwnerReference{{APIVersion: "example.org/v1", Kind: "Library", Name: "old", UID: "old", Controller: new(true)}}

func consenting() map[string]string {
	return map[string]string{v1alpha1.AnnotationAdoptableBy: exportKey.String()}
}

func (f *fixture) createBooks(metadata metav1.ObjectMeta) *corev1.ConfigMap {
	f.Helper()
	metadata.Name = "books"
	books := &corev1.ConfigMap{ObjectMeta: metadata, Data: map[string]string{"size": "1", "allow": "all", "theirs": "stays"}}
	books, err := f.client.CoreV1().ConfigMaps(f.consumerNamespace).Create(f.Context(), books, metav1.CreateOptions{FieldManager: "earlier"})
	if err != nil {
		f.Fatal(err)
	}
	return books
}

func TestAnObjectWithAForeignControllerIsNotAdopted(t *testing.T) {
	for _, blueprint := range []string{adoptingTemplate, adoptingPipeline} {
		for _, placement := range exactPlacements {
			f, _ := newPipeline(t, fmt.Sprintf(blueprint, placement), "books")
			books := f.createBooks(metav1.ObjectMeta{OwnerReferences: compositeController, Annotations: consenting()})
			if got := f.refused(); got.Code != http.StatusConflict || !strings.Contains(got.Message, "Library/old") {
				t.Errorf("%s: got %d %s, want 409 with the controller", placement, got.Code, got.Message)
			}
			books.OwnerReferences = nil
			if _, err := f.client.CoreV1().ConfigMaps(books.Namespace).Update(t.Context(), books, metav1.UpdateOptions{}); err != nil {
				t.Fatal(err)
			}
			if f.write(); f.child("store").UID != books.UID {
				t.Errorf("%s: it is not adopted without its controller", placement)
			}
		}
	}
}

func TestTheControllerOfWhatMayNotBeAdoptedIsWithheld(t *testing.T) {
	f := newFixture(t, strings.Replace(fmt.Sprintf(adoptingTemplate, exactPlacements[1]), "conflictPolicy: Adopt", "", 1), nil)
	f.createBooks(metav1.ObjectMeta{OwnerReferences: compositeController})
	if got := f.refused(); got.Code != http.StatusConflict || strings.Contains(got.Message, "Library") {
		t.Errorf("got %d %s, want 409 without the controller", got.Code, got.Message)
	}
}

func TestAChildThatIsHandedOverIsAdoptedWithItsController(t *testing.T) {
	f := newFixture(t, fmt.Sprintf(adoptingTemplate, ""), nil)
	key := v1alpha1.InstanceKey{Export: exportKey, Cluster: consumer, Namespace: f.consumerNamespace, Name: "db"}
	books := f.createBooks(metav1.ObjectMeta{OwnerReferences: compositeController, Annotations: map[string]string{v1alpha1.AnnotationReleasedBy: key.String()}})
	if f.write(); f.child("store").UID != books.UID {
		t.Error("it is not adopted")
	}
}

func TestAnAdoptedObjectLosesOnlyWhatItsTemplateDrops(t *testing.T) {
	for _, placement := range exactPlacements {
		blueprint := fmt.Sprintf(adoptingTemplate, placement)
		f := newFixture(t, blueprint, nil)
		f.createBooks(metav1.ObjectMeta{Annotations: consenting()})
		f.write()
		f.program = f.compile(strings.Replace(blueprint, `, data: {size: "1", allow: all}`, "", 1))
		f.write()
		if got := f.child("store").Data; !maps.Equal(got, map[string]string{"theirs": "stays"}) {
			t.Errorf("%s: the data is %v", placement, got)
		}
	}
}

func TestAdoptedElementsOfListsGoWithTheTemplate(t *testing.T) {
	f := newFixture(t, strings.Replace(ownedByKrop, "image: proxy,", "image: proxy, ports: [{containerPort: 80}],", 1), names())
	f.change(map[string]any{"replicas": int64(1), "image": "v1"})
	f.patch(`"metadata": {"name": "web"}, "spec": {"selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}},
		"spec": {"containers": [{"name": "proxy", "image": "proxy", "args": ["theirs"], "ports": [{"containerPort": 80}, {"containerPort": 81}]}]}}}`)
	f.write()
	f.program = f.compile(ownedByKrop)
	f.write()
	if got := f.deployment().Spec.Template.Spec.Containers[0]; len(got.Ports) != 1 || got.Ports[0].ContainerPort != 81 || len(got.Args) != 1 {
		t.Errorf("got %v, want only the port 81, and the arguments", got)
	}
}

func TestOnlyAFormerChildOnASharedPlaneIsTakenOver(t *testing.T) {
	for _, placement := range exactPlacements {
		f := newFixture(t, fmt.Sprintf(adoptingTemplate, placement+"\n    deletionPolicy: Orphan"), nil)
		f.createBooks(metav1.ObjectMeta{Annotations: consenting()})
		if f.admit().TakesOver {
			t.Errorf("%s: an adoption counts", placement)
		}
		f.apply()
		isShared := placement != exactPlacements[0]
		f.replaceInstance()
		if got := f.admit().TakesOver; got != isShared {
			t.Errorf("%s, after lost storage: got %t", placement, got)
		}
		f.apply()
		f.teardown()
		f.replaceInstance()
		if got := f.admit().TakesOver; got != isShared {
			t.Errorf("%s, after a release: got %t", placement, got)
		}
	}
}
