package shipping

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// produced is a package's Function, and its blueprint. The function makes the one child, which holds data.
func (p provider) produced(name, address, key string) string {
	return fmt.Sprintf(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata: {name: render}
spec: {address: %q, plaintext: true}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %ss}
spec:
  schema: {group: %s, apiVersion: v1, kind: %s, spec: {text: string}}
  pipeline:
    steps:
    - name: render
      function: render
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            apiVersion: v1
            kind: ConfigMap
            metadata:
              annotations: {gotemplating.fn.crossplane.io/composition-resource-name: %s, gotemplating.fn.crossplane.io/ready: "True"}
  resources:
  - {id: store, holdsData: true, produced: {apiVersion: v1, kind: ConfigMap}}
`, address, name, p.group(), kindOf(name), key)
}

// plan runs krop plan for "NAME RANGE", which has to find changes.
func (p provider) plan(wanted string, want ...string) string {
	p.t.Helper()
	_, text := p.manifest(p.spec(wanted))
	p.write("package.json", string(text))
	return p.run("krop plan -f package.json || [ $? = 1 ]", want...)
}

func TestLongAnUpgradeIsCheckedWithItsNewFunction(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "preview")
	next, err := bed.StartFunction(t.Context(), testbed.FunctionOptions{Name: "templating-next", Program: testbed.GoTemplating})
	must(t, err)
	t.Cleanup(func() { must(t, next.Close()) })
	p.push("shop 1.0.0", p.produced("shop", templating.Address(), "disk"))
	p.push("shop 2.0.0", p.produced("shop", next.Address(), "other-disk"))
	p.push("shop 3.0.0", p.produced("shop", next.Address(), "disk"))
	p.install("shop ^1")
	p.order("shop")
	p.as(testbed.Consumer).run("kubectl wait --for=condition=Ready shops.preview.example.org/preview")

	unchanged := p.unchanged()
	p.plan("shop ^2", "function/render-", "affects 1 of 1 instances", "allow-data-loss")
	p.submit(p.spec("shop ^2")).is(t, http.StatusUnprocessableEntity, "allow-data-loss", "the change deletes the data of 1 instance")
	if harmless := p.plan("shop ^3", "Instances of rgd/shops"); strings.Contains(harmless, "allow-data-loss") {
		t.Error("a harmless upgrade is said to delete data")
	}
	next.Kill()
	p.plan("shop ^2", "krop could not look at what this does to existing instances and their data")
	unchanged()
	p.run("kubectl get functions -o jsonpath='<{.items[*].metadata.name}>'", "<render>")
}

func TestLongPackagesShareAnIdenticalFunction(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "identical")
	for _, name := range []string{"shop", "queue"} {
		p.push(name+" 1.0.0", p.produced(name, templating.Address(), "disk"))
		p.install(name + " ^1")
	}
	const identity = "kubectl get functions -o jsonpath='<{.items[*].metadata.uid}>'"
	before := p.run(identity)
	p.run("kubectl delete package shop", `Function "render" stays`)
	p.run("krop rollout status package/queue", "successfully rolled out")
	p.run(identity, before)
	p.run("kubectl delete package queue")
	p.run(identity, "<>")
}

func TestLongRolloutStatusFailsWhenAnUpgradeStops(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "stopping")
	p.publish("shop 1.0.0")
	p.push("shop 2.0.0", strings.NewReplacer(
		"  resources:\n", "  rollout: {stepTimeout: 1s}\n  resources:\n",
		"  - id: note\n", "  - id: note\n    readyWhen: [\"${note.data.version == 'never'}\"]\n").Replace(p.blueprint("shop", "2.0.0")))
	p.install("shop ^1")
	p.order("shop")
	p.as(testbed.Consumer).run("kubectl wait --for=condition=Ready shops.stopping.example.org/stopping")
	p.submit(p.spec("shop ^2")).is(t, http.StatusOK)
	p.run("! krop rollout status package/shop", "has stopped", "krop rollback package/shop")
	p.run("krop rollback package/shop; krop rollout status package/shop", "successfully rolled out: shop 1.0.0")
}
