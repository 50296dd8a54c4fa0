package namespacesetup

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const roundTrip = time.Second

// distantHost keeps what is created, and takes a roundTrip for each read.
type distantHost struct {
	plane.Plane
	mutex   sync.Mutex
	objects map[string]*unstructured.Unstructured
	// reads counts all, and proofs those after which the host's identity is read too.
	reads, proofs int
}

func (h *distantHost) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return h, nil
}

func (h *distantHost) Get(_ context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	time.Sleep(roundTrip)
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.reads++
	if !object.IsHint {
		h.proofs++
	}
	if found := h.objects[object.Name]; found != nil {
		return found, nil
	}
	return nil, apierrors.NewNotFound(object.GVR.GroupResource(), object.Name)
}

func (h *distantHost) Create(_ context.Context, _ schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	owned := metav1.NewFieldsV1(fmt.Sprintf(`{"f:metadata": {"f:annotations": {"f:%s": {}}}}`, v1alpha1.AnnotationNamespaceSetup))
	object = object.DeepCopy()
	object.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: options.FieldManager, Operation: metav1.ManagedFieldsOperationApply, FieldsV1: owned}})
	h.objects[object.GetName()] = object
	return object, nil
}

func (h *distantHost) OnHost(v1alpha1.HostKey) plane.Planes { return h }

func TestANamespaceThatIsSetUpCostsOneRoundTripForAllItsAPIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, recent := &distantHost{objects: map[string]*unstructured.Unstructured{}}, NewRecent()
		passes := func() {
			for api := range 10 {
				of := isolatedInstance(true)
				policy := engine.Child{Key: v1alpha1.ObjectKey{Name: "policy"}, Object: &unstructured.Unstructured{}}
				policy.Object.SetName(policy.Key.Name)
				of.Program.Blueprint, of.Program.NamespaceObjects = fmt.Sprint(api), append(of.Program.NamespaceObjects, policy)
				if failures := New(host, noSiblings{}, recent, nil).Ensure(t.Context(), of, &engine.Plan{}, false); len(failures) > 0 {
					t.Fatal(failures)
				}
			}
		}
		passes()
		time.Sleep(setupMemory)
		host.reads, host.proofs = 0, 0
		begun := time.Now()
		passes()
		if took := time.Since(begun); took != roundTrip || host.reads != 3 || host.proofs != 0 {
			t.Errorf("%d round trips, %d reads and %d of the identity, want 1, 3 and 0", took/roundTrip, host.reads, host.proofs)
		}

		delete(host.objects, "policy")
		time.Sleep(setupMemory)
		passes()
		if host.objects["policy"] == nil || host.proofs == 0 {
			t.Errorf("a deleted object is %v after %d reads of the identity", host.objects["policy"], host.proofs)
		}
	})
}
