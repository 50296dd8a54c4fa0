package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	clusterAdmin testbed.User = "cluster"
	// stores is the version that the cluster's users keep to.
	stores = "stores.v1alpha1.example.org"

	storesV1 = `    apiVersion: v1
    previousVersions:
    - apiVersion: v1alpha1
      spec: {text: string | default="first", note: string}
      conversion:
        toCurrent: {words: "${schema.spec.text}"}
        fromCurrent: {text: "${schema.spec.words}"}
`
)

// TestLongAnUpgradedAgentKeepsWhatItFinds: release a99e00fc has connected one namespace, to an API that has got a new version since.
// The agent, krop, the chart and the connection are upgraded one after the other.
func TestLongAnUpgradedAgentKeepsWhatItFinds(t *testing.T) {
	t.Parallel()
	older := replaceable(t, format5)
	chart := chartIn(older) + "-agent"
	must(t, os.CopyFS(chart, os.DirFS(chartIn(checkoutOf(t, format5))+"-agent")))
	must(t, os.WriteFile(filepath.Join(chart, "templates", "policies.yaml"), []byte("# That release has none.\n"), 0o600))
	bed := fixture.Start(t, testbed.Options{Checkout: older, WithoutHost: true})
	cluster, err := bed.StartCluster(t.Context(), clusterAdmin)
	must(t, err)
	must(t, cluster.StartAgent(t.Context(), 0))
	s := shell{t: t, bed: bed}.withKropOf(older)
	s.orderStores()
	before := s.storesAndCopies()
	keepsAll := func(text string) {
		t.Helper()
		s.editStores(text)
		s.awaitCondition(stores+"/foreign", "ForeignFields", "True")
		s.await(testbed.Consumer, "kubectl get "+stores+"/foreign -o jsonpath='{.spec.note}'", "theirs")
		s.awaitCondition(stores+"/idle", "Ready", "True")
		s.awaitCondition("bindings.krop.opendefense.cloud/shop", "Ready", "True")
		s.awaitCondition(stores+"/outside -n other", "Ready", "False NotBound")
		if after := s.storesAndCopies(); after != before {
			t.Fatalf("before the upgrade:\n%s\nafter it:\n%s", before, after)
		}
	}

	t.Log("the agent, with the rights and kinds of the release")
	cluster.Agents[0].Kill()
	replace(t, older, checkout)
	must(t, cluster.Agents[0].Start(t.Context()))
	keepsAll("agent")

	t.Log("krop, which now publishes its conversions")
	restart(t, bed)
	s.await(clusterAdmin, "kubectl get crd stores.example.org -o jsonpath='<{.spec.versions[*].name}>'", "<v1 v1alpha1>")
	keepsAll("krop")

	t.Log("the chart, and krop connect without the earlier flags")
	must(t, os.RemoveAll(chart))
	must(t, os.Symlink(chartIn(checkout)+"-agent", chart))
	must(t, cluster.InstallChart(t.Context()))
	s.connect("")
	s.connect("") // the first call has stored options
	s.awaitCondition("clusterbinding/shop", "Ready", "False NotBound")
	keepsAll("connect")
	s.await(clusterAdmin, "kubectl auth can-i patch crd/stores.example.org --subresource=status --as=system:serviceaccount:krop-agent:krop-agent", "yes")
	for _, reason := range []string{"NeedsConfirmation", "CopyFailed", "Recreated", "OwnedByAnother", "ForeignObjectExists"} {
		s.await(clusterAdmin, "kubectl get events --field-selector=reason="+reason+" -o jsonpath='<{.items[*].message}>'", "<>")
	}

	s.connect("--all-namespaces")
	s.awaitCondition(stores+"/outside -n other", "Ready", "True")
	s.run(clusterAdmin, "kubectl delete "+stores+"/idle --timeout=90s")
	s.await(testbed.Consumer, "kubectl get "+stores+" -o jsonpath='<{.items[*].metadata.name}>'", "<foreign protected>")
}

