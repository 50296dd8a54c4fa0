package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// startCrossplaneProvider runs the test bed's provider for a cluster, with its external objects in a folder.
func startCrossplaneProvider(t *testing.T, on actor, external string) {
	t.Helper()
	on.apply(t, strings.NewReplacer("buckets", "providerconfigs", "Bucket", "ProviderConfig").Replace(bucketKind))
	on.run(t, `kubectl apply --server-side -f %[1]s; kubectl wait --for=condition=Established --timeout=90s -f %[1]s
		kubectl wait --for=condition=Established --timeout=90s crd/providerconfigs.moves.example.org`, filepath.Join(bin, testbed.ManagedCRDs))
	on.apply(t, `{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "accounts"},
		"rules": [{"apiGroups": ["sql.example.com", "moves.example.org"], "resources": ["users", "providerconfigs"], "verbs": ["*"]}]}`)
	on.run(t, "kubectl create clusterrolebinding accounts --clusterrole=accounts --group=system:authenticated")
	running, err := process.Start(process.Spec{
		Name: "operators", Path: filepath.Join(bin, "operators"), LogFile: filepath.Join(t.TempDir(), "log"),
		Args: []string{"--only-provider", "--external-state=" + external, "--kubeconfig=" + string(on)},
	})
	must(t, err)
	t.Cleanup(running.Kill)
}

func TestLongACompositeMovesWithItsExternalObjectAndSecrets(t *testing.T) {
	t.Parallel()
	const (
		move       = "krop move rgd/accounts root:consumer/bank/account --to us --timeout=90s "
		details    = "kubectl -n bank get secret account -o jsonpath={.data}"
		users      = "kubectl get users.sql.example.com -o jsonpath='{.items[*].metadata.name}'"
		finalizers = `kubectl -n %s patch providerconfig access --type=merge -p '{"metadata": {"finalizers": [%s]}}'`
	)
	external := t.TempDir()
	startCrossplaneProvider(t, eu, external)
	startCrossplaneProvider(t, us, external)
	function, err := bed.StartFunction(t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "accounts"})
	must(t, err)
	provider.apply(t, function.Manifest("accounts"))
	offering, err := os.ReadFile("testdata/accounts.yaml")
	must(t, err)
	provider.apply(t, string(offering))
	consumer.run(t, `krop bind root:provider:accounts.example.org --timeout=2m; kubectl create namespace bank
		echo '%s' | kubectl -n bank create -f -; kubectl -n bank wait --for=condition=Ready account/account --timeout=90s`,
		api{kind: "Account"}.instance("account", `"writeConnectionSecretToRef": {"name": "account"}`))
	namespace, user := eu.run(t, "kubectl get configmaps -A -l note=account -o jsonpath='{.items[0].metadata.namespace}'"), eu.run(t, users)
	readExternal := func() string { return provider.run(t, "cat %s/User/*.json", external) }
	detailsBefore, externalBefore := consumer.run(t, details), readExternal()
	eu.run(t, finalizers, namespace, `"in-use.crossplane.io/test"`)
	// Like a password that a provider publishes only once.
	eu.run(t, `kubectl -n %s patch secret login -p '{"stringData": {"once": "a"}}'`, namespace)

	contains(t, words(provider.run(t, move+"--dry-run")),
		user+" restore: missing keep", "/login restore: missing keep", "/salt restore: missing keep", "/access create keep", "create delete")
	salt := eu.run(t, "kubectl -n %s get secret salt -o go-template='{{.data.salt | base64decode}}'", namespace)
	us.run(t, "kubectl create namespace %[1]s; kubectl -n %[1]s create secret generic salt --from-literal=salt=%s", namespace, salt)
	us.apply(t, fmt.Sprintf("apiVersion: sql.example.com/v1\nkind: User\nmetadata: {name: %[1]s, annotations: {crossplane.io/external-name: %[1]s}}\n"+
		"spec: {forProvider: {region: north}, writeConnectionSecretToRef: {name: login, namespace: %s}}", user, namespace))
	us.await(t, "secret/login", "kubectl -n %s get secrets -o name", namespace)
	provider.fails(t, "", move+"--data-restored", "first: Secret "+namespace+"/login")
	us.run(t, `kubectl -n %s patch secret login -p '{"stringData": {"once": "a"}}'`, namespace)
	provider.run(t, move+"--data-restored")

	equal(t, consumer.run(t, details), detailsBefore)
	eu.hasNoNote(t, "account")
	for _, cluster := range []actor{eu, us} {
		contains(t, cluster.run(t, labelsOf, namespace), "isolated-consumer", "isolated-provider", "baseline")
		cluster.run(t, "kubectl -n %s get networkpolicy/closed secret/salt providerconfig/access", namespace)
	}
	provider.run(t, "krop run operation/audit")
	us.await(t, namespace, notes, "audit")
	eu.hasNoNote(t, "audit")

	eu.run(t, finalizers, namespace, "")
	provider.run(t, "kubectl delete operation audit; krop orphans delete $(krop orphans --blueprint accounts -o name)")
	equal(t, eu.run(t, users), "")
	equal(t, readExternal(), externalBefore)
	consumer.run(t, "kubectl -n bank delete account account --timeout=90s")
	equal(t, provider.run(t, "ls %s/User", external), "")
}

