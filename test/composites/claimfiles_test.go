package composites

import (
	"regexp"
	"testing"
)

// importMemos returns a blueprint with one Composition for each colour.
func importMemos(provider terminal, group string, colours ...string) string {
	provider.t.Helper()
	text := testdata(provider.t, "memos-definition.yaml", "GROUP", group)
	for _, colour := range colours {
		text += testdata(provider.t, "memos-composition.yaml", "GROUP", group, "COLOUR", colour)
	}
	blueprint, _ := provider.imported(text)
	return blueprint
}

func memoWith(apiVersion, spec string) string {
	return "apiVersion: " + apiVersion + "\nkind: Memo\nmetadata: {name: new}\nspec: {" + spec + "}"
}

func TestClaimsApplyAsSavedAndSelectTheirComposition(t *testing.T) {
	const group = "saved.example.org"
	provider, consumer, _ := scene(t)
	provider.offer(importMemos(provider, group, "red", "blue"), consumer)

	consumer.apply(testdata(t, "memos-saved.yaml", "GROUP", group))
	consumer.await("get configmap saved -o jsonpath={.data.seen}", `["red","filed",{"a.b":[{"id":1}],"free":{"empty":{},"list":[true]}}]`)
	consumer.ready("memo/saved")
	consumer.await("get memo saved", "filed")
	consumer.run("delete memo saved --timeout=" + patience.String())

	for _, version := range []string{group + "/v1", group + "/v1beta1"} {
		consumer.fails(memoWith(version, "compositionSelector: {matchLabels: {colour: green}}"), "apply -f -", "is invalid", "no Composition is selected")
		consumer.fails(memoWith(version, "composition: red, text: secret"), "apply -f -", "tell no secrets")
		consumer.fails(memoWith(version, "composition: red, due: soon"), "apply -f -", "spec.due")
	}
	consumer.apply(memoWith(group+"/v1beta1", "port: http, compositionSelector: {matchLabels: {paper: thin, colour: red}}"))
	consumer.fails(memoWith(group+"/v1beta1", "composition: blue"), "apply -f -", "can't be changed")
	consumer.await("get configmap new -o jsonpath={.data.seen}", `["red",`)
}

func TestAnInstanceThatAnEditLeavesWithoutACompositionKeepsItsChildren(t *testing.T) {
	const group = "edited.example.org"
	provider, consumer, _ := scene(t)
	provider.offer(importMemos(provider, group, "red"), consumer)
	consumer.apply(memoWith(group+"/v1", ""))
	consumer.ready("memo/new")
	const child = "get configmap new -o jsonpath={.metadata.uid}"
	uid := consumer.run(child)

	both := importMemos(provider, group, "red", "blue")
	offered := regexp.MustCompile(`true@\w+`).FindString(provider.fails(both, "apply -f -", "allow-breaking"))
	provider.run("annotate rgd memos." + group + " kro.run/allow-breaking-changes=" + offered)
	provider.apply(both)
	consumer.await("get memo new -o jsonpath={.status.composition.rejected.message}", "includeWhen")
	consumer.run(child, uid)

	consumer.await(`patch memo new --type=merge -p {"spec":{"compositionRef":{"name":"red"}}}`, "patched")
	consumer.ready("memo/new")
	consumer.run(child, uid)
}
