package gc

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// thatReads is an instance that reads others by name.
func thatReads(name string, others ...string) *unstructured.Unstructured {
	object := instance("a", name, "uid-"+name)
	var references []any
	for _, other := range others {
		references = append(references, map[string]any{"target": "consumer", "namespace": "default", "name": other})
	}
	_ = unstructured.SetNestedSlice(object.Object, references, "status", "composition", "references")
	return object
}

// usersIn finds the users of an instance among those that are stored.
func usersIn(stored *memory) registry.Uses {
	return func(_ context.Context, _ v1alpha1.ExportKey, used *unstructured.Unstructured) (users []protection.User, err error) {
		stored.mutex.Lock()
		defer stored.mutex.Unlock()
		for key, other := range stored.objects {
			for _, object := range engine.ReadObjects(other) {
				if object.Name == used.GetName() {
					users = append(users, protection.User{Key: key, Instance: other.DeepCopy()})
				}
			}
		}
		return users, nil
	}
}

func TestWhatIsUsedGoesAfterItsUsersUnlessTheyUseEachOther(t *testing.T) {
	for name, test := range map[string]struct {
		stored []*unstructured.Unstructured
		first  string // that has to go before the others; empty if all go at once
	}{
		"a chain":  {[]*unstructured.Unstructured{thatReads("top", "middle"), thatReads("middle", "bottom"), thatReads("bottom")}, "top"},
		"a circle": {[]*unstructured.Unstructured{thatReads("top", "middle"), thatReads("middle", "bottom"), thatReads("bottom", "top")}, ""},
		"itself":   {[]*unstructured.Unstructured{thatReads("top", "top")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed()
			b.config.Uses = usersIn(b.stored)
			for _, object := range test.stored {
				b.stored.put(object)
			}
			b.start(t, testProgram("v1"))
			for _, object := range test.stored {
				if object.GetName() != test.first {
					_ = b.stored.Delete(t.Context(), testKey("a", object.GetName()))
				}
			}
			if test.first != "" {
				eventually(t, "the status says what is awaited", func() bool {
					found, err := b.stored.Get(t.Context(), testKey("a", "middle"))
					blocked, _, _ := unstructured.NestedString(found.Object, "status", "blockedBy")
					return err == nil && blocked == " default/top uses it"
				})
				_ = b.stored.Delete(t.Context(), testKey("a", test.first))
			}
			eventually(t, "all are gone", func() bool {
				uids, _ := b.stored.UIDsIn(t.Context(), "a")
				return uids.Len() == 0
			})
		})
	}
}

func TestAUserThatStaysKeepsWhatItUsesUnlessAllGoes(t *testing.T) {
	b := newBed()
	b.InstanceController.config.Uses = usersIn(b.stored)
	kept, forced := thatReads("kept"), thatReads("forced")
	v1alpha1.Annotate(forced, v1alpha1.AnnotationForceDelete, "true")
	for _, object := range []*unstructured.Unstructured{kept, forced, thatReads("user", "kept", "forced")} {
		b.stored.put(object)
	}
	b.start(t, testProgram("v1"))
	for _, name := range []string{"kept", "forced"} {
		_ = b.stored.Delete(t.Context(), testKey("a", name))
	}
	eventually(t, "what is deleted by force is gone", func() bool {
		_, err := b.stored.Get(t.Context(), testKey("a", "forced"))
		return err != nil
	})
	eventually(t, "the other one waits", func() bool {
		found, err := b.stored.Get(t.Context(), testKey("a", "kept"))
		if err != nil {
			t.Fatal(err)
		}
		blocked, _, _ := unstructured.NestedString(found.Object, "status", "blockedBy")
		return blocked == " default/user uses it"
	})
}

func TestAPausedInstanceHasNoChildrenWrittenAndNoneDeleted(t *testing.T) {
	b := newBed()
	paused := thatReads("calm")
	v1alpha1.Annotate(paused, v1alpha1.AnnotationPaused, "true")
	b.stored.put(paused)
	b.start(t, testProgram("v1"))
	eventually(t, "the status says that it is paused", func() bool {
		found, err := b.stored.Get(t.Context(), testKey("a", "calm"))
		conditions, _ := engine.StatusConditions(found)
		return err == nil && len(conditions) == 2 && conditions[0].Reason == v1alpha1.ReasonPaused
	})
	_ = b.stored.Delete(t.Context(), testKey("a", "calm"))
	found, _ := b.stored.Get(t.Context(), testKey("a", "calm"))
	if passes := b.composer.passes(); found == nil || len(passes) > 0 {
		t.Fatalf("the instance is %v after the passes %v", found, passes)
	}
	v1alpha1.Resume(found)
	b.stored.put(found)
	eventually(t, "the deletion continues", func() bool {
		_, err := b.stored.Get(t.Context(), testKey("a", "calm"))
		return err != nil
	})
}
