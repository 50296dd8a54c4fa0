package production

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

// TestLongOtherClientsWatchThroughTheFrontProxy has the front-proxy verify tokens itself, as that of kcp's chart does.
func TestLongOtherClientsWatchThroughTheFrontProxy(t *testing.T) {
	s := newWatchScene(t, theBed(t), "others")
	restart := func(flags ...string) {
		s.bed.FrontProxy.Kill()
		must(t, s.bed.FrontProxy.Start(t.Context(), testbed.WithFlags(flags...)))
		eventually(t, func() error {
			return errors.Join(run(t, s.bed, s.consumer, "get pings"), run(t, s.bed, s.provider, "get rgd"))
		})
	}
	key, err := s.bed.PKI().SigningKey("shards")
	must(t, err)
	restart("--service-account-key-file=" + key)
	defer restart()
	t.Run("JavaScript", s.testJavaScript)
	t.Run("the agent is redirected", func(t *testing.T) { s.awaitRedirect(t, func() { s.syncWithAgent(t) }) })
}

// TestLongClientsWatchAtKropsAddress has the topology of the playground.
func TestLongClientsWatchAtKropsAddress(t *testing.T) {
	bed, err := fixture.Boot(t.Context(), testbed.Options{WithoutHost: true, RedirectWatches: true})
	must(t, err)
	t.Cleanup(func() { must(t, bed.Stop()) })
	s := newWatchScene(t, bed, "watch")
	t.Run("kcp's collector gets no ticket", func(t *testing.T) { s.forbidRedirects(t, func() { s.collect(t) }) })
	t.Run("the agent is forwarded", func(t *testing.T) { s.forbidRedirects(t, func() { s.syncWithAgent(t) }) })
	s.testGoClients(t)
	t.Run("JavaScript", s.testJavaScript)
}

func (s watchScene) testJavaScript(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/javascript")))
	for _, args := range [][]string{{"ci", "--ignore-scripts"}, {"run", "build"}} {
		npm := exec.CommandContext(t.Context(), "npm", args...)
		npm.Dir = dir
		if output, err := npm.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", npm, err, output)
		}
	}
	for name, kubeconfig := range map[string]string{"certificate": s.bed.Kubeconfig(s.consumer), "token": s.serviceAccount(t, "script")} {
		t.Run(name, func(t *testing.T) {
			s.wantPrinted(t, exec.CommandContext(patient(t), "node", filepath.Join(dir, "watch.js"), kubeconfig, "/apis/"+pings.GroupVersion().String()+"/pings"))
		})
	}
}

// syncWithAgent changes an instance in the workspace, which the agent reverts once its watch shows that.
func (s watchScene) syncWithAgent(t *testing.T) {
	cluster, err := s.bed.StartCluster(t.Context(), "cluster")
	must(t, err)
	must(t, cluster.StartAgent(t.Context(), 0))
	defer cluster.Agents[0].Kill()
	must(t, cluster.Connect(t.Context(), s.consumer, "pings"))
	must(t, run(t, s.bed, cluster.Admin, "wait --for=condition=Ready clusterbinding/pings --timeout=3m"))
	eventually(t, func() error { return s.apply(t, cluster.Admin, ping("synced")) })
	must(t, run(t, s.bed, cluster.Admin, "wait --for=condition=Ready ping/synced --timeout=3m"))
	kubectl(t, s.bed, s.consumer, "patch", "ping/synced", "--type=merge", `--patch={"spec": {"text": "changed"}}`)
	eventually(t, func() error {
		if text := kubectl(t, s.bed, s.consumer, "get", "ping/synced", "-o=jsonpath={.spec.text}"); text != "hello" {
			return fmt.Errorf("the text is still %q", text)
		}
		return nil
	})
}

// collect deletes the owner of a Secret. krop has no claim on Secrets, so only kcp can delete it.
func (s watchScene) collect(t *testing.T) {
	name := s.create(t)
	must(t, s.apply(t, s.consumer, fmt.Sprintf(`
apiVersion: v1
kind: Secret
metadata:
  name: owned
  namespace: default
  ownerReferences: [{apiVersion: %s, kind: Ping, name: %s, uid: %q}]`, pings.GroupVersion(), name, read(t, s.bed, s.consumer, "ping/"+name).GetUID())))
	must(t, run(t, s.bed, s.consumer, "delete --wait=false ping/"+name, "wait --for=delete secret/owned --timeout=3m"))
}
