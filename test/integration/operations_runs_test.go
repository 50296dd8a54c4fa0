package integration

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAnOperationRunsForTheInstancesOfAllConsumers(t *testing.T) {
	t.Parallel()
	c := newChore(t, "watering")
	c.plant(c.east, "fern")
	c.plant(c.west, "fern", "ivy")
	newChore(t, "unselected").plant(c.west, "cactus")
	c.define(choreNote("{{ $object.metadata.name }}"), forPlants, onlyByRequest, writesNotes)

	wantTexts(t, c.run(0, "--dry-run"), "create ConfigMap default/", "(host, dry run)", "3 succeeded")
	must(t, c.hasWritten(c.host, configMaps))

	wantTexts(t, c.run(0), c.east.user.Workspace()+"/default/fern: Succeeded", "(host)", "Succeeded (3 succeeded, 0 failed, 0 skipped of 3 instances)")
	must(t, c.hasWritten(c.host, configMaps, "fern", "fern", "ivy"))
	c.awaitEvent(c.west, "ivy", v1alpha1.ReasonOperationSucceeded)

	wantTexts(t, c.run(2, "--instance=fern"), "2 instances have this name")
	c.run(0, "--instance="+c.west.cluster()+"/default/cactus")
	c.run(0, "--dry-run", "--instance="+c.east.user.Workspace()+"/default/fern")
	must(t, c.hasWritten(c.host, configMaps, "fern", "fern", "ivy", "cactus"))
}

func TestLongAnOperationStopsAfterTooManyFailures(t *testing.T) {
	t.Parallel()
	c := newChore(t, "pruning")
	c.plant(c.east, "rose", "thistle")
	c.plant(c.west, "rose", "tulip")
	const spec = "for: {blueprint: plants, selector: {matchLabels: {chore: NAME}}, maxFailures: 1}"
	c.define(`{{ if eq $object.metadata.name "thistle" }}{{ fail "it stings" }}{{ end }}`+choreNote("{{ $object.metadata.name }}"),
		spec, "parallelism: 1", onlyByRequest, withoutRetries, writesNotes)
	wantTexts(t, c.run(1), "/default/thistle: Failed", "it stings", "3 succeeded, 1 failed")
	must(t, c.hasWritten(c.host, configMaps, "rose", "rose", "tulip"))
	c.awaitEvent(c.east, "thistle", v1alpha1.ReasonOperationFailed)

	c.define(`{{ fail "the shears are blunt" }}`, spec, "parallelism: 1", onlyByRequest, withoutRetries, writesNotes)
	wantTexts(t, c.run(1), "the shears are blunt", "Failed (0 succeeded, 2 failed")
}

func TestLongAWriteThatFailsItsDryRunKeepsAllOthersBack(t *testing.T) {
	t.Parallel()
	c := newChore(t, "repotting")
	c.plant(c.east, "palm")
	const writes = "writes: [{target: consumer, apiVersion: v1, kind: ConfigMap}, {target: host, apiVersion: v1, kind: Secret, namespace: default}]"
	objects := func(key string) string {
		return choreObject("a", "v1", "ConfigMap", "first", "") + choreObject("m", "v1", "Secret", "middle", "stringData: {'"+key+"': x}") +
			choreObject("z", "v1", "ConfigMap", "last", "")
	}
	c.define(objects("no key"), forPlants, onlyByRequest, "backoffLimit: 1", writes)
	wantTexts(t, c.run(1), "Failed, attempt 2", "no key")
	must(t, c.hasWritten(c.east, configMaps))
	must(t, c.hasWritten(c.host, secrets))

	c.define(objects("key"), forPlants, onlyByRequest, writes)
	c.run(0)
	must(t, c.hasWritten(c.east, configMaps, "first", "last"))
	must(t, c.hasWritten(c.host, secrets, "middle"))
}

func TestLongConcurrentRunsFollowThePolicy(t *testing.T) {
	t.Parallel()
	const running, succeeded = v1alpha1.RunRunning, v1alpha1.RunSucceeded
	for policy, states := range map[string][]v1alpha1.RunState{
		"Allow": {running, running}, "Forbid": {running, v1alpha1.RunPending}, "Replace": {v1alpha1.RunCancelled, running},
	} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			c := newChore(t, "mowing-"+strings.ToLower(policy))
			c.define(heldJob("{{ $run.name }}"), "concurrencyPolicy: "+policy, onlyByRequest, writesJobs)
			wantTexts(t, c.run(2, "--timeout=1s"), "stopped waiting")
			c.awaitRuns(running)
			first := c.runs()[0].Name
			c.awaitOnHost(choreJobs, first)

			c.run(0, "--wait=false")
			c.awaitRuns(states...)
			second := c.runs()[1].Name
			switch policy {
			case "Replace":
				c.awaitOnHost(choreJobs, second)
				c.release()
				c.awaitRuns(v1alpha1.RunCancelled, succeeded)
				return
			case "Forbid":
				must(t, c.hasWritten(c.host, choreJobs, first))
				c.release()
				c.awaitRuns(succeeded, running)
			}
			c.awaitOnHost(choreJobs, first, second)
			c.release()
			c.awaitRuns(succeeded, succeeded)
		})
	}
}

