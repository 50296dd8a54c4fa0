package functions

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// Parts of the template of testdata/notes.yaml.
const (
	sheet = `
---
apiVersion: v1
kind: ConfigMap
metadata: {annotations: { {{ setResourceNameAnnotation "sheet" }} }}
data: {text: {{ .observed.composite.resource.spec.text }}}`
	vault = `
---
apiVersion: v1
kind: Secret
metadata: {annotations: { {{ setResourceNameAnnotation "vault" }} }}
type: Opaque`
	echo = `
---
apiVersion: example.org/v1
kind: {{ .observed.composite.resource.kind }}
status: {echo: {{ .observed.composite.resource.spec.text }}}`
)

// notes is testdata/notes.yaml under another kind, with a function of its own.
type notes struct {
	*testbed.Function
	t      *testing.T
	folder string
}

// uncached is a ttl with which krop's cache hides no change of a function.
const uncached = time.Millisecond

func offerNotes(provider, consumer terminal, kind string, ttl time.Duration) notes {
	t, plural := provider.t, strings.ToLower(kind)+"s"
	t.Helper()
	n := notes{t: t, folder: filepath.Join(bed.Dir(), plural)} // it outlives the test, as the instances do
	n.Function = ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: plural, CountCalls: true})
	must(t, os.Mkdir(n.folder, 0o700))
	n.answer(sheet + vault + echo)
	blueprint := testdata(t, "notes.yaml", "notes", plural, "Note", kind, "FOLDER", n.folder, "TTL", ttl.String())
	provider.offer(plural, n.Manifest(plural)+"---\n"+blueprint, consumer)
	return n
}

// answer replaces the function's template at once.
func (n notes) answer(template string) {
	n.t.Helper()
	must(n.t, os.WriteFile(n.folder+".next", []byte(template), 0o600))
	must(n.t, os.Rename(n.folder+".next", filepath.Join(n.folder, "template")))
}

func TestAFunctionThatIsDownOrStalledStopsOnlyItsOwnWrites(t *testing.T) {
	provider, consumer, host := scene(t)
	other := terminal{t, bed.NewProvider(t, "other")}
	offerNotes(other, consumer, "Ticket", uncached)
	function := offerNotes(provider, consumer, "Slip", uncached)
	consumer.apply(instance("Slip", "stays", "text: kept") + instance("Slip", "down", "text: a") + instance("Slip", "stalled", "text: a"))
	uids := produced("configmaps,secrets", "stays", "metadata.uid")
	before := host.run(uids)

	for name, fault := range map[string][2]func(){
		"down":    {function.Kill, func() { must(t, function.Start(t.Context())) }},
		"stalled": {function.Pause, function.Resume},
	} {
		fault[0]()
		answer := consumer.submit("Slip", "after-"+name, "text: new")
		contains(t, answer, unavailable, `step \"render\"`)
		if strings.Contains(answer, function.Address()) {
			t.Errorf("the consumer is told the address: %s", answer)
		}
		contains(t, consumer.submit("Ticket", "while-"+name, "text: served"), accepted)
		consumer.fails("", "get slip after-"+name, "not found")
		consumer.run("delete slip " + name)
		host.run(produced("configmaps,secrets", name, "metadata.name"), "<>")
		consumer.run("get slip stays -o jsonpath={.status.echo}", "kept")

		fault[1]()
		eventually(t, accepted, func() string { return consumer.submit("Slip", "after-"+name, "text: new") })
	}
	host.run(uids, before)
}

func TestLongDriftIsRevertedWhenTheFunctionIsBack(t *testing.T) {
	provider, consumer, host := scene(t)
	function := offerNotes(provider, consumer, "Card", uncached)
	consumer.apply(instance("Card", "waits", "text: kept"))
	function.Kill()
	host.run("delete configmaps -l crossplane.io/composite=waits")
	consumer.await("krop why card/waits", `step "render"`)
	consumer.run("get card waits -o jsonpath={.status.echo}", "kept")
	provider.await("get function cards", "FunctionUnreachable")

	must(t, function.Start(t.Context()))
	host.await(produced("configmaps", "waits", "data.text"), "<kept,>")
	consumer.run("wait --for=condition=Ready card/waits --timeout=2m")
}

func TestBadAnswersDeleteNothing(t *testing.T) {
	provider, consumer, host := scene(t)
	function := offerNotes(provider, consumer, "Journal", uncached)
	consumer.apply(instance("Journal", "secret", "text: kept"))
	uids := produced("configmaps,secrets", "secret", "metadata.uid")
	before := host.run(uids)
	sheetName := strings.Trim(host.run(produced("configmaps", "secret", "metadata.name")), "<,>")

	for _, bad := range []struct{ template, named string }{
		{echo, "no objects"},
		{sheet + echo + strings.NewReplacer("Secret", "ServiceAccount", "type: Opaque", "").Replace(vault), "ServiceAccount"},
		{`{{ fail "out of ink" }}`, "out of ink"},
	} {
		function.answer(bad.template)
		contains(t, consumer.submit("Journal", "secret", "text: changed"), invalid, bad.named)
		host.run(fmt.Sprintf(`patch configmap %s -p {"data":{"text":"drift-%d"}}`, sheetName, len(bad.template))) // has the controller call it
		consumer.await("krop why journal/secret", bad.named)
		host.run(uids, before)
	}

	// Nobody has asked for the data to go: neither the instance nor the blueprint has changed.
	function.answer(sheet + echo)
	host.run("patch configmap " + sheetName + ` -p {"data":{"text":"drift"}}`)
	host.await(produced("configmaps", "secret", "data.text"), "<kept,>")
	consumer.await("krop tree journal/secret", "secret/")
	host.run(uids, before)
	consumer.run("delete journal secret")
	host.run(uids, "<>")
}
