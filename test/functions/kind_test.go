package functions

import (
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAFunctionIsCheckedWhenItIsAppliedOrDeleted(t *testing.T) {
	provider, _, _ := scene(t)
	blueprint := testdata(t, "notes.yaml", "notes", "stubs", "Note", "Stub")
	provider.fails(blueprint, "apply -f -", "spec.pipeline.steps[0].function", "no such Function")

	function := ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "stubs"})
	manifest := function.Manifest("stubs")
	provider.fails(strings.Replace(manifest, function.Address(), "unix:/function.sock", 1), "apply -f -", "spec.address", "host:port")
	provider.apply(manifest)
	provider.run("get function stubs", "True", "Connected", function.Address())
	provider.fails("", `patch function stubs --type=merge -p {"spec":{"address":"127.0.0.1:1"}}`, "spec.address", "immutable")
	provider.apply(blueprint)
	provider.run("wait --for=condition=Ready --timeout=2m rgd/stubs") // krop check looks at the Functions of published blueprints
	provider.fails("", "delete function stubs", `blueprint "stubs"`, `revision "stubs-r1"`)

	provider.run("annotate function stubs krop.opendefense.cloud/force-delete=true")
	provider.run("delete function stubs", "Warning")
	report, err := bed.Check(t.Context())
	must(t, err)
	contains(t, report.String(), string(check.NoFunction), `revision 1 names the Function "stubs"`)

	provider.apply(manifest)
	provider.run("delete rgd stubs")
	provider.await("delete function stubs", "deleted")
}

func TestARolloutWaitsForAFunctionThatIsDown(t *testing.T) {
	provider, consumer, host := scene(t)
	offerNotes(provider, consumer, "Badge", time.Minute)
	consumer.apply(instance("Badge", "ace", "text: spades"))
	next := ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "badges-2"})
	next.Kill()
	provider.apply(next.Manifest("badges-2"), "the Function is not ready")

	const upgrade = `patch rgd badges --type=json -p [{"op":"replace","path":"/spec/pipeline/steps/0/function","value":"badges-2"}]`
	provider.run(upgrade+" --dry-run=server", "can't get the new revision", `function "badges-2" is unavailable`)
	provider.run(upgrade)
	const revisions = "get badge ace -o jsonpath={.status.composition.graphRevision}/{.status.composition.rejected.temporary}/"
	consumer.await(revisions, "1/true/")
	consumer.run("wait --for=condition=Ready badge/ace --timeout=0")

	must(t, next.Start(t.Context()))
	consumer.await(revisions, "2//")
	provider.run("krop rollout status rgd/badges --timeout=2m", "successfully rolled out")
	provider.run("wait --for=condition=Ready function/badges-2 --timeout=2m")
	host.run(produced("configmaps", "ace", "data.text"), "<spades,>")
}
