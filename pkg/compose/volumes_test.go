package compose_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

const withClaims = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string, image: string, service: string}}
  defaultTarget: host
  resources:
  - id: login
    generate: {password: {}}
    template: {apiVersion: v1, kind: Secret, metadata: {name: login, namespace: PROVIDER}, stringData: {user: "${schema.spec.service}"}}
  - id: server
    updatePolicy: Replace
    naming: {exact: true}
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db, namespace: PROVIDER}
      spec:
        serviceName: ${schema.spec.service}
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec: {containers: [{name: db, image: "${schema.spec.image}", envFrom: [{secretRef: {name: "${login.metadata.name}"}}]}]}
        volumeClaimTemplates:
        - metadata: {name: data}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "${schema.spec.size}"}}}
`

// disks is an instance whose StatefulSet has the bound claim data-db-0 of 1Gi. No controller runs, so the tests play them.
type disks struct {
	*fixture
	claims coreclient.PersistentVolumeClaimInterface
}

func newDisks(t *testing.T, expands bool) disks {
	t.Helper()
	t.Parallel()
	f := newFixture(t, withClaims, map[string]any{"size": "1Gi", "image": "db:1", "service": "db"})
	d := disks{f, f.client.CoreV1().PersistentVolumeClaims(f.providerNamespace)}
	class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: f.providerNamespace}, Provisioner: "example.org/disks", AllowVolumeExpansion: &expands}
	_, err := f.client.StorageV1().StorageClasses().Create(t.Context(), class, metav1.CreateOptions{})
	f.succeeds(err)
	f.write()
	d.addClaim("data-db-0", map[string]string{"app": "db"})
	d.provide("data-db-0", "1Gi")
	f.patchChild("server", `{"status":{"observedGeneration":1,"replicas":1,"readyReplicas":1,"currentReplicas":1,"updatedReplicas":1,"availableReplicas":1}}`, "status")
	f.reconcile()
	// Admission learns of the class by a watch.
	f.succeeds(wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		_, err := d.claims.Patch(ctx, "data-db-0", types.MergePatchType, requesting("9Gi"), metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}})
		return err == nil || !expands, nil
	}))
	return d
}

func requesting(size string) []byte {
	return fmt.Appendf(nil, `{"spec":{"resources":{"requests":{"storage":%q}}}}`, size)
}

func (d disks) addClaim(name string, labels map[string]string) {
	d.Helper()
	_, err := d.claims.Create(d.Context(), &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: &d.providerNamespace,
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		},
	}, metav1.CreateOptions{})
	d.succeeds(err)
}

func (d disks) patchClaim(name string, patch []byte, subresource ...string) {
	d.Helper()
	_, err := d.claims.Patch(d.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "somebody"}, subresource...)
	d.succeeds(err)
}

func (d disks) provide(name, capacity string) {
	d.Helper()
	d.patchClaim(name, fmt.Appendf(nil, `{"status":{"phase":"Bound","allocatedResourceStatuses":null,"capacity":{"storage":%q}}}`, capacity), "status")
}

func (d disks) expectRequest(name, want string) {
	d.Helper()
	claim, err := d.claims.Get(d.Context(), name, metav1.GetOptions{})
	d.succeeds(err)
	if got := claim.Spec.Resources.Requests.Storage().String(); got != want {
		d.Errorf("%s requests %s, want %s", name, got, want)
	}
}

// expectResize takes an empty reason for no condition.
func (d disks) expectResize(reason, part string) {
	d.Helper()
	got := cmp.Or(engine.ResizeCondition(d.store.get()), &metav1.Condition{})
	if got.Reason != reason || !strings.Contains(got.Message, part) {
		d.Errorf("the resize is %q: %s; want %q with %q", got.Reason, got.Message, reason, part)
	}
}

// order is a request that has to be accepted. Unlike update, it also applies as a request does.
func (d disks) order(field, value string) {
	d.Helper()
	d.succeeds(d.tryOrder(field, value))
}

func (d disks) tryOrder(field, value string) error {
	before := d.store.get()
	d.change(map[string]any{field: value})
	request := d.request()
	request.Before, request.Stored, request.Admission = before, true, true
	checked, err := d.composer.Preflight(d.Context(), request)
	if err != nil {
		d.store.put(before)
		return err
	}
	d.store.put(checked.Instance)
	request.Instance, request.Before = d.store.get(), nil
	_, err = d.composer.Apply(d.Context(), request, d.store)
	return err
}

func (d disks) expectRejected(size string, code int32, part string) {
	d.Helper()
	var status apierrors.APIStatus
	if err := d.tryOrder("size", size); !errors.As(err, &status) || status.Status().Code != code || !strings.Contains(err.Error(), part) {
		d.Errorf("the size %s gets %v, want %d with %q", size, err, code, part)
	}
}

func TestALargerSizeGrowsTheClaimsAndKeepsTheStatefulSet(t *testing.T) {
	d := newDisks(t, true)
	uid := d.uidOf("server")
	d.order("size", "2Gi")
	d.expectRequest("data-db-0", "2Gi")
	d.expectResize(v1alpha1.ReasonResizing, "growing to 2Gi")
	if _, live := d.live("server"); live.GetUID() != uid || live.GetGeneration() != 1 || !engine.IsReady(d.store.get()) {
		t.Errorf("the StatefulSet is %s of generation %d, and the instance is ready: %t", live.GetUID(), live.GetGeneration(), engine.IsReady(d.store.get()))
	}
	if d.reconcile().Again == 0 {
		t.Error("nothing looks at the claim again")
	}
	d.provide("data-db-0", "2Gi")
	if again := d.reconcile().Again; again != 0 {
		t.Errorf("a pass is due after %s", again)
	}
	d.expectResize("", "")
	d.expectOnlyReads()
	d.order("image", "db:2")
	if d.uidOf("server") != uid {
		t.Error("a later update has replaced the StatefulSet")
	}
}

func TestTheClaimsOfLaterReplicasGrowOnceTheyAreBound(t *testing.T) {
	d := newDisks(t, true)
	d.order("size", "2Gi")
	d.provide("data-db-0", "2Gi")
	d.patchChild("server", `{"spec":{"replicas":3}}`)
	d.addClaim("data-db-1", map[string]string{"app": "db"})
	d.addClaim("data-db-2", nil) // as from a snapshot
	d.addClaim("data-db-other-0", map[string]string{"app": "db"})
	d.provide("data-db-other-0", "1Gi")
	if d.reconcile().Again == 0 {
		t.Error("nothing waits for the claims to be bound")
	}
	d.expectResize("", "")
	d.provide("data-db-1", "1Gi")
	d.provide("data-db-2", "1Gi")
	d.reconcile()
	for name, want := range map[string]string{"data-db-1": "2Gi", "data-db-2": "2Gi", "data-db-other-0": "1Gi"} {
		d.expectRequest(name, want)
	}
}

func TestAClaimThatIsAChildFollowsItsOwnTemplate(t *testing.T) {
	d := newDisks(t, true)
	d.patchClaim("data-db-0", fmt.Appendf(nil, `{"metadata":{"labels":{%q:"any"}}}`, v1alpha1.LabelInstanceUID))
	d.order("size", "2Gi")
	d.expectRequest("data-db-0", "1Gi")
	d.expectResize("", "")
}

func TestASizeThatTheClaimsCannotGetIsRejected(t *testing.T) {
	t.Run("class", func(t *testing.T) {
		newDisks(t, false).expectRejected("2Gi", http.StatusForbidden, "can't grow to 2Gi: their storage class does not allow expansion")
	})
	t.Run("quota", func(t *testing.T) {
		d := newDisks(t, true)
		d.quota(d.providerNamespace, "requests.storage", "5Gi")
		d.expectRejected("20Gi", http.StatusForbidden, "can't grow to 20Gi: a quota in the host cluster is used up")
	})
	for verb, method := range map[string]string{"list": http.MethodGet, "update": http.MethodPut} {
		t.Run(verb, func(t *testing.T) {
			d := newDisks(t, true)
			d.providerProxy.Fail(func(response http.ResponseWriter, request *http.Request) bool {
				if request.Method != method || !strings.Contains(request.URL.Path, "/persistentvolumeclaims") {
					return false
				}
				http.Error(response, fmt.Sprintf(`User "krop" cannot %s resource "persistentvolumeclaims" in API group ""`, verb), http.StatusForbidden)
				return true
			})
			d.order("image", "db:2")
			d.expectResize("", "")
			d.expectRejected("2Gi", http.StatusForbidden, "krop may not "+verb+" persistentvolumeclaims in the host cluster")
		})
	}
	t.Run("value", func(t *testing.T) {
		d := newDisks(t, true)
		d.expectRejected("much", http.StatusUnprocessableEntity, "must be a quantity")
		d.expectRejected("0", http.StatusUnprocessableEntity, "greater than zero")
		d.expectRejected("500Mi", http.StatusUnprocessableEntity, "can't shrink to 500Mi: one has 1Gi already")
	})
}

func TestAClaimThatCannotGrowBlocksNoOtherChange(t *testing.T) {
	d := newDisks(t, false)
	d.change(map[string]any{"size": "2Gi"}) // as if it had been unbound then
	d.reconcile()
	d.expectResize(v1alpha1.ReasonResizeFailed, "does not allow expansion")
	d.order("image", "db:2")
	d.expectRejected("3Gi", http.StatusForbidden, "does not allow expansion")
	d.program = d.compile(strings.Replace(withClaims, "name: db, image", "name: next, image", 1))
	d.admit()
	d.order("size", "1Gi")
	d.expectResize("", "")
}

func TestAMistypedSizeCanBeCorrected(t *testing.T) {
	for size, want := range map[string]string{"2Gi": "2Gi", "1Gi": "1025Mi"} {
		t.Run(size, func(t *testing.T) {
			d := newDisks(t, true)
			d.order("size", "2000Gi")
			d.patchClaim("data-db-0", []byte(`{"status":{"allocatedResourceStatuses":{"storage":"ControllerResizeInfeasible"}}}`), "status")
			d.reconcile()
			d.expectResize(v1alpha1.ReasonResizeFailed, "ControllerResizeInfeasible")
			d.order("size", size)
			d.expectRequest("data-db-0", want)
		})
	}
}

func TestAClaimThatSomebodyHasMadeLargerStaysSo(t *testing.T) {
	d := newDisks(t, true)
	d.order("size", "2Gi")
	d.patchClaim("data-db-0", requesting("5Gi"))
	d.order("size", "3Gi")
	d.expectRequest("data-db-0", "5Gi")
	d.provide("data-db-0", "5Gi")
	d.order("size", "4Gi")
	d.expectRequest("data-db-0", "5Gi")
	d.expectResize("", "")
	d.expectRejected("3Gi", http.StatusUnprocessableEntity, "one has 5Gi")
}

func TestARevisionGrowsClaimsAndNeverShrinksThem(t *testing.T) {
	withSize := func(d disks, size string) {
		d.program = d.compile(strings.Replace(withClaims, "${schema.spec.size}", size, 1))
	}
	t.Run("smaller", func(t *testing.T) {
		d := newDisks(t, true)
		withSize(d, "3Gi")
		if changes, _ := d.changes(); len(changes.Children) != 1 || changes.Children[0].Action != v1alpha1.ActionUpdate {
			t.Errorf("the plan has %+v, want an update", changes.Children)
		}
		d.write()
		for _, size := range []string{"2Gi", "500Mi"} {
			withSize(d, size)
			d.write()
			d.expectRequest("data-db-0", "3Gi")
		}
		d.expectResize(v1alpha1.ReasonResizeSuperseded, "3Gi")
		d.patchClaim("data-db-0", []byte(`{"status":{"allocatedResourceStatuses":{"storage":"ControllerResizeInfeasible"}}}`), "status")
		d.reconcile()
		d.expectRequest("data-db-0", "1025Mi")
		d.provide("data-db-0", "1025Mi")
		d.reconcile()
		d.expectResize("", "")
	})
	t.Run("impossible", func(t *testing.T) {
		d := newDisks(t, false)
		withSize(d, "3Gi")
		if status := d.refused(); !strings.Contains(status.Message, "does not allow expansion") {
			t.Errorf("got %s", status.Message)
		}
	})
}

func TestARolloutWaitsUntilTheClaimsHaveGrown(t *testing.T) {
	d := newDisks(t, true)
	for _, step := range []struct{ size, want string }{{"2Gi", "server"}, {"2Gi", ""}, {"3Gi", "server"}, {"2Gi", ""}} {
		want := step.want
		d.change(map[string]any{"size": step.size})
		request := d.request()
		request.Previous = &v1alpha1.PreviousRevision{Ready: true, Stability: &v1alpha1.Stability{}}
		result, err := d.composer.Apply(t.Context(), request, d.store)
		d.succeeds(err)
		composition, err := engine.CompositionOf(result.Instance)
		d.succeeds(err)
		if got := composition.Previous.Stability; got.RollingOut != want || got.Ready != (want == "") {
			t.Errorf("the record is %+v, want it to wait for %q", got, want)
		}
		d.provide("data-db-0", "2Gi")
	}
}

func TestALossAndAReplacementAreJudgedByTheClaims(t *testing.T) {
	for name, isOwned := range map[string]bool{"claims stay": false, "claims go": true} {
		own := func(d disks) {
			if isOwned {
				d.patchClaim("data-db-0", fmt.Appendf(nil, `{"metadata":{"ownerReferences":[{"apiVersion":"apps/v1","kind":"StatefulSet","name":"db","uid":%q}]}}`, d.uidOf("server")))
			}
		}
		t.Run("lost, "+name, func(t *testing.T) {
			d := newDisks(t, true)
			own(d)
			d.deleteChild("server")
			d.reconcile()
			d.reconcile()
			if got := condition(t, d.store.get(), v1alpha1.ConditionDataRecreated) == "True"; got != isOwned {
				t.Errorf("a loss is reported: %t", got)
			}
		})
		t.Run("replaced, "+name, func(t *testing.T) {
			d := newDisks(t, true)
			own(d)
			request := d.request()
			d.change(map[string]any{"service": "other"})
			request.Before, request.Instance, request.Stored, request.Admission = request.Instance, d.store.get(), true, true
			result, err := d.composer.Preflight(t.Context(), request)
			d.succeeds(err)
			warnings := strings.Join(result.Warnings, "; ")
			if strings.Contains(warnings, "deletes its data") != isOwned || strings.Contains(warnings, "claims stay") == isOwned {
				t.Errorf("the warnings are %s", warnings)
			}
		})
	}
}

// leavingClaims says that each deleted StatefulSet has left some.
type leavingClaims struct {
	deletion.NoNeighbours
	left []v1alpha1.ObjectKey
}

func (l *leavingClaims) RecordClaims(_ context.Context, child deletion.Child, _ *unstructured.Unstructured) error {
	l.left = append(l.left, child.ObjectKey)
	return nil
}

func (l *leavingClaims) SetsWithLeftClaims(context.Context, deletion.Child) ([]v1alpha1.ObjectKey, error) {
	return l.left, nil
}

func TestTheNextOrderGetsThePasswordOfTheClaimsThatWereLeft(t *testing.T) {
	d := newDisks(t, true)
	_, before := d.live("login")
	d.composer.Neighbours = &leavingClaims{}
	if !d.teardown() {
		t.Fatal("the teardown waits")
	}
	d.replaceInstance()
	d.change(map[string]any{"service": "other"}) // which changes the Secret, as no instance may after a restore
	d.write()
	if _, after := d.live("login"); after.GetUID() != before.GetUID() || d.holdToken() != "" ||
		after.Object["data"].(map[string]any)["password"] != before.Object["data"].(map[string]any)["password"] {
		t.Errorf("the Secret %s has become %s, and the hold is %q", before.GetUID(), after.GetUID(), d.holdToken())
	}
}
