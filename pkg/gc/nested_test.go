package gc

import (
	"context"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// innerExport is another one, whose kind is served from the storage of a test's own.
var innerExport = v1alpha1.ExportKey{Cluster: "elsewhere", Name: "inners.example.org"}

func innerProgram() *engine.Program {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	crd.Spec.Group, crd.Spec.Names.Plural = "example.org", "inners"
	return &engine.Program{Blueprint: "inners", Export: innerExport, SpecHash: "inner", CRD: crd}
}

// innerRow speaks of an instance of the inner kind in the consumer's workspace.
func innerRow(name, uid string, policy v1alpha1.DeletionPolicy) v1alpha1.ComposedResource {
	return v1alpha1.ComposedResource{
		ID: "inner", Target: v1alpha1.TargetConsumer, APIVersion: "example.org/v1", Kind: "Inner", Resource: "inners",
		Namespace: "default", Name: name, UID: types.UID(uid), DeletionPolicy: policy, DataBasis: v1alpha1.DataDeclared,
	}
}

// ofOuter is an inner instance with the marks of an outer one.
func ofOuter(name, uid, outer string) *unstructured.Unstructured {
	object := instance("c", name, uid)
	object.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: outer, v1alpha1.LabelConsumerCluster: "c"})
	return object
}

// innerMemory stores what its keys say is of the inner export.
type innerMemory struct{ *memory }

func (m innerMemory) of(key v1alpha1.InstanceKey) v1alpha1.InstanceKey {
	key.Export = testExport // which is what memory knows
	return key
}

func (m innerMemory) Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	return m.memory.Get(ctx, m.of(key))
}

func (m innerMemory) DeleteWithData(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error {
	return m.memory.DeleteWithData(ctx, m.of(key), uid)
}

func (m innerMemory) DeleteExactly(ctx context.Context, key v1alpha1.InstanceKey, uid types.UID) error {
	return m.memory.DeleteExactly(ctx, m.of(key), uid)
}

func (m innerMemory) has(name string) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.objects[testKey("c", name)] != nil
}

func (m innerMemory) isDeleting(name string) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	object := m.objects[testKey("c", name)]
	return object != nil && object.GetDeletionTimestamp() != nil
}

// TestNestedInstancesOfAnUnboundOneGoFirst has one inner instance that finishes only when the test says so, one of
// another owner and one that is to be orphaned. Of two, no UID is recorded: their labels say whose they are.
func TestNestedInstancesOfAnUnboundOneGoFirst(t *testing.T) {
	t.Parallel()
	b := newBed()
	inner := innerMemory{newMemory()}
	var torn []string
	b.composer.teardown = func(_ context.Context, request compose.Request, _ compose.StatusWriter) (bool, *compose.Result, error) {
		for _, row := range inventory(request.Instance) {
			torn = append(torn, row.Name)
		}
		return request.Program.Export == testExport, &compose.Result{Instance: request.Instance}, nil
	}
	inner.put(ofOuter("mine", "10", "1"))
	inner.put(ofOuter("stolen", "11", "another"))
	inner.put(ofOuter("left", "12", "1"))
	inner.put(ofOuter("anew", "14", "1"))
	inner.put(ofOuter("hidden", "15", "1"))
	inner.put(instance("c", "foreign", "16"))
	b.stored.put(instance("c", "a", "1",
		innerRow("mine", "10", v1alpha1.DeletionDelete), innerRow("stolen", "11", v1alpha1.DeletionDelete),
		innerRow("left", "12", v1alpha1.DeletionOrphan), innerRow("anew", "13", v1alpha1.DeletionDelete),
		innerRow("hidden", "", v1alpha1.DeletionDelete), innerRow("foreign", "", v1alpha1.DeletionDelete),
		row(v1alpha1.TargetProvider, "there")))
	b.bindings.unknown = false // and the consumer has none
	run(t, b.InstanceController)
	b.Serve(innerExport, only(innerProgram()), inner)
	b.Serve(testExport, only(testProgram("v1")), b.stored)

	eventually(t, "the nested instances are being deleted", func() bool { return inner.isDeleting("mine") && inner.isDeleting("hidden") })
	b.quiet(t)
	if b.gone(testKey("c", "a")) {
		t.Fatal("the outer instance has gone before the nested one")
	}
	inner.remove(testKey("c", "hidden"))
	inner.remove(testKey("c", "mine"))
	eventually(t, "the outer instance goes, by event", func() bool { return b.gone(testKey("c", "a")) })
	for _, kept := range []string{"stolen", "left", "anew", "foreign"} {
		if !inner.has(kept) || inner.isDeleting(kept) {
			t.Errorf("%s was deleted", kept)
		}
	}
}