func (s shell) connect(flags string) {
	s.t.Helper()
	s.run(testbed.Consumer, fmt.Sprintf("krop connect shop %s | kubectl --kubeconfig=%q apply -f -", flags, s.bed.Kubeconfig(clusterAdmin)))
}

func (s shell) orderStores() {
	s.t.Helper()
	s.run(testbed.Provider, "kubectl apply -f testdata/stores.yaml; kubectl wait --for=condition=Ready --timeout=90s rgd/stores")
	s.run(testbed.Consumer, "krop bind root:provider:stores.example.org --timeout=90s")
	s.connect("--namespaces=default --send=secret/password")
	s.awaitCondition("bindings.krop.opendefense.cloud/shop", "Ready", "True")
	s.run(clusterAdmin, "kubectl create namespace other; kubectl create secret generic password --from-literal=password=sent")
	for _, metadata := range []string{
		"name: idle", "name: foreign", "name: outside, namespace: other", `name: protected, annotations: {krop.opendefense.cloud/deletion-protection: "true"}`,
	} {
		s.await(clusterAdmin, "kubectl apply --server-side -f - <<< 'apiVersion: example.org/v1alpha1\nkind: Store\nspec: {text: one}\nmetadata: {"+metadata+"}'", "applied")
	}
	s.run(clusterAdmin, "kubectl wait --for=condition=Ready --timeout=90s --all "+stores)
	s.run(testbed.Consumer, "kubectl patch "+stores+`/foreign --type=merge --patch='{"spec":{"note":"theirs"}}'`)

	blueprint, err := os.ReadFile("testdata/stores.yaml")
	must(s.t, err)
	toV1 := strings.NewReplacer("    apiVersion: v1alpha1\n", storesV1, "text: string", "words: string", "spec.text", "spec.words")
	must(s.t, s.bed.Apply(s.t.Context(), testbed.Provider, toV1.Replace(string(blueprint))))
	s.await(testbed.Consumer, "kubectl api-versions", "example.org/v1\n")
	s.editStores("release")
}

// editStores waits until an edit has come back in the status and in a copy.
func (s shell) editStores(text string) {
	s.t.Helper()
	for _, name := range []string{"foreign", "protected"} {
		s.await(clusterAdmin, fmt.Sprintf(`kubectl patch %s/%s --type=merge --patch='{"spec":{"text":%q}}'`, stores, name, text), "patched")
		s.await(clusterAdmin, "kubectl get "+stores+"/"+name+" -o jsonpath='<{.status.echo}>'", "<"+text+">")
		s.await(clusterAdmin, "kubectl get configmap/"+name+"-settings -o jsonpath='<{.data.text}>'", "<"+text+">")
		s.awaitCondition(stores+"/"+name, "Ready", "True")
	}
}

// awaitCondition takes the status, which the reason may follow.
func (s shell) awaitCondition(object, kind, want string) {
	s.t.Helper()
	s.await(clusterAdmin, fmt.Sprintf(`kubectl get %s -o jsonpath='{range .status.conditions[?(@.type==%q)]}<{.status} {.reason} {.message}{end}'`, object, kind), "<"+want)
}

// storesAndCopies has a line for each object on both sides, with its identity and its protection.
func (s shell) storesAndCopies() (all string) {
	s.t.Helper()
	const script = "kubectl get secret/password " + stores + "/{idle,foreign,protected} secret/{idle,foreign,protected}-login configmap/{idle,foreign,protected}-settings " +
		`-o jsonpath='{range .items[*].metadata}{.name} {.uid} {.deletionTimestamp} {.annotations.krop\.opendefense\.cloud/deletion-protection}{"\n"}{end}'`
	for _, user := range []testbed.User{clusterAdmin, testbed.Consumer} {
		output, code := s.try(user, script)
		if code != 0 {
			s.t.Fatalf("%s: %s", user, output)
		}
		all += output + "\n"
	}
	return all
}
