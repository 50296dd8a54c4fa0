package hosts

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const labelsOf = "kubectl get namespace %s -o jsonpath={.metadata.labels}"

func equal(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// words is a table without its padding.
func words(table string) string { return strings.Join(strings.Fields(table), " ") }

// The second cluster has no controllers, so a Deployment there is not ready until the test says so.
func TestTheApplicationLeavesAHostThatIsThenRemoved(t *testing.T) {
	t.Parallel()
	const (
		move     = "krop move rgd/applications root:consumer/default/shop --timeout=90s "
		selected = " -A -l krop.opendefense.cloud/blueprint=applications "
		children = "kubectl get secrets,deployments,services,hpa" + selected + "-o jsonpath='{.items[*].metadata.uid}'"
		jobs     = "kubectl get jobs" + selected + "-o name"
		setHosts = `kubectl patch rgd applications --type=merge -p '{"spec":{"hosts":{"names":[%s],"select":"${\"eu\"}"}}}'; krop rollout status rgd/applications`
	)
	provider.apply(t, secret("retired", toSecond(t))+host("retired", ""))
	provider.run(t, "kubectl apply -f examples/application/blueprint.yaml")
	// One of kro's examples has the same plural.
	consumer.run(t, `krop bind root:provider:applications.apps.example.org --name=shops --timeout=2m; kubectl apply -f examples/application/shop.yaml
		kubectl wait --for=condition=Ready applications.apps.example.org/shop --timeout=90s`)
	first := eu.run(t, children)
	provider.fails(t, "", move+"--to retired", `spec.hosts.names lacks "retired"`)
	provider.run(t, setHosts, `"eu","retired"`)

	contains(t, words(provider.run(t, move+"--to retired --dry-run")), "from the administrator's host", "create delete", "not needed again")
	contains(t, words(provider.run(t, "krop move rgd/applications")), "root:consumer/default/shop <administrator's> <none> true")

	provider.run(t, move+"--to retired --timeout=0")
	provider.fails(t, "", move+"--to retired --timeout=1s", "has not finished")
	us.await(t, "deployment", "kubectl get deployments -o name"+selected)
	provider.fails(t, "", move+"--to eu", "has not left the administrator's host")
	provider.run(t, move+"--back")
	equal(t, eu.run(t, children), first)
	equal(t, us.run(t, children), "")

	provider.run(t, move+"--to retired --timeout=0")
	consumer.run(t, `kubectl patch applications.apps.example.org shop --type=merge -p '{"spec":{"maxReplicas":7}}'`)
	us.await(t, "[7]", "kubectl get hpa -o jsonpath='[{.items[*].spec.maxReplicas}]'"+selected)
	equal(t, eu.run(t, children), first)
	deployment := us.run(t, "kubectl get deployments -o jsonpath='-n {.items[0].metadata.namespace} {.items[0].metadata.name}'"+selected)
	us.run(t, `kubectl patch deployment %[1]s --subresource=status --type=merge -p '{"status":{"replicas":2,"updatedReplicas":2,"readyReplicas":2,"availableReplicas":2,
		"observedGeneration":'$(kubectl get deployment %[1]s -o jsonpath={.metadata.generation})',
		"conditions":[{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}'`, deployment)
	contains(t, provider.run(t, move+"--to retired"), "already assigned", `is on host "retired"`)
	equal(t, eu.run(t, children)+us.run(t, jobs), "")

	provider.fails(t, "", "kubectl delete host retired", "1 instance")
	contains(t, words(provider.run(t, "krop move rgd/applications;"+move+"--to eu")), "shop retired <none> true", `is on host "eu"`)
	equal(t, us.run(t, children)+eu.run(t, jobs), "")
	equal(t, consumer.run(t, "kubectl get applications.apps.example.org shop -o jsonpath='{.status.state} {.status.availableReplicas}'"), "ACTIVE 2")
	provider.run(t, setHosts+"; kubectl delete host retired", `"eu"`)
}

// store is an API with a generated Secret, a ConfigMap with data, and one without. Its one instance begins on a Host of its own in the
// second cluster. All three have the name of the store.
type store string

func newStore(t *testing.T, name, moreResources string) store {
	t.Helper()
	kind := strings.ToUpper(name[:1]) + name[1:]
	provider.apply(t, secret(name, toSecond(t))+host(name, "")+fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %[1]s}
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: %[2]s, spec: {region: string}}
  hosts: {names: [eu, us, %[1]s], select: "${schema.spec.region}"}
  defaultTarget: host
  resources:
  - id: credentials
    generate: {password: {length: 24}}
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: credentials, labels: {%[1]s: credentials}}}
  - id: volume
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: volume, labels: {%[1]s: volume}}}
    readyWhen: ['${volume.?data.?rows.orValue("") != "loading"}']
  - id: settings
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: settings, labels: {%[1]s: settings}}}
%[3]s`, name, kind, moreResources))
	consumer.run(t, "krop bind root:provider:%ss.example.org --timeout=2m", name)
	consumer.apply(t, api{kind: kind}.instance(name, fmt.Sprintf(`"region": %q`, name)))
	await(t, "credentials settings volume", func() string { return store(name).roles(t, us) })
	return store(name)
}

func (s store) move(flags string) string {
	return fmt.Sprintf("krop move rgd/%[1]s root:consumer/default/%[1]s --timeout=90s %[2]s", s, flags)
}

// field reads a field of the children on a cluster. role is empty for all of them, or such as "=volume".
func (s store) field(t *testing.T, on actor, role, path string) string {
	t.Helper()
	return on.run(t, "kubectl get secrets,configmaps -n default -l %s%s -o jsonpath='{.items[*].%s}'", s, role, path)
}

// restore creates the volume in eu, without krop's marks.
func (s store) restore(t *testing.T, rows string) (name string) {
	t.Helper()
	name = s.field(t, us, "=volume", "metadata.name")
	eu.run(t, "kubectl create configmap -n default %s --from-literal=rows=%s", name, rows)
	return name
}

func (s store) roles(t *testing.T, on actor) string {
	t.Helper()
	return s.field(t, on, "", "metadata.labels."+string(s))
}

func TestAMoveTakesSecretsAlongAndLeavesData(t *testing.T) {
	t.Parallel()
	s := newStore(t, "ledger", "")
	password, uids := s.field(t, us, "=credentials", "data.password"), s.field(t, us, "", "metadata.uid")
	provider.fails(t, "", "kubectl annotate host eu krop.opendefense.cloud/move=ledger", "only for the command")
	consumer.run(t, "kubectl annotate ledger ledger krop.opendefense.cloud/paused=true")
	provider.fails(t, "", s.move("--to eu"), "it is paused")
	consumer.run(t, "kubectl annotate ledger ledger krop.opendefense.cloud/paused- krop.opendefense.cloud/deletion-protection=true")

	contains(t, provider.run(t, "%s; %s", s.move("--to us"), s.move("--to ledger")), "the same object")
	equal(t, s.field(t, us, "", "metadata.uid"), uids)

	plan := provider.run(t, "%s", s.move("--to eu --dry-run"))
	provider.fails(t, "", s.move("--to eu --data-restored"), "restore these")
	contains(t, words(plan), "default/"+s.restore(t, "all")+" restore: missing keep", "with its values keep")
	provider.fails(t, "", s.move("--to eu"), "Confirm with --data-restored")
	provider.run(t, "%s", s.move("--to eu --data-restored"))
	equal(t, s.field(t, eu, "=credentials", "data.password")+s.field(t, eu, "=volume", "data.rows"), password+"all")
	equal(t, s.roles(t, us), "credentials volume")
	equal(t, consumer.run(t, `kubectl get ledger ledger -o jsonpath='{.status.state}{.status.conditions[?(@.type=="DataRecreated")]}'`), "ACTIVE")

	provider.await(t, "2 orphans", "kubectl delete host ledger")
	provider.run(t, "krop orphans delete $(krop orphans --blueprint ledger -o name)")
	equal(t, s.roles(t, us), "")
	provider.run(t, `kubectl patch rgd ledger --type=merge -p '{"spec":{"hosts":{"names":["eu"],"select":null}}}'`)
	provider.await(t, `"ledger" deleted`, "kubectl delete host ledger")
}

func TestAConsumerCannotWriteAMove(t *testing.T) {
	t.Parallel()
	tents := api{"Tent", "{names: [eu, us]}", "default"}
	tents.offer(t, consumer)
	const (
		status = `"status": {"composition": {"host": "us", "move": {"from": "eu"}}}`
		place  = " -o jsonpath='[{.status.composition.host}{.status.composition.move}]'"
	)
	withStatus := strings.Replace(tents.instance("tent", ""), `"spec"`, status+`, "spec"`, 1)
	contains(t, consumer.run(t, "echo '%s' | kubectl create -f -"+place, withStatus), "[eu]")
	contains(t, consumer.run(t, `kubectl patch tent tent --type=merge -p '{"spec": {"region": "us"}, %s}'`+place, status), "[eu]")
	consumer.fails(t, "", "kubectl patch tent tent --subresource=status --type=merge -p '{"+status+"}'")
	server := provider.run(t, "kubectl config view --minify -o jsonpath='{.clusters[0].cluster.server}'")
	consumer.fails(t, "", "krop move rgd/tents root:consumer/default/tent --to us --server "+server)
	equal(t, consumer.run(t, "kubectl get tent tent"+place), "[eu]")
}

func TestAMoveLabelsANamespaceThatWasMadeByHand(t *testing.T) {
	t.Parallel()
	vans := api{kind: "Van", hosts: "{names: [eu, us], namespaces: Isolated}"}
	vans.offer(t, consumer)
	consumer.run(t, "kubectl create namespace road; echo '%s' | kubectl -n road create -f -; kubectl -n road wait --timeout=2m --for=condition=Ready van/van", vans.instance("van", ""))
	namespace := consumer.run(t, "kubectl -n road get van van -o jsonpath='{.status.composition.resources[0].namespace}'")
	us.run(t, "kubectl create namespace %s", namespace)
	provider.run(t, "krop move rgd/vans root:consumer/road/van --to us --timeout=90s")
	equal(t, us.run(t, labelsOf, namespace), eu.run(t, labelsOf, namespace))
	contains(t, us.run(t, notes, "van"), namespace+"/van=wanted")
	eu.hasNoNote(t, "van")
}

func TestLongAnInstanceIsDeletedWhileItMoves(t *testing.T) {
	t.Parallel()
	s := newStore(t, "journal", "")
	s.restore(t, "loading")
	provider.run(t, "%s", s.move("--to eu --data-restored --timeout=0"))
	provider.fails(t, "", "kubectl delete host journal", "1 instance")
	consumer.run(t, "kubectl delete journal journal --timeout=90s")
	equal(t, s.roles(t, eu), "")
	equal(t, s.roles(t, us), "credentials volume")
	provider.run(t, "krop orphans delete $(krop orphans --blueprint journal -o name)")
	equal(t, s.roles(t, us), "")
}

func TestLongAnInstanceLeavesAHostThatIsDown(t *testing.T) {
	t.Parallel()
	s := newStore(t, "wreck", "")
	provider.run(t, "kubectl delete secret wreck")
	provider.awaitHost(t, "wreck", "SecretUnavailable")
	s.restore(t, "all")
	credentials := s.field(t, us, "=credentials", "metadata.name")
	provider.fails(t, "", s.move("--to eu --data-restored"), "restore these", credentials)
	eu.run(t, "kubectl create secret generic -n default %s --from-literal=password=restored1", credentials)
	provider.run(t, "%s", s.move("--to eu --data-restored --timeout=0"))
	provider.await(t, `is ready, but still has children on host "wreck"`, "%s", s.move("--to eu --timeout=8s"))
	provider.run(t, "kubectl annotate host wreck krop.opendefense.cloud/force-delete=true; kubectl delete host wreck; %s", s.move("--to eu"))
	equal(t, s.field(t, eu, "=credentials", "data.password"), "cmVzdG9yZWQx")
	equal(t, s.roles(t, us), "credentials settings volume")
	us.run(t, "kubectl delete secrets,configmaps -n default -l wreck")
	provider.run(t, `kubectl patch rgd wreck --type=merge -p '{"spec":{"hosts":{"names":["eu"],"select":null}}}'`)
}

const bucketKind = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: buckets.moves.example.org}
spec:
  group: moves.example.org
  names: {kind: Bucket, plural: buckets}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}
`

