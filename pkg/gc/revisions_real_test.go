package gc_test

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/registry"
)

// consumersNode is a ConfigMap with the consumer, whose name ends with the ID.
func consumersNode(id string) string {
	return `
  - id: ` + id + `
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-` + id + `"}}
`
}

func (w *world) getsRevision(name string, revision int64) {
	w.t.Helper()
	eventually(w.t, name+" has the revision", func() bool { return engine.RevisionOf(w.get(name)) == revision })
}

// TestAnObjectInOneInstancesWayRejectsARevisionOnlyLocally so that a rollout skips that instance.
func TestAnObjectInOneInstancesWayRejectsARevisionOnlyLocally(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(serverNode))
	controller, _ := w.controller(gc.InstanceConfig{})
	w.create("blocked", plainSpec())
	w.create("free", plainSpec())
	w.write("blocked-more", nil, nil)

	w.publish(w.compile(serverNode + consumersNode("more")))
	controller.Serve(export, w.served.Programs, w.served.Records)
	w.getsRevision("free", 2)
	var blocked v1alpha1.Composition
	eventually(t, "the revision is rejected", func() bool {
		blocked = must(engine.CompositionOf(w.get("blocked")))(t)
		return blocked.Rejected != nil
	})
	if rejected := blocked.Rejected; blocked.GraphRevision != 1 || rejected.Revision != 2 || !rejected.Local || rejected.Temporary {
		t.Errorf("it has revision %d, and has rejected %+v", blocked.GraphRevision, rejected)
	}
}

// TestLimitsDoNotKeepInstancesFromARevision that has more children, neither those that follow nor those whose users choose it.
func TestLimitsDoNotKeepInstancesFromARevision(t *testing.T) {
	w := newWorld(t)
	w.builder.Catalog = &registry.Catalog{}
	w.publish(w.compile(serverNode + consumersNode("first")))
	w.builder.Catalog.Set(w.served)
	w.builder.Catalog.Configure(export, registry.Settings{Limits: &v1alpha1.Limits{Children: v1alpha1.ChildLimits{Consumer: new(int32(2))}}})
	chooses := w.create("chooses", plainSpec())
	w.create("follows", plainSpec())

	w.publish(w.compile(serverNode + consumersNode("first") + consumersNode("more")))
	w.builder.Catalog.Set(w.served)
	chooses.SetAnnotations(map[string]string{v1alpha1.AnnotationGraphRevision: v1alpha1.RevisionLatest})
	if _, _, err := w.storage().Update(w.ctx, "chooses", rest.DefaultUpdatedObjectInfo(chooses), nil, nil, false, &metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	w.getsRevision("chooses", 2)
	w.getsRevision("follows", 1)
	w.controller(gc.InstanceConfig{})
	w.getsRevision("follows", 2)
	eventually(t, "it has the new child", func() bool { more, _ := w.child("follows", "more"); return more != nil })

	const want = "requested: children.consumer=2, used: children.consumer=4, limited: children.consumer=2"
	if err := w.tryCreate("another"); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want 403 with %q", err, want)
	}
}
