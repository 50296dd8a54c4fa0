package workload

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func (c *cluster) putEvent(about *unstructured.Unstructured, second int, reason, message string) {
	c.objects = append(c.objects, parse(c.t, fmt.Sprintf(`{apiVersion: v1, kind: Event, lastTimestamp: "2000-01-01T00:00:%02dZ", reason: %s, message: %q,
		involvedObject: {apiVersion: %s, kind: %s, uid: %s}}`, second, reason, message, about.GetAPIVersion(), about.GetKind(), about.GetUID())))
}

func TestEventsShowThatTheHostRejectsThePodsOfAnyWorkload(t *testing.T) {
	c := &cluster{t: t}
	long := c.put("StatefulSet", "long", nil, "")
	c.putEvent(long, 1, "SuccessfulCreate", "its claim")
	c.putEvent(long, 1, failedCreate, "metadata.labels: must be no more than 63 characters")
	server := c.put("Server", "server", nil, "")
	c.putEvent(c.put("Job", "setup", server, ""), 2, failedCreate, "exceeded quota: private")
	recovered := c.put("StatefulSet", "recovered", nil, "")
	c.putEvent(recovered, 3, failedCreate, "exceeded quota: private")
	c.putEvent(recovered, 4, "SuccessfulCreate", "its Pod")

	for object, want := range map[*unstructured.Unstructured]string{
		long: "the host rejects a Pod (a name is too long)", server: "the host rejects a Pod (a quota is used up)",
		recovered: "", c.put("StatefulSet", "neighbour", nil, ""): "",
	} {
		if got := c.diagnose(object); got.Summary != want {
			t.Errorf("%s: got %+v, want %q", object.GetName(), got, want)
		}
	}
}

func TestOnlyTheRunsOfACronJobThatHaveNotEndedAreExamined(t *testing.T) {
	c := &cluster{t: t}
	backup := c.put("CronJob", "backup", nil, "")
	c.put("Pod", "of-first", c.put("Job", "first", backup, `conditions: [{type: Failed, status: "True"}]`), crashed)
	if got := c.diagnose(backup); got.Reason != "" {
		t.Errorf("a run that has ended: %+v", got)
	}
	c.put("Pod", "of-second", c.put("Job", "second", backup, ""), crashed)
	if got := c.diagnose(backup); !got.IsFailure() {
		t.Errorf("the present run: %+v", got)
	}
}