func TestLongAMoveKeepsClaimsAndExternalObjects(t *testing.T) {
	t.Parallel()
	for _, cluster := range []actor{eu, us} {
		cluster.apply(t, bucketKind)
		cluster.run(t, `kubectl wait --for=condition=Established crd/buckets.moves.example.org
			kubectl create clusterrole depot --verb='*' --resource=buckets.moves.example.org,persistentvolumeclaims
			kubectl create clusterrolebinding depot --clusterrole=depot --group=system:authenticated`)
	}
	s := newStore(t, "depot", `
  - id: bucket
    holdsData: false
    template: {apiVersion: moves.example.org/v1, kind: Bucket, metadata: {namespace: default, name: bucket}, spec: {deletionPolicy: Delete, forProvider: {region: a}}}
  - id: server
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {namespace: default, name: server, labels: {depot: server}}
      spec:
        replicas: 0
        selector: {matchLabels: {app: "${settings.metadata.name}"}}
        template: {metadata: {labels: {app: "${settings.metadata.name}"}}, spec: {containers: [{name: server, image: server}]}}
        volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
`)
	name := us.run(t, "kubectl get statefulsets -n default -l depot -o jsonpath='data-{.items[0].metadata.name}-0'")
	claim := "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {namespace: default, name: " + name + "}\n" +
		"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
	us.apply(t, claim)
	s.restore(t, "all")
	provider.fails(t, "", s.move("--to eu --data-restored"), "PersistentVolumeClaim default/"+name, "Bucket default/")
	eu.apply(t, claim)
	us.run(t, "kubectl get buckets.moves.example.org -n default -o yaml | kubectl --kubeconfig %s create -f -", eu) // with krop's marks
	us.run(t, `kubectl patch -n default $(kubectl get buckets.moves.example.org -n default -o name) --type=merge -p '{"metadata":{"finalizers":["example.org/provider"]}}'`)
	provider.run(t, "%s; krop orphans delete --timeout=0 $(krop orphans --blueprint depot -o name)", s.move("--to eu --data-restored"))
	us.await(t, "Z Orphan", "kubectl get buckets.moves.example.org -n default -o jsonpath='{.items[0].metadata.deletionTimestamp} {.items[0].spec.deletionPolicy}'")
}

