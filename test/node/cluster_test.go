package node

import (
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
)

// sharedStep is run by the first test that needs it. If it fails, so do all that need it.
type sharedStep struct {
	once      sync.Once
	succeeded bool
}

func (s *sharedStep) do(t *testing.T, step func()) {
	t.Helper()
	s.once.Do(func() {
		step()
		s.succeeded = true
	})
	if !s.succeeded {
		t.Fatal("a shared step has failed in another test")
	}
}

var clusterStep, operatorStep sharedStep

func onOwnNode() bool { return os.Getenv("NODE_ENTERED") != "" }

// needOwnNode skips a test in any other cluster.
func needOwnNode(t *testing.T) {
	if !onOwnNode() {
		t.Skip("this test needs the network and the processes of hack/node.sh")
	}
}

// needCluster loads the images, and installs cert-manager.
func needCluster(t *testing.T) {
	clusterStep.do(t, func() {
		host := hostShell(t)
		archives, err := filepath.Glob(packed + "*.tar")
		must(t, err)
		for _, archive := range archives {
			host.run(os.Getenv("KROP_LOAD_IMAGE"), archive)
		}
		host.run(`for file in bin/operators.crds/cert-manager.io_*; do kubectl apply --server-side -f "$file"; done`)
		host.retry("kubectl get certificates,issuers")
		host.run("kubectl apply -f", testdata+"cert-manager.yaml")
	})
}

func needCloudNativePG(t *testing.T) {
	needCluster(t)
	operatorStep.do(t, func() {
		host := hostShell(t)
		host.run("kubectl apply --server-side -k", kustomization(t, "cnpg", read(t, "bin/cnpg.yaml")))
		host.run("kubectl -n cnpg-system rollout status deployment/cnpg-controller-manager", timeout)
		// The webhook answers a moment after its Pod is ready.
		host.with(`{"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "metadata": {"name": "probe"}, "spec": {"storage": {"size": "1Gi"}}}`).
			retry("kubectl create --dry-run=server -f -")
	})
}

// kustomization returns a folder in which a file of testdata patches some manifests.
func kustomization(t *testing.T, name, base string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "base.yaml"), []byte(base), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(read(t, testdata+name+".kustomization.yaml")), 0o600))
	return dir
}

// versionIn returns the tag or the digest that follows a prefix in the names of a packed image.
func versionIn(t *testing.T, archive, prefix string) string {
	t.Helper()
	index := hostShell(t).run("tar -xOf", packed+archive+".tar", "index.json")
	match := regexp.MustCompile(regexp.QuoteMeta(prefix) + `([^"]+)`).FindStringSubmatch(index)
	if match == nil {
		t.Fatalf("no name begins with %s: %s", prefix, index)
	}
	return match[1]
}
