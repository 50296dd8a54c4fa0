package histories

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// dayTwo is a Deployment whose ConfigMap has a name for each version and size, and a StatefulSet whose volume has that size. The policy
// Replace would cost the volume if krop let the API server refuse a size.
const (
	reader = `
  - id: config
    target: host
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: 'config-${string(schema.spec.version)}-${string(SIZE)}'}}
  - id: reader
    target: host
    template: {apiVersion: apps/v1, kind: Deployment, metadata: {namespace: default, name: reader}, spec: {config: '${config.metadata.name}'}}`
	withVolume = `
      spec: {volumeClaimTemplates: [{metadata: {name: disk}, spec: {resources: {requests: {storage: '${string(SIZE)}Gi'}}}}]}
    updatePolicy: Replace`
)

var requested = []string{"spec", "resources", "requests", "storage"}

// checkImmutable refuses what Kubernetes refuses.
func checkImmutable(live, next *unstructured.Unstructured) error {
	if reflect.DeepEqual(itemsOf(live, "spec", "volumeClaimTemplates"), itemsOf(next, "spec", "volumeClaimTemplates")) {
		return nil
	}
	return apierrors.NewInvalid(live.GroupVersionKind().GroupKind(), live.GetName(), field.ErrorList{field.Forbidden(field.NewPath("spec"), "is immutable")})
}

// runPods gives a workload one ready Pod of its present spec.
func runPods(workload *unstructured.Unstructured) {
	one := int64(1)
	workload.Object["status"] = map[string]any{
		"config": text(workload, "spec", "config"), "observedGeneration": one,
		"replicas": one, "readyReplicas": one, "availableReplicas": one, "currentReplicas": one, "updatedReplicas": one,
		"conditions": []any{map[string]any{"type": "Available", "status": "True"}},
	}
}

// beginRollout says in the answer to a write that the Pod is not of the new spec. A generation would tell equal states apart.
func beginRollout(workload *unstructured.Unstructured) {
	if text(workload, "spec", "config") != text(workload, "status", "config") {
		set(workload.Object, int64(0), "status", "updatedReplicas")
	}
}

// runWorkloads makes and grows volumes. It only replaces Pods while the application runs its version.
func (w *world) runWorkloads() {
	all := w.memory.objects
	isStuck := slices.ContainsFunc(all.keys(onHost, applications), func(at key) bool { return isWaiting(all[at].object) })
	for _, at := range all.keys(onHost, deployments) {
		deployment := w.memory.get(at)
		if !isStuck || text(deployment, "spec", "config") == text(deployment, "status", "config") {
			runPods(deployment)
			w.memory.put(byOthers, at, deployment)
		}
	}
	for _, at := range all.keys(onHost, statefulSets) {
		owner, claim := w.memory.get(at), w.memory.get(volumeOf(at))
		if claim == nil {
			claim = w.newObject(volumeOf(at), "PersistentVolumeClaim")
			claim.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GroupVersionKind())})
			set(claim.Object, text(itemsOf(owner, "spec", "volumeClaimTemplates")[0], requested...), requested...)
		}
		claim.Object["status"] = map[string]any{"phase": "Bound", "capacity": map[string]any{"storage": text(claim, requested...)}}
		w.memory.put(byOthers, volumeOf(at), claim)
		runPods(owner) // a Pod starts after its volume
		w.memory.put(byOthers, at, owner)
	}
}

func volumeOf(statefulSet key) key {
	return key{onHost, claims, statefulSet.namespace, "disk-" + statefulSet.name + "-0"}
}

// volumeSize is 0 unless the object is a StatefulSet that has its volume.
func (o objects) volumeSize(at key) int {
	claim := o[volumeOf(at)].object
	if claim == nil {
		return 0
	}
	size, _ := strconv.Atoi(strings.TrimSuffix(text(claim, requested...), "Gi")) // a size of another form counts as none
	return size
}

// readConfigs says which ConfigMaps the Pod of the reader has and lacks.
func readConfigs(view *judge.View, all objects) {
	for _, at := range all.keys(onHost, deployments) {
		used := key{onHost, configMaps, at.namespace, text(all[at].object, "status", "config")}
		view.LacksConfig = all[used].object == nil
		view.OtherConfigs = len(slices.DeleteFunc(all.keys(onHost, configMaps), func(config key) bool { return config == used }))
	}
}
