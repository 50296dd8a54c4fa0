package node

import (
	"context"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

const dayTwoPage = "docs/providers/day-two.md"

func TestDayTwoTakesNothingFromAShopsPods(t *testing.T) {
	b := sharedSite(t).newTenants()
	b.offer(section(t, dayTwoPage, "Publish an example")[0].Text, "shops.example.org")
	order := func() {
		b.consumer.apply("apiVersion: example.org/v1alpha1\nkind: Shop\nmetadata: {name: books}\nspec: {}")
		b.consumer.awaitReady("shop/books")
	}
	edit := func(spec string) {
		b.consumer.run(`kubectl patch shop/books --type=merge -p '{"spec": {` + spec + `}}'`)
	}
	order()
	namespace := b.consumer.get("shop/books", "{.status.namespace}")
	host := b.host
	host.prelude = `kubectl() { command kubectl -n ` + namespace + ` "$@"; }; `
	host.showOnFailure("kubectl get pods,pvc,configmaps,events")
	ask := func(command string) string {
		password := host.run("kubectl get secret/login -o 'go-template={{base64decode .data.password}}'")
		return b.consumer.with(password).run(`REDISCLI_AUTH=$(cat) valkey-cli -h`, host.get("pod/store-0", "{.status.podIP}"), command)
	}
	expect(t, "the first write", ask("set note kept"), "OK")
	pods := func(selector string) string {
		return host.get("pods --field-selector=status.phase=Running -l "+selector, "{.items[*].metadata.uid}")
	}
	first, store := pods("app"), pods("app=store")
	address := "http://web." + namespace + ".svc"
	b.awaitRoute(address)
	stopVisits := keepVisiting(b.consumer, address)
	defer stopVisits()

	// The node's volumes have 100Gi, and the test plays their resizer.
	edit(`"size": "200Gi"`)
	b.consumer.await("growing to 200Gi", "krop why shop/books")
	expect(t, "the claim's request", host.get("pvc/data-store-0", "{.spec.resources.requests.storage}"), "200Gi")
	host.run(`kubectl patch pvc/data-store-0 --subresource=status --type=merge -p '{"status": {"capacity": {"storage": "200Gi"}}}'`)
	b.consumer.await("[]", `kubectl get shop/books -o 'jsonpath=[{.status.conditions[?(@.type=="VolumesResizing")].reason}]'`)
	expect(t, "the Pods after a larger disk", pods("app"), first)

	// No node has this image. A container that ends meanwhile needs the old ConfigMap to start again.
	edit(`"image": "example.org/shop:3", "logLevel": "debug"`)
	b.consumer.await("ImageNotPulled", "kubectl get shop/books -o yaml")
	victim := "pod/" + host.get("pods --field-selector=status.phase=Running -l app=web", "{.items[0].metadata.name}")
	host.run("kubectl exec", victim, "-- sh -c 'kill 1' || true") // the command may end with its container
	host.await("1 true", "kubectl get", victim, "-o 'jsonpath={..restartCount} {.status.containerStatuses[0].ready}'")
	expect(t, "the Pods during a stuck update", pods("app"), first)

	edit(`"image": "example.org/shop:2"`)
	b.consumer.awaitReady("shop/books")
	host.run("kubectl wait --for=delete configmap/web-info", timeout)
	host.retry("test $(kubectl get pods -l app=web -o name | wc -l) = 3")
	second := pods("app")

	edit(`"autoscale": true`)
	host.run(`kubectl patch deployment/web --type=json -p '[{"op": "replace", "path": "/spec/template/spec/containers/0/readinessProbe", "value": {"httpGet": {"port": 1}}}]'`)
	b.consumer.await("readinessProbe.httpGet", "kubectl get events --field-selector=reason=EditRemoved")
	host.retry("test $(kubectl get pods -l app=web -o name | wc -l) = 3")
	b.consumer.awaitReady("shop/books")
	expect(t, "the Pods after the autoscaler and an edit by hand", pods("app"), second)
	expect(t, "the store's Pod", pods("app=store"), store)
	expect(t, "the row", ask("get note"), "kept")
	stopVisits()

	b.consumer.run("kubectl delete shop/books", timeout)
	host.run("kubectl wait --for=delete pod/store-0", timeout)
	order()
	expect(t, "the row of the next order", ask("get note"), "kept")
}

func TestDayTwoKeepsServicesForTheOldPodsAndNoticesAnEmptyVolume(t *testing.T) {
	const webLabels = `{app: web, level: "${schema.spec.logLevel}"}`
	blueprint := section(t, dayTwoPage, "Publish an example")[0].Text
	blueprint = edited(t, blueprint, "{labels: {app: web}}", "{labels: "+webLabels+"}")
	blueprint = edited(t, blueprint, "{selector: {app: web},", "{selector: "+webLabels+",")
	blueprint = edited(t, blueprint, "redis://store", "redis://${address.metadata.name}")
	blueprint = edited(t, blueprint, "  - id: config\n", `  - id: address
    template:
      apiVersion: v1
      kind: Service
      metadata: {name: "store-${schema.spec.logLevel}"}
      spec: {selector: {app: store}, ports: [{port: 6379}]}
  - id: config
`)
	b := sharedSite(t).newTenants()
	b.offer(blueprint, "shops.example.org")
	b.consumer.apply("apiVersion: example.org/v1alpha1\nkind: Shop\nmetadata: {name: books}\nspec: {}")
	b.consumer.awaitReady("shop/books")
	namespace := b.consumer.get("shop/books", "{.status.namespace}")
	host := b.host
	host.prelude = `kubectl() { command kubectl -n ` + namespace + ` "$@"; }; `
	host.showOnFailure("kubectl get pods,services,pvc,events")
	address := "http://web." + namespace + ".svc"
	b.awaitRoute(address)
	stopVisits := keepVisiting(b.consumer, address)
	defer stopVisits()

	// No node has this image.
	b.consumer.run(`kubectl patch shop/books --type=merge -p '{"spec": {"image": "example.org/shop:3", "logLevel": "debug"}}'`)
	b.consumer.await("ImageNotPulled", "kubectl get shop/books -o yaml")
	expect(t, "the selector during a stuck update", host.get("service/web", "{.spec.selector.level}"), "info")
	b.awaitRoute("redis://store-info." + namespace + ".svc")

	b.consumer.run(`kubectl patch shop/books --type=merge -p '{"spec": {"image": "example.org/shop:2"}}'`)
	b.consumer.awaitReady("shop/books")
	host.run("kubectl wait --for=delete service/store-info", timeout)
	expect(t, "the selector after the update", host.get("service/web", "{.spec.selector.level}"), "debug")
	b.consumer.await("version 2 on redis://store-debug", "timeout 2 wget -qO-", address)
	stopVisits()

	host.run("kubectl delete pvc/data-store-0 pod/store-0", timeout)
	b.consumer.await("a volume claim of", `kubectl get shop/books -o 'jsonpath={.status.conditions[?(@.type=="DataRecreated")].message}'`)
}

// keepVisiting fails the test if an address does not answer for some seconds. kube-proxy takes one or two to drop a Pod that has ended.
func keepVisiting(visitor shell, address string) (stop func()) {
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(visitor.t.Context())
	running.Go(func() {
		wait.UntilWithContext(ctx, func(context.Context) {
			if _, err := visitor.try("for i in 1 2 3 4 5; do timeout 2 wget -qO-", address, "&& exit; sleep 1; done; exit 1"); err != nil {
				visitor.t.Errorf("the application has stopped answering: %v", err)
			}
		}, time.Second)
	})
	return func() { cancel(); running.Wait() }
}
