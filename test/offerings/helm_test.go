package offerings

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

var helm = example{"helm", "stores", "shop-store", "url"}

// orderStore returns Flux for the release that the consumer's address leads to.
func (o order) orderStore() flux {
	o.Helper()
	must(o.T, o.create())
	address, err := url.Parse(o.credential())
	if err != nil {
		o.Fatal("the address is no URL") // The error would quote a password.
	}
	parts := strings.Split(address.Hostname(), ".")
	return flux{scene: o.scene, namespace: parts[1], name: parts[0]}
}

func (s scene) awaitOutput(user testbed.User, want, command string) {
	s.Helper()
	poll.Within(patience).Contains(s.T, want, func() string {
		output, err := bed.Kubectl(user).Run(s.Context(), strings.Fields(command)...)
		return fmt.Sprint(strings.Join(strings.Fields(output.Stdout+output.Stderr), " "), err)
	})
}

// No resync comes in this suite, so each step also shows that an event of the release's StatefulSet leads to a pass.
func TestAChartIsWatchedAndReturnsWithItsPassword(t *testing.T) {
	t.Parallel()
	s := newScene(t, "charted")
	_, err := bed.Kubectl(testbed.Host).Run(t.Context(), "apply", "-f", "../../examples/helm/tests/kinds.yaml", "-f", "../../examples/helm/host.yaml")
	must(t, err)
	eventually(t, func() error { _, err := s.publish(helm); return err })
	if warnings := s.offer(helm); warnings != "" {
		t.Errorf("the example has warnings: %s", warnings)
	}
	o, neighbour := s.of(testbed.Consumer, helm), s.of(testbed.Consumer2, helm)
	store := " stores." + s.group() + "/shop -n " + s.name
	release, other := o.orderStore(), neighbour.orderStore()
	if release.name == other.name {
		t.Errorf("both releases are called %s", release.name)
	}
	other.beginInstall("2Ti")
	release.beginInstall("128Mi")
	release.finishInstall()
	o.await(ready)
	if got := neighbour.awaitCause(v1alpha1.ReasonUnschedulable, lacksMemory).Message; !strings.Contains(got, "(Progressing; ") {
		t.Errorf("an install that hangs says %q", got)
	}
	s.awaitOutput(o.user, "statefulset/"+release.name+" host Ready", "krop tree -n "+s.name)
	s.awaitOutput(o.user, "sold apples", "krop logs"+store)

	release.run("patch", "pod", release.name+"-0", "--subresource=status", "--type=merge", `-p={"status": {"conditions": [{"type": "Ready", "status": "False"}],
		"containerStatuses": [{"name": "consumer", "ready": false, "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 1}}}]}}`)
	o.awaitCause(v1alpha1.ReasonCrashing, "a container crashes")
	s.awaitOutput(testbed.Provider, "rgd/"+s.blueprint(helm)+" WORKSPACE INSTANCE", "krop consumers --not-ready")
	release.run("delete", "pod", release.name+"-0")
	o.await(ready)

	_, err = s.publish(helm, "releaseName: ${uniqueName}", "releaseName: new-${uniqueName}")
	if err == nil || !strings.Contains(err.Error(), "which uninstalls the release") {
		t.Errorf("another release name gets %v", err)
	}

	data := func() string { return o.credential() + release.run("get", "pvc", "-o=jsonpath={..uid}") }
	before := data()
	s.kubectl(o.user, "delete", "-n", s.name, "stores."+s.group(), instanceName, "--wait=false")
	release.uninstall(func() {
		s.awaitOutput(testbed.Provider, "its HelmRelease "+release.name+" was deleted", "krop orphans")
	})
	s.kubectl(o.user, "wait", "-n", s.name, "stores."+s.group()+"/"+instanceName, "--for=delete")
	o.orderStore()
	release.beginInstall("128Mi")
	release.finishInstall()
	o.await(func(store *unstructured.Unstructured) error {
		if orphans, _ := bed.Kubectl(testbed.Provider).Run(t.Context(), "krop", "orphans"); strings.Contains(orphans.Stdout, release.name) {
			return errors.New("what it has taken back is still an orphan")
		}
		return ready(store)
	})
	if data() != before {
		t.Error("the next order has another password or another volume")
	}
}
