package composites

import "testing"

func TestAnImportedWatchOperationRuns(t *testing.T) {
	provider, _, _ := scene(t)
	provider.run("create configmap copy-settings --from-literal=greeting=hello")
	provider.run("create configmap original --from-literal=text=one")
	provider.run("label configmap original copy=true")
	operation, _ := provider.imported(testdata(t, "copy-operation.yaml"))
	provider.apply(operation)
	const copied = "get configmap original-copy -o jsonpath={.data.text}"
	provider.await(copied, "hello one")
	provider.run(`patch configmap original --type=merge -p {"data":{"text":"two"}}`)
	provider.await(copied, "hello two")
	provider.run("delete operation copy")
}
