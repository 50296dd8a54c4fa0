package functions

import (
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/check"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAFunctionIsCheckedWhenItIsAppliedOrDeleted(t *testing.T) {
	provider, _, _ := scene(t)
	blueprint := testdata(t, "notes.yaml", "notes", "slips", "Note", "Slip")
	provider.fails(blueprint, "apply -f -", "spec.pipeline.steps[0].function", "no such Function")

	function := ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "slips"})
	manifest := function.Manifest("slips")
	provider.fails(strings.Replace(manifest, function.Address(), "unix:/function.sock", 1), "apply -f -", "spec.address", "host:port")
	provider.apply(manifest)
	provider.run("get function slips", "True", "Connected", function.Address())
	provider.fails("", `patch function slips --type=merge -p {"spec":{"address":"127.0.0.1:1"}}`, "spec.address", "immutable")
	provider.apply(blueprint)
	provider.fails("", "delete function slips", `blueprint "slips"`, `revision "slips-r1"`)

	provider.run("annotate function slips krop.opendefense.cloud/force-delete=true")
	provider.run("delete function slips", "Warning")
	report, err := bed.Check(t.Context())
	must(t, err)
	contains(t, report.String(), string(check.NoFunction), `revision 1 names the Function "slips"`)

	provider.apply(manifest)
	provider.run("delete rgd slips")
	provider.await("delete function slips", "deleted")
}

func TestARolloutWaitsForAFunctionThatIsDown(t *testing.T) {
	provider, consumer, host := scene(t)
	offerNotes(provider, consumer, "Card", time.Minute)
	consumer.apply(instance("Card", "ace", "text: spades"))
	next := ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "cards-2"})
	next.Kill()
	provider.apply(next.Manifest("cards-2"), "the Function is not ready")

	const upgrade = `patch rgd cards --type=json -p [{"op":"replace","path":"/spec/pipeline/steps/0/function","value":"cards-2"}]`
	provider.run(upgrade+" --dry-run=server", "can't get the new revision", `function "cards-2" is unavailable`)
	provider.run(upgrade)
	const revisions = "get card ace -o jsonpath={.status.composition.graphRevision}/{.status.composition.rejected.temporary}/"
	consumer.await(revisions, "1/true/")
	consumer.run("wait --for=condition=Ready card/ace --timeout=0")

	must(t, next.Start(t.Context()))
	consumer.await(revisions, "2//")
	provider.run("krop rollout status rgd/cards --timeout=2m", "successfully rolled out")
	provider.run("wait --for=condition=Ready function/cards-2 --timeout=2m")
	host.run(produced("configmaps", "ace", "data.text"), "<spades,>")
}