// followPage runs all commands of a page in one shell, with these users in place of the playground's, and returns the output.
func followPage(t *testing.T, path string, provider, consumer testbed.User) string {
	t.Helper()
	page, err := manual.Read(path)
	must(t, err)
	names := strings.NewReplacer(".playground/provider.kubeconfig", bed.Kubeconfig(provider), ".playground/consumer.kubeconfig", bed.Kubeconfig(consumer),
		"root:provider", provider.Workspace(), "kubectl wait ", "kubectl wait --timeout=2m ")
	var script strings.Builder
	for _, block := range page.Blocks() {
		if block.Language == "sh" {
			script.WriteString(names.Replace(block.Text))
		}
	}
	shell := exec.CommandContext(t.Context(), "bash", "-euxo", "pipefail", "-c", script.String())
	shell.Dir, shell.Env = checkout, bed.Kubectl(provider).Command(t.Context()).Env
	output, err := shell.CombinedOutput()
	t.Logf("%s", output)
	must(t, err)
	return string(output)
}

func TestLongTheGuideToOperationsWorks(t *testing.T) {
	t.Parallel()
	const provider, consumer = "choresprovider", "choresconsumer"
	must(t, addGardeners(t.Context(), provider, consumer))
	followPage(t, "examples/database/README.md", provider, consumer)
	wantTexts(t, followPage(t, "docs/providers/schedule-backups.md", provider, consumer), "create DatabaseBackup", "(provider, dry run)", "(provider)")
	eventually(t, "the consumer's event", func() error {
		if events := as(t, consumer).kubectl("events", "--for", "database/orders"); !strings.Contains(events, v1alpha1.ReasonOperationSucceeded) {
			return fmt.Errorf("the events are %s", events)
		}
		return nil
	})

	owner := as(t, provider)
	server := owner.kubectl("get", "databaseservers", "-o", "jsonpath={.items[*].metadata.name}")
	owner.kubectl("delete", "operation", "nightly-backup", "--timeout=1m")
	eventually(t, "both backups outlast their runs", func() error {
		if left := owner.kubectl("get", "operationruns,databasebackups", "-o", "jsonpath={range .items[*]}{.kind} {.spec.server},{end}"); left != strings.Repeat("DatabaseBackup "+server+",", 2) {
			return fmt.Errorf("the workspace has %s", left)
		}
		return nil
	})
}

func TestAStuckJobIsNoticedAndDelaysNoOtherInstance(t *testing.T) {
	t.Parallel()
	c := newChore(t, "mulching")
	c.plant(c.east, "bramble")
	c.plant(c.west, "clover")
	c.define(`{{ if eq $object.metadata.name "bramble" }}`+heldJob("stuck")+"{{ else }}"+choreNote("done")+"{{ end }}",
		forPlants, everyTwoSeconds, "concurrencyPolicy: Forbid", "parallelism: 1",
		"writes: [{target: host, apiVersion: v1, kind: ConfigMap, namespace: default}, {target: host, apiVersion: batch/v1, kind: Job, namespace: default, wait: true}]")
	c.awaitNotes(3)
	c.awaitOnHost(choreJobs, "stuck")
	c.awaitCondition(v1alpha1.ConditionOverdue)
	c.awaitEvent(c.provider, c.name, v1alpha1.ReasonRunOverdue)

	c.edit(`{"suspend":true,"concurrencyPolicy":"Allow","activeDeadlineSeconds":2}`)
	wantTexts(t, c.run(1, "--instance=bramble"), "spec.activeDeadlineSeconds")
	c.awaitEvent(c.provider, c.name, v1alpha1.ReasonOperationFailed)
	c.awaitEvent(c.east, "bramble", v1alpha1.ReasonOperationFailed)
	c.awaitOnHost(choreJobs, "stuck") // that of the first run, which keeps its deadline
}
