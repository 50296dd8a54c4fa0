package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// choreInterval is that of everyTwoSeconds.
	choreInterval   = 2 * time.Second
	everyTwoSeconds = `schedule: "@every 2s"`
	onSize          = "onChange: ${object.spec.size}"
	nameAndSize     = "{{ $object.metadata.name }} {{ $object.spec.size }}"
)

func (a actor) resizes(plant string, size int) {
	a.t.Helper()
	a.patch(plants, plant, fmt.Sprintf(`{"spec":{"size":%d}}`, size))
}

// awaitNotes waits until runs have written at least so many.
func (c chore) awaitNotes(least int) {
	c.t.Helper()
	eventually(c.t, "the schedule", func() error {
		if notes := c.written(c.host, configMaps); len(notes) < least {
			return fmt.Errorf("runs have written %q", notes)
		}
		return nil
	})
}

// suspend returns when no run is active any more.
func (c chore) suspend() {
	c.t.Helper()
	c.edit(`{"suspend":true}`)
	eventually(c.t, "the operation rests", func() error {
		operation, err := c.provider.Resource(operations).Get(c.t.Context(), c.name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if slices.ContainsFunc(c.runs(), func(run v1alpha1.OperationRun) bool { return !run.Status.State.IsFinished() }) {
			return fmt.Errorf("runs are active: %v", operation.Object["status"])
		}
		return fieldIs(operation, operation.GetGeneration(), "status", "observedGeneration")
	})
}

func TestLongAnOperationWithoutATriggerRunsOnce(t *testing.T) {
	t.Parallel()
	c := newChore(t, "digging")
	c.define(choreNote("first"), writesNotes)
	c.awaitRuns(v1alpha1.RunSucceeded)

	c.define(choreNote("edited"), writesNotes)
	c.run(0) // it would wait for a run that the edit had started
	c.awaitRuns(v1alpha1.RunSucceeded, v1alpha1.RunSucceeded)
	must(t, c.hasWritten(c.host, configMaps, "first", "edited"))
}

func TestAScheduleTrimsItsHistoryAndLeavesData(t *testing.T) {
	t.Parallel()
	c := newChore(t, "harvest")
	c.define(choreNote("{{ $run.name }}")+choreObject("scratch", "v1", "Secret", "{{ $run.name }}", ""),
		everyTwoSeconds, "timeZone: Asia/Kolkata", "successfulRunsHistoryLimit: 1",
		"writes: [{target: host, apiVersion: v1, kind: ConfigMap, namespace: default}, {target: host, apiVersion: v1, kind: Secret, namespace: default, holdsData: false}]")
	c.awaitNotes(3)
	c.suspend()
	c.awaitRuns(v1alpha1.RunSucceeded)
	c.awaitOnHost(secrets, c.runs()[0].Name)
	notes := c.written(c.host, configMaps)
	if len(notes) < 3 {
		t.Fatalf("only %q have stayed", notes)
	}
	time.Sleep(2 * choreInterval)
	must(t, c.hasWritten(c.host, configMaps, notes...))

	c.edit(`{"suspend":false}`)
	c.awaitNotes(len(notes) + 1)
	c.suspend()
	notes = c.written(c.host, configMaps)
	c.provider.kubectl("delete", "operation", c.name, "--timeout=1m")
	c.awaitRuns()
	c.awaitOnHost(secrets)
	must(t, c.hasWritten(c.host, configMaps, notes...))
}

func TestLongOnlyAChangeOfTheValueStartsARun(t *testing.T) {
	t.Parallel()
	c := newChore(t, "measuring")
	c.plant(c.east, "oak")
	c.define(choreNote(nameAndSize), forPlants, onSize, writesNotes)
	c.east.patch(plants, "oak", `{"spec":{"pot":"stone"}}`)
	c.east.resizes("oak", 1)
	c.awaitOnHost(configMaps, "oak 1")
	c.east.resizes("oak", 0) // a value that it had before
	c.awaitOnHost(configMaps, "oak 1", "oak 0")
	c.awaitRuns(v1alpha1.RunSucceeded, v1alpha1.RunSucceeded)

	c.plant(c.west, "elm")
	c.west.resizes("elm", 2) // maybe before krop has looked at the new instance
	c.awaitOnHost(configMaps, "oak 1", "oak 0", "elm 2")

	c.suspend()
	c.east.resizes("oak", 3)
	time.Sleep(choreInterval)
	must(t, c.hasWritten(c.host, configMaps, "oak 1", "oak 0", "elm 2"))
	c.edit(`{"suspend":false}`)
	c.awaitOnHost(configMaps, "oak 1", "oak 0", "elm 2", "oak 3")
}

func TestLongAChangeOfAWatchedObjectStartsARun(t *testing.T) {
	t.Parallel()
	c := newChore(t, "sheltering")
	c.provider.kubectl("create", "configmap", "weather", "--from-literal=sky=clear")
	c.define(choreNote("{{ $object.data.sky }}"), "watch: {apiVersion: v1, kind: ConfigMap, namespace: default, name: weather}",
		"onChange: ${object.data.sky}", `when: ${object.data.sky != "clear"}`, writesNotes)
	c.provider.patch(configMaps, "weather", `{"data":{"sky":"hail"}}`)
	c.awaitOnHost(configMaps, "hail")
	c.provider.patch(configMaps, "weather", `{"data":{"wind":"none"}}`)
	c.provider.patch(configMaps, "weather", `{"data":{"sky":"snow"}}`)
	c.awaitOnHost(configMaps, "hail", "snow")
	c.awaitRuns(v1alpha1.RunSucceeded, v1alpha1.RunSucceeded)
}

func TestLongAChangeDuringARunIsNotLost(t *testing.T) {
	t.Parallel()
	c := newChore(t, "staking")
	c.plant(c.east, "bean")
	c.define(heldJob(nameAndSize), forPlants, onSize, writesJobs)
	c.east.resizes("bean", 1)
	c.awaitOnHost(choreJobs, "bean 1")
	c.east.resizes("bean", 2)
	time.Sleep(choreInterval)
	must(t, c.hasWritten(c.host, choreJobs, "bean 1"))

	c.release()
	c.awaitOnHost(choreJobs, "bean 1", "bean 2")
	c.release()
	c.awaitRuns(v1alpha1.RunSucceeded, v1alpha1.RunSucceeded)
}

func TestLongAnOperationThatTriggersItselfIsSlowedDown(t *testing.T) {
	t.Parallel()
	c := newChore(t, "fertilizing")
	c.plant(c.east, "bamboo")
	c.define(`
apiVersion: chores.example.org/v1
kind: Plant
metadata: {name: bamboo, namespace: default, annotations: { {{ setResourceNameAnnotation "plant" }} }}
spec: {size: {{ add1 $object.spec.size }}}
`, forPlants, onSize, "writes: [{target: consumer, apiVersion: chores.example.org/v1, kind: Plant}]")
	c.east.resizes("bamboo", 1)
	c.awaitCondition(v1alpha1.ConditionThrottled)
	wantTexts(t, c.provider.kubectl("describe", "operation", c.name), v1alpha1.ReasonTriggersItself)
	if c.east.has(plants, "bamboo", int64(1), "spec", "size") == nil {
		t.Error("no run has changed the instance")
	}
}

func TestLongEachTriggerMakesOneRunWhileReplicasAreKilled(t *testing.T) {
	alone(t)
	changes, schedule, once := newChore(t, "grafting"), newChore(t, "airing"), newChore(t, "fencing")
	both := startReplicas(t)
	eventually(t, "they divide the work", func() error { return both.divided(t.Context(), 2) })
	changes.plant(changes.east, "apple")
	changes.plant(changes.west, "pear")
	changes.define(choreNote(nameAndSize), forPlants, onSize, longHistory, writesNotes)
	schedule.define(choreNote("{{ $run.time }}"), everyTwoSeconds, writesNotes)
	once.define(choreNote("once"), writesNotes)

	var want []string
	for round, roles := range [][2]replica{{both.first, both.second}, {both.second, both.first}} {
		killed, left := roles[0], roles[1]
		both.Lead(left.address)
		eventually(t, "requests get there", func() error {
			_, err := changes.east.in(plants).List(t.Context(), metav1.ListOptions{})
			return err
		})
		changes.east.resizes("apple", round+1) // its run may have begun
		killed.Kill()
		changes.west.resizes("pear", round+1) // nobody may look after it now
		want = append(want, fmt.Sprint("apple ", round+1), fmt.Sprint("pear ", round+1))
		changes.awaitOnHost(configMaps, want...)
		schedule.awaitNotes(len(schedule.written(schedule.host, configMaps)) + 2)
		must(t, killed.Start(t.Context()))
		eventually(t, "they divide the work again", func() error { return both.divided(t.Context(), 2) })
	}

	schedule.suspend()
	if times := schedule.written(schedule.host, configMaps); len(slices.Compact(slices.Clone(times))) != len(times) {
		t.Errorf("a scheduled time has run twice: %q", times)
	}
	changes.awaitRuns(slices.Repeat([]v1alpha1.RunState{v1alpha1.RunSucceeded}, len(want))...)
	must(t, changes.hasWritten(changes.host, configMaps, want...))
	once.awaitRuns(v1alpha1.RunSucceeded)
	must(t, once.hasWritten(once.host, configMaps, "once"))
}
