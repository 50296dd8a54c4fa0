package hosts

import (
	"testing"
)

// placeOf prints the revision and the Host of an instance.
const placeOf = "kubectl get %s -o jsonpath='[{.status.composition.graphRevision} {.status.composition.host}]'"

func TestOnlyNewInstancesAvoidAnUnschedulableHost(t *testing.T) {
	t.Parallel()
	provider.apply(t, secret("full", toSecond(t))+host("full", ""))
	berths := api{kind: "Berth"}
	on := func(hosts string) string { // what is kept depends on a child that is not
		return api{"Berth", hosts, "default"}.blueprint() + `  - id: kept
    deletionPolicy: Orphan
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${note.metadata.name}"}}`
	}
	provider.apply(t, on("{names: [full, eu]}"))
	consumer.run(t, "krop bind root:provider:berths.example.org --timeout=2m")
	consumer.apply(t, berths.instance("moored", ""))
	provider.apply(t, host("full", "unschedulable: true"))
	consumer.apply(t, berths.instance("arrived", "")+berths.instance("moored", `"namespace": "edited"`))
	contains(t, consumer.run(t, placeOf, "berth/moored"), "[1 full]")
	contains(t, consumer.run(t, placeOf, "berth/arrived"), "[1 eu]")

	consumer.run(t, "kubectl delete berth moored")
	contains(t, consumer.apply(t, berths.instance("moored", "")), `goes to host "full", where it takes back`)

	provider.apply(t, on(`{names: [eu, full], select: "${schema.spec.region}"}`))
	consumer.await(t, "[2 full]", placeOf, "berth/moored")
	consumer.apply(t, berths.instance("moored", `"namespace": "again"`))
	consumer.apply(t, berths.instance("moored", `"region": "full"`))
	consumer.fails(t, berths.instance("moored", `"region": "eu"`), "kubectl apply -f -", `is on host "full" and can't move to host "eu"`)
	consumer.fails(t, berths.instance("refused-berth", `"region": "full"`), "kubectl apply -f -", `spec.region: host "full" is unschedulable`)
	eu.hasNoNote(t, "moored")

	provider.fails(t, on("{names: [eu]}"), "kubectl apply -f -", `host "full" has 1 instance`, "krop move")
	provider.run(t, "kubectl annotate host full krop.opendefense.cloud/force-delete=true; kubectl delete host full")
	await(t, "that Host is gone", func() string {
		output, _ := provider.try(t.Context(), on("{names: [eu]}"), "kubectl apply -f -")
		return output
	})
	consumer.run(t, "kubectl delete berths --all")
	us.run(t, "kubectl delete configmaps,secrets -l krop.opendefense.cloud/blueprint=berths")
}

func TestARecreatedInstanceFindsItsVolumesOrIsWarned(t *testing.T) {
	t.Parallel()
	silos := api{"Silo", `{names: [eu, farm], select: "${schema.spec.region}"}`, "default"}
	provider.apply(t, secret("farm", toSecond(t))+host("farm", "")+silos.blueprint()+`  - id: server
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {namespace: default, name: silo, labels: {app: silo}}
      spec:
        replicas: 0
        selector: {matchLabels: {app: silo}}
        template: {metadata: {labels: {app: silo}}, spec: {containers: [{name: server, image: server}]}}
        volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]`)
	consumer.run(t, "krop bind root:provider:silos.example.org --timeout=2m")
	consumer.apply(t, silos.instance("grain", `"region": "farm"`))
	claim := us.await(t, "data-silo", "kubectl get statefulsets -n default -l app=silo -o jsonpath='data-{.items[*].metadata.name}-0'")
	us.apply(t, "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {namespace: default, name: "+claim+", labels: {app: silo}}\n"+
		"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")
	consumer.run(t, "kubectl delete silo grain")

	const order = "echo '%s' | kubectl create --dry-run=server -f - -o jsonpath='[{.status.composition.host}]'"
	contains(t, consumer.await(t, `has left objects on host "farm"`, order, silos.instance("grain", "")), "[eu]")
	provider.apply(t, host("farm", "unschedulable: true"))
	contains(t, consumer.run(t, order, silos.instance("grain", "")), "where it takes back", "[farm]")

	provider.run(t, "kubectl delete secret farm")
	contains(t, consumer.await(t, `host "farm" can't be read now`, order, silos.instance("corn", "")), "[eu]")
	contains(t, silos.post(t, consumer, "grain", ""), unavailable)
	provider.apply(t, secret("farm", toSecond(t)))
	provider.awaitHost(t, "farm", "Connected")
}

func TestRetainedDataOnAnUnschedulableHostRejectsANewInstance(t *testing.T) {
	t.Parallel()
	crypts := api{"Crypt", "{names: [cellar, eu]}", "default"}
	provider.apply(t, secret("cellar", toSecond(t))+host("cellar", "")+crypts.blueprint()+"    deletionPolicy: Retain")
	consumer.run(t, "krop bind root:provider:crypts.example.org --timeout=2m")
	consumer.apply(t, crypts.instance("wine", ""))
	consumer.run(t, "kubectl delete crypt wine")
	provider.apply(t, host("cellar", "unschedulable: true"))
	consumer.fails(t, crypts.instance("wine", ""), "kubectl create -f -", "is retained")

	provider.run(t, "kubectl delete rgd crypts")
	contains(t, provider.run(t, "kubectl delete host cellar"), "before you scrap the cluster")
}
