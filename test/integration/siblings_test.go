package integration

import (
	"fmt"
	"strings"
	"testing"
)

func TestRelatedBlueprintsArePublishedByOneApply(t *testing.T) {
	t.Parallel()
	provider, folder := as(t, bed.NewProvider(t, "siblings")), testdata("siblings")
	consumer := as(t, bed.NewConsumer(t, "siblings-user", provider.user))
	must(t, bed.ShowExports(t.Context(), provider.user, consumer.user))
	kubectl := bed.Kubectl(provider.user)

	wantTexts(t, provider.kubectl("krop", "validate", "--server", "-f", folder), `only once "users" is applied`, `only once "servers" is applied`)
	mistyped := strings.Replace(readTestdata(t, "siblings/databases.yaml"), "kind: User", "kind: Usr", 1)
	said, err := kubectl.RunWithInput(t.Context(), mistyped, "krop", "validate", "--server", "-f", "-")
	wantTexts(t, fmt.Sprint(said.Stdout, err), "no kind Usr", "exit code 1")
	said, err = kubectl.Run(t.Context(), "krop", "plan", "-f", folder)
	wantTexts(t, fmt.Sprint(said.Stdout, err), "databases would be created", "users would be created", "exit code 1")

	provider.kubectl("apply", "-f", folder)
	provider.kubectl("wait", "--for=condition=Ready", "rgd", "--all", "--timeout=60s")

	consumer.kubectl("krop", "bind", "root:siblings:databases.siblings.example.org", "--timeout=2m")
	_, err = bed.Kubectl(consumer.user).Apply(t.Context(), "apiVersion: siblings.example.org/v1\nkind: Database\nmetadata: {name: shop, namespace: default}\nspec: {server: main}")
	must(t, err)
	said, err = kubectl.Run(t.Context(), "krop", "consumers", "rgd/users")
	must(t, err)
	wantTexts(t, said.Stderr, "root:siblings-user", "default/shop", "Server default/main")
	_, err = bed.Kubectl(consumer.user).Apply(t.Context(), "apiVersion: siblings.example.org/v1\nkind: Server\nmetadata: {name: main, namespace: default}\nspec: {}")
	must(t, err)
	consumer.kubectl("wait", "--for=jsonpath={.status.login}=shop@main.example.org", "database/shop", "--timeout=60s")

	provider.kubectl("patch", "rgd/servers", "--type=merge", "-p", `{"spec":{"schema":{"spec":{"note":"string"}}}}`)
	provider.kubectl("wait", "--for=jsonpath={.status.revision}=2", "rgd/users", "--timeout=60s")

	consumer.kubectl("delete", "database/shop")
	consumer.kubectl("delete", "server/main")
	consumer.kubectl("delete", "apibindings", "databases", "users", "servers")
	provider.kubectl("delete", "rgd/servers")
	provider.kubectl("wait", "--for=condition=Compiled=False", "rgd/users", "--timeout=60s")
	provider.kubectl("delete", "-f", folder, "--ignore-not-found")
}
