package composites

import (
	"fmt"
	"strings"
	"testing"
)

// rowsOf is the command that prints <resource:state:reason> for each child.
func rowsOf(object string) string {
	return "get " + object + " -o go-template={{range.status.composition.resources}}<{{.id}}:{{.state}}:{{.reason}}>{{end}}"
}

func TestAPatchedChildWaitsForItsSiblingAndMistakesAreRejected(t *testing.T) {
	provider, consumer, host := scene(t)
	provider.offer(testdata(t, "later-patches.yaml", "GROUP", "patched.example.org"), consumer)
	safe := func(spec string) string {
		return fmt.Sprintf("apiVersion: patched.example.org/v1\nkind: Safe\nmetadata: {name: vault}\nspec: {%s}", spec)
	}
	rejectsMistakes := func() {
		t.Helper()
		if said := consumer.fails(safe("region: Mars, privilege: read"), "apply -f -", "is invalid", "Mars"); strings.Contains(said, "patch-me") {
			t.Errorf("the consumer is blamed for a placeholder: %s", said)
		}
		consumer.fails(safe("region: north, privilege: read, size: 0"), "apply -f -", "is invalid", "spec.forProvider.size")
		consumer.fails(safe("region: north"), "apply -f -", "is invalid", "privilege is a required parameter")
	}
	rejectsMistakes()

	consumer.apply(safe("region: unreachable, privilege: read"), "Warning", "is not valid yet", "patch-me")
	consumer.await(rowsOf("safe/vault"), "<grants:Ready:") // it only needs the database to exist
	contains(t, consumer.await(rowsOf("safe/vault"), "<databases:Applied:NotSynced>"), "<users:Pending:NotValidYet>", "<notes:Pending:")
	why := consumer.run("krop why safe/vault", "Synced=False (ReconcileError)", "is not valid yet")
	const hostText = "the region does not answer"
	if seen := why + consumer.run("get safe/vault -o yaml", "IN_PROGRESS"); strings.Contains(seen, hostText) || strings.Contains(seen, "Stalled") {
		t.Errorf("the consumer sees: %s", seen)
	}
	_, command, _ := strings.Cut(why, "kubectl ")
	host.run(command, hostText)

	consumer.apply(safe("region: north, privilege: read"))
	consumer.ready("safe/vault")
	user := consumer.run(`get safe/vault -o jsonpath={.status.composition.resources[?(@.id=="users")].name}`)
	consumer.run("get safe/vault -o jsonpath={.status.id}", external(t, "User", user).DatabaseID)
	rejectsMistakes()

	consumer.apply(safe("region: unreachable, privilege: read"))
	contains(t, consumer.await("krop why safe/vault", "Synced=False (ReconcileError)"), "safe/vault is ready")
	consumer.run("delete --timeout=2m safe/vault")
}

func TestPlaceholdersWaitUntilNothingMoreCanCome(t *testing.T) {
	provider, consumer, _ := nestingScene(t)
	for _, file := range []string{"later-inner.yaml", "later-template.yaml"} {
		provider.offer(testdata(t, file, "GROUP", "placeholders.example.org"), consumer, provider)
	}
	shop := func(spec string) string {
		return fmt.Sprintf("apiVersion: placeholders.example.org/v1\nkind: Shop\nmetadata: {name: corner}\nspec: {%s}", spec)
	}
	consumer.fails(shop(""), "apply -f -", "is invalid", "spec.forProvider.region") // no child is valid, so none can give a value
	consumer.apply(shop("region: unreachable"), "<no value>", "is a required parameter")
	contains(t, consumer.await(rowsOf("shop/corner"), "<databases:Applied:NotSynced>"),
		"<users:Pending:NotValidYet>", "<grants:Pending:NotValidYet>", "<logins:Pending:NotValidYet>")
	consumer.await(rowsOf("shop/corner"), "<logins:Applied:NotValidYet>") // the one that had a sibling of its own to wait for
	consumer.run("get shop/corner", "IN_PROGRESS")

	consumer.apply(shop("region: north"))
	consumer.await(rowsOf("shop/corner"), "<logins:Ready:<no value>><logins:Ready:")
	consumer.run("wait --for=condition=Stalled --timeout=2m shop/corner")
	consumer.await("krop why shop/corner", "privilege is a required parameter")

	consumer.fails(shop("region: north, privilege: all"), "apply -f -", "is invalid", `"all"`)
	consumer.apply(shop("region: north, privilege: read"))
	consumer.ready("shop/corner")
	consumer.fails(shop("region: north"), "apply -f -", "is invalid", "privilege is a required parameter")
	consumer.run("delete --timeout=2m shop/corner")
}
