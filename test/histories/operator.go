package histories

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// This operator keeps a database outside the cluster for each name that an object has. It uses one that exists, whoever has made it,
// and leaves the old one behind if the name changes.

// outsideName is empty for an object of another operator.
func outsideName(object *unstructured.Unstructured) string {
	return cmp.Or(text(object, "metadata", "annotations", "crossplane.io/external-name"), text(object, "spec", "name"))
}

// writerOf names the instance that an object is for.
func writerOf(object *unstructured.Unstructured) string { return text(object, "spec", "writer") }

func deletesOutside(object *unstructured.Unstructured) bool {
	if object.GetAPIVersion() == postgresAPI {
		return text(object, "spec", "databaseReclaimPolicy") == "delete"
	}
	policies, has, _ := unstructured.NestedStringSlice(object.Object, "spec", "managementPolicies")
	if has {
		return slices.Contains(policies, "Delete")
	}
	return text(object, "spec", "deletionPolicy") == "Delete"
}

func acceptDatabase(object *unstructured.Unstructured) {
	var ready unstructured.Unstructured
	must(yaml.Unmarshal([]byte(`{applied: true, conditions: [{type: Ready, status: "True"}]}`), &ready.Object))
	object.Object["status"] = ready.Object
	object.SetFinalizers([]string{"operator.example.com/database"})
}

// runOperator must run before objects that are being deleted disappear.
func (w *world) runOperator() {
	writers := map[key][]string{}
	var wanted []key
	for _, at := range w.memory.keys(onHost, databases) {
		object := w.memory.entry(at).object
		database := key{place: outside, name: outsideName(object)}
		switch {
		case database.name == "":
		case object.GetDeletionTimestamp() == nil:
			wanted = append(wanted, database)
			writers[database] = append(writers[database], writerOf(object))
		case deletesOutside(object):
			w.memory.put(byOthers, database, nil)
		}
	}
	for _, at := range wanted {
		database := cmp.Or(w.memory.get(at), w.newObject(at, "Data"))
		if !slices.Contains(writers[at], writerOf(database)) {
			set(database.Object, writers[at][0], "spec", "writer")
			w.memory.put(byOthers, at, database)
		}
	}
}