func TestABindingOfANestedKindBringsAPassOfOuterInstances(t *testing.T) {
	t.Parallel()
	b := newBed()
	b.stored.put(instance("c", "a", "1"))
	b.stored.put(instance("other", "z", "2"))
	run(t, b.InstanceController)
	b.Serve(innerExport, only(innerProgram()), innerMemory{newMemory()})
	b.Serve(testExport, only(testProgram("v1", engine.Node{ID: "inner", Target: v1alpha1.TargetConsumer, Origin: innerExport})), b.stored)
	b.idle(t)
	before, others := b.composer.count("v1 a"), b.composer.count("v1 z")
	b.BindingChanged(innerExport, "c", true)
	eventually(t, "the outer instance has a pass", func() bool { return b.composer.count("v1 a") > before })
	b.idle(t)
	if b.composer.count("v1 z") != others {
		t.Error("so has one of another consumer")
	}
}

func TestTheRuleDecidesAboutNestedInstancesOfAnUnboundOne(t *testing.T) {
	failed := func(parent *unstructured.Unstructured) *unstructured.Unstructured {
		return heldAfterRestore(withLastSteps(parent, v1alpha1.BeforeDeletionFailed))
	}
	saved := func(parent *unstructured.Unstructured) *unstructured.Unstructured {
		return withLastSteps(parent, v1alpha1.BeforeDeletionSucceeded)
	}
	for name, c := range map[string]struct {
		edit                                            func(*unstructured.Unstructured) *unstructured.Unstructured
		data                                            v1alpha1.DataMark
		isOrphan, isProtected, ofEarlierNamespace, goes bool
	}{
		"saved data":                         {edit: saved, data: v1alpha1.DataHeld, goes: true},
		"an orphan beside last steps":        {edit: saved, data: v1alpha1.DataHeld, isOrphan: true},
		"data from an earlier namespace":     {data: v1alpha1.DataHeld, ofEarlierNamespace: true},
		"data of a held parent":              {edit: heldAfterRestore, data: v1alpha1.DataHeld},
		"data after a failed step":           {edit: failed, data: v1alpha1.DataHeld},
		"no data, of a held parent":          {edit: heldAfterRestore, data: v1alpha1.DataNone, goes: true},
		"no data, after a failed step":       {edit: failed, data: v1alpha1.DataNone, goes: true},
		"no data, but protected and unsaved": {edit: failed, data: v1alpha1.DataNone, isProtected: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, inner := newStepped(t), innerMemory{newMemory()}
			s.Serve(innerExport, only(innerProgram()), inner)
			nested, listed := ofOuter("inner", "10", "1"), innerRow("inner", "10", v1alpha1.DeletionDelete)
			listed.HoldsData = c.data
			annotated(nested, v1alpha1.AnnotationHoldsData, string(c.data))
			if c.isProtected {
				annotated(nested, v1alpha1.AnnotationInstanceProtected, "true")
			}
			if c.isOrphan {
				listed.State, listed.Cause = v1alpha1.StateOrphaned, v1alpha1.CauseReferenceChanged
			}
			inner.put(nested)
			parent := instance("c", "a", "1")
			s.must(engine.SetComposition(parent, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{listed}}))
			if c.edit != nil {
				parent = c.edit(parent)
			}
			r := &reconciler{controller: s.InstanceController, key: steppedKey}
			if c.ofEarlierNamespace {
				record := orphan.Of(testExport, "tests")
				record.Instance = orphanInstance(steppedKey, parent.GetUID())
				_, _, err := s.config.Orphans.Review(t.Context(), record, deletion.Facts{Cause: v1alpha1.CauseNamespaceReplaced}, 0)
				s.must(err)
			}
			left, err := r.deleteNested(t.Context(), parent)
			s.must(err)
			if left != c.goes || inner.isDeleting("inner") != c.goes {
				t.Errorf("the parent waits: %t, and the nested instance is deleted: %t", left, inner.isDeleting("inner"))
			}
		})
	}
}
