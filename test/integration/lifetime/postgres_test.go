package lifetime

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/integration/internal/helm"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// patience is many times what an event takes on a busy machine.
	patience = 3 * time.Minute

	admin testbed.User = "cluster"

	resource = "postgresclusters.services.example.org"
	ready    = `{.status.conditions[?(@.type=="Ready")].status}`
	reason   = `{.status.conditions[?(@.type=="Ready")].reason}`

	previous = `    previousVersions:
    - apiVersion: v1alpha1
      deprecated: true
      spec: {instances: integer | default=1 minimum=1 maximum=5, size: 'string | default="1Gi" pattern="^[1-9][0-9]{0,3}[MGT]i$"'}
      conversion:
        toCurrent: {replicas: "${schema.spec.instances}"}
        fromCurrent: {instances: "${schema.spec.replicas}"}
`
)

func TestLongPostgresSurvivesARestoreAndANewVersion(t *testing.T) {
	s, ctx := start(t), t.Context()
	shop := s.example("shop.yaml")
	s.must(s.release().Install(ctx, helm.ChartOf(shop)))
	backup, err := s.cluster.BackUp()
	s.must(err)
	grown := shop + "  instances: 3\n"
	s.must(s.release().Upgrade(ctx, helm.ChartOf(grown)))
	s.await("3", "{.status.readyInstances}", resource, "shop")
	before := s.belongings()
	if claims := strings.Count(before, "PersistentVolumeClaim"); claims != 3 {
		t.Fatalf("the database has %d claims, want 3: %s", claims, before)
	}
	keptThrough := func(event string) {
		t.Helper()
		if now := s.belongings(); now != before {
			t.Fatalf("after %s:\n%s\nwant:\n%s", event, now, before)
		}
		t.Log("all is kept through", event)
	}

	s.must(s.cluster.Restore(ctx, backup))
	s.await("1 NeedsConfirmation", "{.spec.instances} "+reason, resource, "shop")
	keptThrough("the restore")
	s.must(s.release().Upgrade(ctx, helm.ChartOf(grown)))
	keptThrough("the upgrade to the latest state")

	const v1 = "postgresclusters.v1.services.example.org"
	s.must(s.publishV1(previous))
	s.await(`["v1"]`, "{.status.storedVersions}", "crd", resource)
	s.kubectl(admin, "api-resources") // refreshes kubectl's list of versions
	s.await("3 True", "{.spec.replicas} "+ready, v1, "shop")
	s.must(s.release().Upgrade(ctx, helm.ChartOf(grown)))
	keptThrough("the new version")
	moved := strings.NewReplacer("v1alpha1", "v1", "instances:", "replicas:").Replace(grown)
	s.must(s.release().Upgrade(ctx, helm.ChartOf(moved)))
	keptThrough("the chart's move to it")

	s.eventually(func() error { return s.publishV1("") })
	s.await("v1", "{.spec.versions[*].name}", "crd", resource)
	s.must(s.release().Upgrade(ctx, helm.ChartOf(moved)))
	s.await("3 5Gi True", "{.spec.replicas} {.spec.size} "+ready, v1, "shop")
	keptThrough("the removal of the old version")
}

type scene struct {
	*testing.T
	bed     *testbed.Bed
	cluster *testbed.Cluster
}

// start offers the example, and connects a cluster.
func start(t *testing.T) (s scene) {
	s.T = t
	var err error
	s.bed, err = testbed.Start(t.Context(), testbed.Options{Workloads: true, Operators: true, KropFlags: []string{"--resync=1h"}})
	s.must(err)
	t.Cleanup(func() { s.must(s.bed.Stop()) })
	s.must(s.bed.Apply(t.Context(), testbed.Provider, s.example("blueprint.yaml")))
	s.cluster, err = s.bed.StartCluster(t.Context(), admin)
	s.must(err)
	s.must(s.cluster.StartAgent(t.Context(), 0))
	timeout := "--timeout=" + patience.String()
	s.kubectl(testbed.Provider, "wait", "--for=condition=Ready", "rgd/postgresclusters", timeout)
	s.kubectl(testbed.Consumer, "krop", "bind", testbed.Provider.Workspace()+":"+resource, timeout)
	s.must(s.cluster.Connect(t.Context(), testbed.Consumer, "shop"))
	s.await("True", ready, "clusterbinding", "shop")
	return s
}

func (s scene) example(file string) string {
	text, err := os.ReadFile("../../../examples/postgres/" + file)
	s.must(err)
	return string(text)
}

// publishV1 renames instances to replicas.
func (s scene) publishV1(previous string) error {
	return s.bed.Apply(s.Context(), testbed.Provider, strings.NewReplacer(
		"    apiVersion: v1alpha1\n", "    apiVersion: v1\n"+previous,
		"instances: integer", "replicas: integer",
		"schema.spec.instances", "schema.spec.replicas").Replace(s.example("blueprint.yaml")))
}

// release is opened for each command, as Helm's own program does.
func (s scene) release() *helm.Release {
	release, err := helm.Open(s.bed.Kubeconfig(admin), "default", "shop")
	s.must(err)
	return release
}

// belongings identifies the database, its volumes and its Secret. The Cluster's generation would show even a passing change.
func (s scene) belongings() string {
	const identity = `{.kind} {.metadata.uid} {.metadata.generation} {.metadata.deletionTimestamp} {.data}{"\n"}`
	return s.kubectl(testbed.Host, "get", "clusters.postgresql.cnpg.io,persistentvolumeclaims", "--all-namespaces", "--output=jsonpath={range .items[*]}"+identity+"{end}") +
		s.kubectl(admin, "get", "secret", "shop-postgres", "--output=jsonpath="+identity)
}

func (s scene) kubectl(user testbed.User, args ...string) string {
	s.Helper()
	output, err := s.bed.Kubectl(user).Run(s.Context(), args...)
	s.must(err)
	return output.Stdout
}

// await waits until an object of the cluster has these values.
func (s scene) await(want, path, kind, name string) {
	s.Helper()
	s.eventually(func() error {
		output, err := s.cluster.Kubectl().Run(s.Context(), "get", kind, name, "--output=jsonpath="+path)
		if err == nil && output.Stdout != want {
			return fmt.Errorf("%s of %s %s is %q, want %q", path, kind, name, output.Stdout, want)
		}
		return err
	})
}

func (s scene) eventually(check func() error) {
	s.Helper()
	poll.Within(patience).Succeeds(s.T, check)
}

func (s scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
