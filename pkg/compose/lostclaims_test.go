package compose_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

func (d disks) deleteClaim(name string) {
	d.Helper()
	d.patchClaim(name, []byte(`{"metadata":{"finalizers":null}}`))
	d.succeeds(d.claims.Delete(d.Context(), name, metav1.DeleteOptions{}))
}

func (d disks) bindClaim(name string) {
	d.Helper()
	d.addClaim(name, map[string]string{"app": "db"})
	d.provide(name, "1Gi")
}

// lossAfter changes the child, as its controller does when a Pod goes or comes. It returns the message of DataRecreated, if any.
func (d disks) lossAfter(change string) string {
	d.Helper()
	d.patchChild("server", fmt.Sprintf(`{"metadata":{"annotations":{"example.org/change":%q}}}`, change))
	d.reconcile()
	conditions, err := engine.StatusConditions(d.store.get())
	d.succeeds(err)
	if loss := meta.FindStatusCondition(conditions, v1alpha1.ConditionDataRecreated); loss != nil {
		return loss.Message
	}
	return ""
}

// expectLosses replaces the claim twice.
func (d disks) expectLosses(kind string) {
	d.Helper()
	for range 2 {
		if loss := d.lossAfter("a restart"); loss != "" {
			d.Fatalf("the claim is the same, and the condition says: %s", loss)
		}
		d.deleteClaim("data-db-0")
		d.lossAfter("the Pod has gone")
		d.bindClaim("data-db-0")
		loss := d.lossAfter("the Pod is back")
		if !strings.Contains(loss, "a volume claim of the host's "+kind) {
			d.Fatalf("the claim is another, and the condition says: %q", loss)
		}
		_, token, _ := strings.Cut(loss, v1alpha1.AnnotationAcknowledgeDataLoss+"=")
		d.annotateInstance(v1alpha1.AnnotationAcknowledgeDataLoss, token)
	}
}

func TestAReplacedClaimOfAStatefulSetIsALoss(t *testing.T) {
	d := newDisks(t, true)
	d.expectLosses("StatefulSet")
	d.reconcile()
	d.expectOnlyReads()
}

func TestOnlyTheClaimsOfReplicasThatAreToRunCanBeLost(t *testing.T) {
	d := newDisks(t, true)
	scale := func(replicas int) string {
		d.patchChild("server", fmt.Sprintf(`{"spec":{"replicas":%d}}`, replicas))
		return d.lossAfter("scaled")
	}
	d.bindClaim("data-db-1")
	scale(2)
	if claims := d.serverRow().Volumes; len(claims) != 2 {
		t.Fatalf("the row has the claims %v", claims)
	}
	scale(1)
	d.deleteClaim("data-db-1")
	d.bindClaim("data-db-1")
	if loss := scale(2); loss != "" {
		t.Fatalf("the claim of a surplus replica was deleted, and the condition says: %s", loss)
	}
	scale(0)
	d.deleteClaim("data-db-0")
	d.bindClaim("data-db-0")
	if scale(1) == "" {
		t.Error("a StatefulSet that was scaled to zero has lost its data without a sign")
	}
}

// installing says that each release has installed one workload.
type installing struct {
	deletion.NoNeighbours
	workload *unstructured.Unstructured
}

func (i installing) Installed(context.Context, deletion.Child, *unstructured.Unstructured) *readiness.Installed {
	return &readiness.Installed{Workloads: []*unstructured.Unstructured{i.workload}}
}

func TestAReplacedClaimBehindAnOperatorOrAReleaseIsALoss(t *testing.T) {
	const blueprint = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - {id: server, target: host, holdsData: true, readyWhen: ["${has(server.status.up)}"], template: {apiVersion: %s, kind: %s, metadata: {name: db, namespace: PROVIDER}, spec: {}}}`
	for _, kind := range []schema.GroupVersionKind{
		{Group: "servers.example.org", Version: "v1", Kind: "Server"}, {Group: "helm.toolkit.fluxcd.io", Version: "v2", Kind: "HelmRelease"},
	} {
		t.Run(kind.Kind, func(t *testing.T) {
			f := newFixture(t, withClaims, map[string]any{"size": "1Gi"})
			f.installKind(kind, "Namespaced", "flux")
			f.program = f.compile(fmt.Sprintf(blueprint, kind.GroupVersion(), kind.Kind))
			f.write()
			d := disks{f, f.client.CoreV1().PersistentVolumeClaims(f.providerNamespace)}
			_, child := f.live("server")
			set := d.addStatefulSet(child, kind.Kind == "Server")
			f.composer.Neighbours = installing{workload: set}
			d.bindClaim("data-db-0")
			f.patchChild("server", `{"status":{"up":true}}`)
			f.reconcile()
			// An earlier version has noted no claims.
			f.editComposition(func(c *v1alpha1.Composition) { c.Resources[0].Volumes = nil })
			f.composer = compose.New(f.planes, nil)
			f.composer.Neighbours = installing{workload: set}
			d.expectLosses(kind.Kind)
		})
	}
}

func TestNoStatefulSetIsSearchedBehindAChildThatIsJustCreated(t *testing.T) {
	f := newFixture(t, withClaims, map[string]any{"size": "1Gi"})
	f.installKind(schema.GroupVersionKind{Group: "servers.example.org", Version: "v1", Kind: "Server"}, "Namespaced", "flux")
	f.program = f.compile(`
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - {id: server, target: host, holdsData: true, readyWhen: ["${true}"], template: {apiVersion: servers.example.org/v1, kind: Server, metadata: {name: db, namespace: PROVIDER}, spec: {}}}`)
	expectStates(t, f.write().Instance, map[string]v1alpha1.State{"server": v1alpha1.StateReady})
	f.reconcile()
	if calls := strings.Join(f.providerProxy.Seen(), "\n"); strings.Contains(calls, "statefulsets") || !strings.Contains(calls, "servers") {
		t.Errorf("got the calls:\n%s", calls)
	}
}

// addStatefulSet makes a ready one, as the controller of the child does.
func (d disks) addStatefulSet(child *unstructured.Unstructured, isOwned bool) *unstructured.Unstructured {
	d.Helper()
	labels := map[string]string{"app": "db"}
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Spec: appsv1.StatefulSetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "db:1"}}},
		},
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}},
	}}
	if isOwned {
		set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(child, child.GroupVersionKind())}
	}
	sets := d.client.AppsV1().StatefulSets(d.providerNamespace)
	_, err := sets.Create(d.Context(), set, metav1.CreateOptions{})
	d.succeeds(err)
	ready := `{"status":{"observedGeneration":1,"replicas":1,"readyReplicas":1,"currentReplicas":1,"updatedReplicas":1,"availableReplicas":1}}`
	set, err = sets.Patch(d.Context(), "db", types.MergePatchType, []byte(ready), metav1.PatchOptions{}, "status")
	d.succeeds(err)
	set.APIVersion, set.Kind = "apps/v1", "StatefulSet"
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(set)
	d.succeeds(err)
	return &unstructured.Unstructured{Object: fields}
}
