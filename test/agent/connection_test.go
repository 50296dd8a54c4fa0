package agent

import (
	"fmt"
	"os"
	"testing"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestLongWritesAreAcceptedWhileTheProviderIsUnreachable(t *testing.T) {
	s := own(t, "outage")
	between := s.connectThroughProxy()
	for _, name := range []string{"edited", "deleted", "idle", "guarded"} {
		s.ready(name, "")
	}
	between.Disconnect()
	output, err := s.local.apply("new", "")
	must(t, err)
	contains(t, output.Stderr, "Warning: accepted, but not checked by the provider")
	must(t, s.local.edit("edited", "tier: no label"))
	must(t, s.local.delete(s.local.stores, "deleted"))
	s.local.annotate("guarded", krop.AnnotationProtected, `"true"`)
	contains(t, s.local.delete(s.local.stores, "guarded"), "protects it")
	s.remote.annotate("guarded", krop.AnnotationProtected, `"true"`)
	s.local.annotate("guarded", krop.AnnotationProtected, "null")
	must(t, s.local.delete(s.local.stores, "guarded"))

	s.awaitConnection("False/Unreachable")
	s.awaitBinding("False/NotConnected")
	for _, name := range []string{"new", "edited", "deleted", "idle"} {
		s.local.awaitStore(name, condition("Ready", "False/NotConnected"), condition("Synced", "False/NotConnected"))
	}
	contains(t, s.local.why("new"), "the Connection outage is not ready", "kubectl get connections")

	between.Reconnect()
	s.local.awaitStore("new", isReady)
	s.local.awaitStore("idle", isReady)
	s.local.awaitGone(s.local.stores, "deleted")
	s.remote.lacks(s.remote.stores, "deleted")
	s.local.awaitStore("guarded", condition("Ready", "False/DeletionRejected"))
	s.local.awaitEvent("guarded", api.ReasonDeletionRejected)
	s.remote.annotate("guarded", krop.AnnotationProtected, "null")
	s.local.awaitGone(s.local.stores, "guarded")

	// The cluster now counts one generation more than the workspace.
	s.local.awaitStore("edited", condition("Ready", "False/Rejected"), condition("Stalled", "True/Rejected"), field(krop.SummaryError, "status", "state"))
	s.local.awaitEvent("edited", api.ReasonRejected)
	contains(t, s.local.why("edited"), "no label", "Correct it")
	must(t, s.local.edit("edited", "tier: large"))
	s.local.prints("wait", "--for=condition=Ready", s.api()+"/edited", "--timeout="+patience.String())
	s.local.hasStore("edited", field(3, "status", "observedGeneration"), field(3, "status", "composition", "observedGeneration"))
	s.remote.hasStore("edited", field(2, "metadata", "generation"))
}

func TestLongRevokedCredentialsShowAndRotatedOnesAreUsed(t *testing.T) {
	s := own(t, "rotate")
	s.connect()
	s.ready("a", "")
	rotated := s.remote.prints("krop", "connect", s.name, s.api(), "--rotate")
	s.awaitConnection("False/Unauthorized")
	s.local.awaitStore("a", condition("Ready", "False/NotConnected"))
	_, err := cluster.Kubectl().Apply(t.Context(), rotated)
	must(t, err)
	s.awaitConnection("True/Connected")
	must(t, s.local.edit("a", "text: two"))
	s.local.awaitStore("a", isReady, field("two", "status", "echo"))
}

func TestAConnectionKeepsToItsWorkspace(t *testing.T) {
	s := shared(t, "identity")
	s.name = "identity"
	secrets := s.local.in(testbed.AgentNamespace)
	must(t, s.local.add(api.Connections, "{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Connection, metadata: {name: identity}, spec: {kubeconfigSecretRef: {name: identity}}}"))
	s.awaitConnection("False/InvalidKubeconfig: the agent's namespace krop-agent has no Secret identity")
	must(t, secrets.add(api.Secrets, "{apiVersion: v1, kind: Secret, metadata: {name: identity}}"))
	use := func(kubeconfig []byte) {
		must(t, secrets.patch(api.Secrets, "identity", fmt.Sprintf("stringData: {kubeconfig: %q}", kubeconfig)))
	}
	of := func(user testbed.User) []byte {
		kubeconfig, err := os.ReadFile(bed.Kubeconfig(user))
		must(t, err)
		return kubeconfig
	}
	use([]byte(`{clusters: [{name: a, cluster: {server: "https://` + bed.KCP.Address() + `"}}], users: [{name: a, user: {tokenFile: token}}], contexts: [{name: a, context: {cluster: a, user: a}}]}`))
	s.awaitConnection("False/InvalidKubeconfig: the kubeconfig in the Secret identity: user.tokenFile")

	use(of(testbed.Consumer))
	s.awaitConnection("True/Connected")
	s.local.has(api.Connections, s.name, field(s.remote.in("").has(api.LogicalClusters, api.LogicalCluster).GetUID(), "spec", "identity"))
	use(of(testbed.Consumer2))
	s.awaitConnection("False/OtherWorkspace")
	must(t, s.local.patch(api.Connections, s.name, "spec: {identity: null}"))
	s.awaitConnection("True/Connected")
}

func TestConnectNamesWhatIsWrong(t *testing.T) {
	s := shared(t, "connect")
	for want, args := range map[string][]string{
		"does not serve things.example.org":      {"x", "things.example.org"},
		`the name "Upper"`:                       {"Upper"},
		"neither secret/NAME nor configmap/NAME": {"x", "--send=pod/a"},
		"is none of api/NAME":                    {"x", "--drop=pod/a"},
		"expected an https URL":                  {"x", "--workspace-url=http://" + bed.KCP.Address()},
	} {
		_, err := s.remote.kubectl(append([]string{"krop", "connect"}, args...)...)
		contains(t, err, want)
	}
	_, err := s.local.kubectl("krop", "connect", "x")
	contains(t, err, "no workspace of kcp")
}
