package histories

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// wayOut matches the messages that tell a user what to do.
var wayOut = regexp.MustCompile(`the annotation |ask the provider (to|for) |choose another name`)

// viewOf reads what the judge may know: the files, the planted data, the status and the Orphans.
func viewOf(all objects, edition judge.Edition) judge.View {
	view := judge.View{Edition: edition, Unlisted: !isListed(all[profileKey].object), Data: plantedIn(all), Saving: all.isSaving()}
	for _, at := range all.keys(onHost, applications) {
		view.HasApplication = true
		if isWaiting(all[at].object) {
			view.Waiting = true
		}
	}
	readConfigs(&view, all)
	if instance := all[instanceKey].object; instance != nil {
		view.Exists, view.Deleting, view.File = true, instance.GetDeletionTimestamp() != nil, fileOf(instance)
		view.Ready = text(readyCondition(instance), "status") == "True"
		readStatus(&view, all, instance, false)
	}
	markDataOfOrphanedVaults(&view, all)
	markDataOfFreeInstances(&view, all)
	return view
}

// markDataOfFreeInstances includes a nested instance that no parent has taken back yet.
func markDataOfFreeInstances(view *judge.View, all objects) {
	for _, at := range all.keys(inStore, "") {
		for _, row := range rowsOf(all[at].object) {
			if data, isPlanted := view.Data[text(row, "uid")]; isPlanted && holdOf(all[at].object) == "" {
				data.OfFreeInstance = true
				view.Data[text(row, "uid")] = data
			}
		}
	}
}

// markDataOfOrphanedVaults is for a nested instance that has outlived its parent. Its Orphan stands for its data too.
func markDataOfOrphanedVaults(view *judge.View, all objects) {
	for _, at := range all.keys(inStore, vaults) {
		record := all[key{place: inLedger, name: string(all[at].object.GetUID())}].object
		isOfVault := func(row *unstructured.Unstructured) bool { return text(row, "uid") == string(all[at].object.GetUID()) }
		if parent := all[instanceKey].object; record == nil || (parent != nil && slices.ContainsFunc(rowsOf(parent), isOfVault)) {
			continue
		}
		readStatus(&judge.View{Data: view.Data}, all, all[at].object, true)
		for _, row := range rowsOf(all[at].object) {
			uid := text(row, "uid")
			if holdOf(all[at].object) != "" { // it stands for the newer data under the names of its children
				uid = all.uidOnHost(row)
			}
			if data, isPlanted := view.Data[uid]; isPlanted && all[key{place: inLedger, name: uid}].object == nil {
				data.Orphan, data.OfConsumer = true, text(record, "spec", "kept") == string(v1alpha1.KeptConsumer)
				view.Data[uid] = data
			}
		}
	}
}

// uidOnHost is that of the object with a row's name; empty if there is none.
func (o objects) uidOnHost(row *unstructured.Unstructured) string {
	for _, at := range o.keys(onHost, text(row, "resource")) {
		if object := o[at].object; object.GetName() == text(row, "name") {
			return string(object.GetUID())
		}
	}
	return ""
}

func isListed(profile *unstructured.Unstructured) bool {
	return text(profile, "data", "listed") == "true"
}

func plantedIn(all objects) map[string]judge.Data {
	planted, doomed, served := map[string]judge.Data{}, all.doomed(), all.servedClaim()
	for _, at := range all.keys(onHost, "") {
		object := all[at].object
		name, uid := text(object, "metadata", "annotations", "planted"), string(object.GetUID())
		isStarting := at.resource == clusters && len(object.GetFinalizers()) == 0
		if name == "" || isStarting || slices.Contains(doomed, at) {
			continue
		}
		role, suffix, _ := strings.Cut(name, "-")
		record := all[key{place: inLedger, name: uid}].object
		planted[uid] = judge.Data{
			Role: roles[role], Name: name, Renamed: suffix == "new", Size: sizeOf(object), Volume: all.volumeSize(at), Password: object.GetGeneration(),
			Orphan: record != nil, Explained: record != nil && text(record, "spec", "message") != "",
			Attached: served == at.name, Bypassed: served != "" && served != at.name,
		}
	}
	return planted
}

func sizeOf(object *unstructured.Unstructured) int {
	size, _ := strconv.Atoi(text(object, "metadata", "annotations", "size")) // without one, it has shrunk to 0
	return size
}

func sizesIn(writes []write) map[string][]int {
	sizes := map[string][]int{}
	for _, w := range writes {
		if object := w.entry.object; object != nil && w.key.place == onHost {
			uid := string(object.GetUID())
			sizes[uid] = append(sizes[uid], sizeOf(object))
		}
	}
	return sizes
}

// readStatus adds what an instance says, and those nested in it.
func readStatus(view *judge.View, all objects, instance *unstructured.Unstructured, isInOrphan bool) {
	if holdOf(instance) != "" {
		view.Held, view.Holds = true, append(view.Holds, instance.GetName())
	}
	if wayOut.MatchString(text(readyCondition(instance), "message")) {
		view.NamesWayOut = true
	}
	for _, row := range rowsOf(instance) {
		isOrphan := isInOrphan || text(row, "state") == string(v1alpha1.StateOrphaned)
		nested := all[key{place: inStore, resource: text(row, "resource"), name: text(row, "name")}].object
		if nested != nil && text(row, "uid") != "" {
			readStatus(view, all, nested, isOrphan)
		}
		if data, isPlanted := view.Data[text(row, "uid")]; isPlanted {
			data.InUse, data.Orphan = !isOrphan, data.Orphan || isOrphan
			data.KeptByPolicy = v1alpha1.DeletionPolicy(text(row, "deletionPolicy")).Keeps()
			view.Data[text(row, "uid")] = data
		}
	}
}

func rowsOf(instance *unstructured.Unstructured) []*unstructured.Unstructured {
	return itemsOf(instance, "status", "composition", "resources")
}

func readyCondition(instance *unstructured.Unstructured) *unstructured.Unstructured {
	for _, condition := range itemsOf(instance, "status", "conditions") {
		if text(condition, "type") == v1alpha1.ConditionReady {
			return condition
		}
	}
	return &unstructured.Unstructured{}
}

func itemsOf(object *unstructured.Unstructured, path ...string) (items []*unstructured.Unstructured) {
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
	list, _ := value.([]any)
	for _, item := range list {
		items = append(items, &unstructured.Unstructured{Object: item.(map[string]any)})
	}
	return items
}