const heirlooms = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: heirlooms}
spec:
  schema: {apiVersion: v1alpha1, group: example.org, kind: Heirloom, spec: {text: string}}
  hosts: {names: [eu, attic]}
  pipeline:
    composite: {scope: LegacyCluster}
    steps:
    - name: render
      function: heirlooms
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            apiVersion: v1
            kind: ConfigMap
            metadata:
              labels: {note: clock}
              annotations: { {{ setResourceNameAnnotation "clock" }} }
            data: {text: {{ .observed.composite.resource.spec.text }} }
    - {name: ready, function: auto-ready}
  resources:
  - {id: notes, target: host, produced: {apiVersion: v1, kind: ConfigMap, namespace: default}}
`

func TestLongAnInstanceFromCrossplaneLeavesTheHostOfItsHandover(t *testing.T) {
	t.Parallel()
	function, err := bed.StartFunction(t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "heirlooms"})
	must(t, err)
	provider.apply(t, function.Manifest("heirlooms"))
	provider.apply(t, secret("attic", toSecond(t))+host("attic", "")+heirlooms)
	consumer.run(t, "krop bind root:provider:heirlooms.example.org --timeout=2m; kubectl create namespace estate")
	cluster := func(of actor) logicalcluster.Name {
		return logicalcluster.Name(of.run(t, `kubectl get namespace default -o jsonpath='{.metadata.annotations.kcp\.io/cluster}'`))
	}
	to := v1alpha1.InstanceKey{
		Export: v1alpha1.ExportKey{Cluster: cluster(provider), Name: "heirlooms.example.org"}, Cluster: cluster(consumer), Namespace: "estate", Name: "clock",
	}
	record := composite.Handover{
		Instance: to.String(), Host: "attic", Composite: v1alpha1.CompositeIdentity{Name: "clock", UID: "clock"}, Objects: map[string]composite.HandedObject{},
	}
	for _, name := range []string{"clock", "leftover"} {
		uid := us.run(t, "kubectl create configmap %[1]s >/dev/null; kubectl annotate configmap %[1]s '%s=%s' -o jsonpath={.metadata.uid}", name, v1alpha1.AnnotationReleasedBy, to)
		record.Objects[name] = composite.HandedObject{APIVersion: "v1", Kind: "ConfigMap", Resource: "configmaps", Namespace: "default", Name: name, UID: types.UID(uid)}
	}
	handover, err := record.Secret()
	must(t, err)
	text, err := handover.MarshalJSON()
	must(t, err)
	provider.apply(t, string(text))
	const apply = "echo '%s' | kubectl -n estate apply -f -"
	consumer.run(t, apply, api{kind: "Heirloom"}.instance("clock", `"text": "taken"`))
	us.await(t, "default/clock=taken", notes, "clock")

	provider.run(t, `krop move rgd/heirlooms root:consumer/estate/clock --to eu --timeout=90s
		kubectl patch rgd heirlooms --type=merge -p '{"spec":{"hosts":{"names":["eu"]}}}'; kubectl delete host attic`)
	us.hasNoNote(t, "clock")
	consumer.run(t, apply, api{kind: "Heirloom"}.instance("clock", `"text": "moved"`))
	eu.await(t, "default/clock=moved", notes, "clock")
}
