package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

func TestLongChecksExplainMissingBlueprints(t *testing.T) {
	i := install(t, testbed.Options{})
	i.applyExample(t, "blueprint.yaml", testbed.Provider)
	eventually(t, "krop bind succeeds", func() bool {
		got, code := i.krop(t, "bind", "root:provider:projects.example.org", "--kubeconfig="+i.Kubeconfig(testbed.Consumer))
		t.Log(got)
		return code == 0
	})
	i.applyExample(t, "shop.yaml", testbed.Consumer)
	uids := []string{"get", "project/shop", "serviceaccount/shop-deployer", "-o=jsonpath={.items[*].metadata.uid}"}
	before := i.awaitKubectl(t, testbed.Consumer, uids...)
	i.passes(t, nil, withProvider)

	empty := "--data-dir=" + i.DataDir("empty")
	restart(t, i.Krop, empty)
	i.fails(t, "provider root:provider", "krop restore", withProvider)
	i.namesCause(t, "it is empty", empty)

	i.kubectl(t, "root", "delete", "workspace", "krop", "--timeout="+patience.String())
	i.Krop.Kill()
	eventually(t, "krop bootstrap succeeds", func() bool { // kcp's index may still have the deleted workspace
		got, code := i.krop(t, "bootstrap", "--external-url="+i.KropURL(), testbed.AllMayProvide)
		t.Log(got)
		return code == 0
	})
	must(t, i.Krop.Start(t.Context()))
	eventually(t, "krop's log says it", func() bool {
		log, err := os.ReadFile(i.Krop.LogFile())
		must(t, err)
		return strings.Contains(string(log), "earlier workspace of krop")
	})
	i.namesCause(t, "earlier workspace of krop")

	i.kubectl(t, "root:provider", "delete", "apibinding", "krop.opendefense.cloud", "--timeout="+patience.String())
	if got, code := i.krop(t, "prepare", "--kubeconfig="+i.Kubeconfig(testbed.Provider)); code != 0 {
		t.Fatalf("krop prepare: %+v", got)
	}
	i.applyExample(t, "blueprint.yaml", testbed.Provider)
	if after := i.awaitKubectl(t, testbed.Consumer, uids...); after != before {
		t.Errorf("the instance and its child have the UIDs %s, want %s", after, before)
	}
	_, err := i.Settled(t.Context())
	must(t, err)
}

// namesCause wants krop check to begin with the cause, and to advise no deletion.
func (i installation) namesCause(t *testing.T, cause string, flags ...string) {
	t.Helper()
	eventually(t, "krop check reports it", func() bool {
		report, err := i.Check(t.Context(), append(flags, "--wait=0")...)
		t.Log(report, err)
		return err == nil && len(report.Differences) > 1 && strings.Contains(report.Differences[0].Message, cause) &&
			!strings.Contains(report.String(), "delete it")
	})
}

func (i installation) applyExample(t *testing.T, name string, user testbed.User) {
	t.Helper()
	checkout, err := process.Checkout()
	must(t, err)
	file := "--filename=" + filepath.Join(checkout, "examples", "project", name)
	i.awaitKubectl(t, user, "apply", file)
	i.awaitKubectl(t, user, "wait", "--for=condition=Ready", file)
}

func (i installation) awaitKubectl(t *testing.T, user testbed.User, args ...string) (stdout string) {
	t.Helper()
	eventually(t, "kubectl succeeds", func() bool {
		output, err := i.Kubectl(user).Run(t.Context(), args...)
		stdout = output.Stdout
		t.Log(stdout, err)
		return err == nil
	})
	return stdout
}

var eventually = poll.Within(patience).Holds
