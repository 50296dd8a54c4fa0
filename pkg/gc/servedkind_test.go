package gc

import (
	"testing"

	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestWhatHasGoneDuringACutIsForgotten(t *testing.T) {
	b := newBed()
	kind := newServedKind(b.InstanceController, testExport, only(testProgram("v1")), b.stored)
	handle := kind.instanceHandler()
	handle(watch.Added, instance("c", "stays", "1"))
	handle(watch.Added, instance("c", "goes", "2"))
	handle(watch.Bookmark, nil)
	kind.index.setBinding(v1alpha1.CauseBindingDeleted, kind.index.in("c"))
	handle(watch.Error, nil)
	kind.put(instance("c", "made", "3")) // by a request, which the list may not have
	handle(watch.Added, instance("c", "stays", "1"))
	handle(watch.Bookmark, nil)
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
