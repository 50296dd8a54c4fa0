package histories

import (
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// outsideOf reads the instances, the specs of their children, and the operator's databases. It reads no reservation.
func outsideOf(all objects, offered *offer) judge.Outside {
	view := judge.Outside{Databases: map[judge.Name]judge.Database{}, RollingOut: offered.finished != nil}
	for who := range judge.Who(judge.Instances) {
		instance := instanceOf(all[keyOf(who)].object)
		for at, e := range all {
			switch {
			case e.object == nil, writerOf(e.object) != who.String():
			case at.place == outside:
				view.Databases[judge.Name(at.name)] = judge.Database{ID: string(e.object.GetUID()), Writer: who}
			case at.resource == applications:
				instance.Waiting = text(e.object, "status", "version") != strconv.FormatInt(instance.File.Version, 10)
			case at.resource == databases:
				instance.Uses, instance.IsTuned = judge.Name(outsideName(e.object)), text(e.object, "spec", "tuning") == tuning
			}
		}
		view.Instances[who] = instance
	}
	return view
}

func instanceOf(stored *unstructured.Unstructured) judge.Instance {
	if stored == nil {
		return judge.Instance{}
	}
	instance := judge.Instance{
		File: fileOf(stored), Exists: true, Deleting: stored.GetDeletionTimestamp() != nil, Ready: text(readyCondition(stored), "status") == "True",
		NamesWayOut:    wayOut.MatchString(text(readyCondition(stored), "message")),
		RejectsEdition: text(stored, "status", "composition", "rejected", "message") != "",
	}
	for _, condition := range itemsOf(stored, "status", "conditions") {
		if strings.Contains(text(condition, "message"), "spec.tuning") {
			instance.ReportsTuning = true
		}
	}
	return instance
}
