package histories

import (
	"cmp"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// setFirstStatus makes a new object ready at once, unless it is a last step. Only events make anything else wait.
func (w *world) setFirstStatus(at key, object *unstructured.Unstructured) {
	switch at.resource {
	case applications:
		runVersion(object)
		set(object.Object, cmp.Or(expansionIn(w.memory.entry(hostNamespaceKey)), "0"), "status", "expansion")
	case databases:
		if w.shape.isOutside {
			acceptDatabase(object)
		}
	case claims:
		set(object.Object, "Bound", "status", "phase")
	case deployments:
		runPods(object)
	case jobs, backups:
		set(object.Object, stepRunning, "status", "phase")
	case namespaces:
		set(object.Object, "Active", "status", "phase")
	}
}

// expansionIn reads the note in the host's namespace, by which a new application reports the same as an earlier one.
func expansionIn(namespace entry) string { return text(namespace.object, "status", "expansion") }

func reportExpansion(object *unstructured.Unstructured) {
	set(object.Object, strconv.Itoa(expansion), "status", "expansion")
}

func runVersion(application *unstructured.Unstructured) {
	set(application.Object, text(application, "spec", "version"), "status", "version")
}

func isWaiting(application *unstructured.Unstructured) bool {
	return text(application, "spec", "version") != text(application, "status", "version")
}

// runHost is one round of the host's controllers: the garbage collector, that of namespaces, and the operators.
func (w *world) runHost() {
	w.runOperator()
	all := w.memory.objects
	for _, at := range all.doomed() {
		w.memory.put(byOthers, at, nil)
	}
	for _, at := range all.keys(onHost, clusters) {
		if len(all[at].object.GetFinalizers()) == 0 {
			w.startCluster(at)
		}
	}
	w.runWorkloads()
}

// doomed are the objects on the host that are being deleted, with their contents and what they own.
func (o objects) doomed() []key {
	keys, staying := o.keys(onHost, ""), sets.New[types.UID]()
	for _, at := range keys {
		namespace := o[key{place: onHost, resource: namespaces, name: at.namespace}].object
		isInEnding := namespace != nil && namespace.GetDeletionTimestamp() != nil
		if !isInEnding && o[at].object.GetDeletionTimestamp() == nil {
			staying.Insert(o[at].object.GetUID())
		}
	}
	return slices.DeleteFunc(keys, func(at key) bool {
		owners := o[at].object.GetOwnerReferences()
		hasLostOwner := len(owners) > 0 && !staying.Has(owners[0].UID)
		return staying.Has(o[at].object.GetUID()) && !hasLostOwner
	})
}

// startCluster gives a Cluster its only sign of state, a finalizer, and a claim that it owns.
func (w *world) startCluster(at key) {
	cluster := w.memory.get(at)
	cluster.SetFinalizers([]string{"operator.example.com/cleanup"})
	w.memory.put(byOthers, at, cluster)
	at.resource = claims
	claim := w.newObject(at, "PersistentVolumeClaim")
	claim.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(cluster, cluster.GroupVersionKind())})
	w.memory.put(byOthers, at, claim)
}

func (w *world) newObject(at key, kind string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": kind}}
	object.SetNamespace(at.namespace)
	object.SetName(at.name)
	object.SetUID(w.memory.nextUID(at))
	return object
}

// change edits objects as somebody other than krop.
func (w *world) change(in place, resource string, edit func(*unstructured.Unstructured)) {
	for _, at := range w.memory.keys(in, resource) {
		changed := w.memory.get(at)
		edit(changed)
		w.memory.put(byOthers, at, afterUpdate(w.memory.entry(at).object, changed, "kubectl"))
	}
}
