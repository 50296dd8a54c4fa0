package gc

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestWhatHasGoneDuringACutIsForgotten(t *testing.T) {
	b := newBed()
	kind := newServedKind(b.InstanceController, testExport, only(testProgram("v1")), b.stored)
	events := kind.newInstanceEvents()
	events.Added(instance("c", "stays", "1"))
	events.Added(instance("c", "goes", "2"))
	events.Listed()
	kind.index.setBinding(v1alpha1.CauseBindingDeleted, kind.index.in("c"))
	events.Interrupted()
	kind.put(instance("c", "made", "3")) // by a request, which the list may not have
	events.Added(instance("c", "stays", "1"))
	events.Listed()
	if known := kind.index.all(); len(known) != 2 || known["1"].Name != "stays" || known["3"].Name != "made" {
		t.Errorf("known are %v", known)
	}
	if kind.index.isUnbound("2") || !kind.index.isUnbound("1") {
		t.Error("what was unbound is not what is stored of it")
	}
	if !kind.watches.relisting.Load() {
		t.Error("nobody looks for what is left of the children")
	}
}

func TestWhatStorageDoesNotHaveIsForgotten(t *testing.T) {
	b := newBed()
	kind := newServedKind(b.InstanceController, testExport, only(testProgram("v1")), b.stored)
	key := kind.put(instance("c", "a", "u"))
	kind.forgetKey(key)
	if _, ok := kind.index.find("u"); ok {
		t.Error("it is still known")
	}
}

// deletions are Owners that record whose deletion is passed on to what it owns.
type deletions struct {
	noOwners
	names []string
}

func (d *deletions) Gone(key v1alpha1.InstanceKey, _ *unstructured.Unstructured) {
	d.names = append(d.names, key.Name)
}

func TestOnlyADeletionThatWasSeenIsPassedOn(t *testing.T) {
	b, passed := newBed(), &deletions{}
	b.config.Owners = passed
	events := newServedKind(b.InstanceController, testExport, only(testProgram("v1")), b.stored).newInstanceEvents()
	events.Added(instance("c", "deleted", "1"))
	events.Added(instance("c", "missing", "2"))
	events.Listed()
	events.Deleted(instance("c", "deleted", "1"))
	events.Interrupted()
	events.Listed()
	if !slices.Equal(passed.names, []string{"deleted"}) {
		t.Errorf("passed on: %v", passed.names)
	}
}