func TestLongAMoveOutlastsARestartAndARestore(t *testing.T) {
	s, backup := newStore(t, "archive", ""), filepath.Join(t.TempDir(), "backup")
	restartAfter := func(command string) {
		must(t, bed.Krop.Stop())
		krop := exec.CommandContext(t.Context(), filepath.Join(bin, "krop"), command, backup, "--data-dir", bed.DataDir("krop"))
		krop.Stderr = t.Output()
		must(t, krop.Run())
		must(t, bed.Krop.Start(t.Context()))
	}
	restartAfter("backup")
	password, volume := s.field(t, us, "=credentials", "data.password"), s.restore(t, "loading")
	provider.await(t, " moves from", "%s", s.move("--to eu --data-restored --timeout=0"))
	bed.Krop.Kill()
	must(t, bed.Krop.Start(t.Context()))
	equal(t, s.roles(t, us), "credentials settings volume")
	eu.run(t, `kubectl patch configmap -n default %s -p '{"data":{"rows":"all"}}'`, volume)
	provider.await(t, `is on host "eu"`, "%s", s.move("--to eu"))
	equal(t, s.field(t, eu, "=credentials", "data.password"), password)
	uids := s.field(t, eu, "", "metadata.uid")

	restartAfter("restore")
	consumer.await(t, "hold=k", "kubectl get archive archive -o jsonpath='hold={.status.composition.hold}'")
	provider.await(t, "its instance is on another host", "krop orphans --blueprint archive")
	provider.run(t, "%s", s.move("--to eu --data-restored"))
	equal(t, s.field(t, eu, "", "metadata.uid"), uids)
	equal(t, s.roles(t, us), "credentials volume")
	provider.await(t, "[archive archive]", "kubectl get orphans -l krop.opendefense.cloud/blueprint=archive -o jsonpath='[{.items[*].spec.child.host}]'")
}
