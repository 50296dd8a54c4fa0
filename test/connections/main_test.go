package connections

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/discovery"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// patience is more than krop's longest pause between two tries.
const patience = 90 * time.Second

// rival is a second provider.
const rival = testbed.Consumer2

var bed *fixture.Bed

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{HostInKCP: true, KropFlags: []string{"--resync=1h"}},
		Prepare: offerAll,
	}.Run(m, &bed))
}

// offerAll has the consumer bind the provider's vaults and readers, and the provider the rival's readers.
func offerAll(ctx context.Context) error {
	return errors.Join(
		offer(ctx, testbed.Provider, testbed.Consumer, "vaults"), offer(ctx, testbed.Provider, testbed.Consumer, "readers"),
		bed.PrepareProvider(ctx, rival), bed.AllowBinding(ctx, rival, testbed.Provider), offer(ctx, rival, testbed.Provider, "readers"))
}

func offer(ctx context.Context, provider, consumer testbed.User, plural string) error {
	blueprint, err := os.ReadFile("testdata/" + plural + ".yaml")
	if err != nil {
		return err
	}
	return errors.Join(bed.Apply(ctx, provider, string(blueprint)), bed.ApplyBinding(ctx, consumer, fmt.Sprintf(`
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: %[1]s}
spec:
  reference: {export: {path: %[2]q, name: %[1]s.example.org}}
  permissionClaims: [{group: "", resource: namespaces, verbs: [get], state: Accepted, selector: {matchAll: true}}]
`, plural, provider.Workspace())))
}

// post creates an instance with one request, and returns the answer.
func post(t *testing.T, user testbed.User, kind, name, text string) string {
	t.Helper()
	config, err := bed.Config(user)
	must(t, err)
	body := fmt.Appendf(nil, `{"apiVersion": "example.org/v1alpha1", "kind": %q, "metadata": {"name": %q}, "spec": {"text": %q}}`, kind, name, text)
	answer, err := discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient().Post().MaxRetries(0).SetHeader("Content-Type", "application/json").
		AbsPath("/apis/example.org/v1alpha1/namespaces/default", strings.ToLower(kind)+"s").Body(body).DoRaw(t.Context())
	return fmt.Sprintf("%s (%v)", answer, err)
}

// Parts of the answers of post.
const (
	created     = `"creationTimestamp"`
	unavailable = `"code":503`
)

// create tries until the instance is created, and returns it as JSON.
func create(t *testing.T, user testbed.User, kind, name, text string) string {
	t.Helper()
	return await(t, created, func() string { return post(t, user, kind, name, text) })
}

// secretOf is the name of a vault's child on the host; empty if there is none.
func secretOf(t *testing.T, vault string) string {
	t.Helper()
	return kubectl(t, testbed.Host, "get", "secrets", "-l", "vault="+vault, "-o", "jsonpath={.items[*].metadata.name}")
}

func kubectl(t *testing.T, user testbed.User, args ...string) string {
	t.Helper()
	output, err := bed.Kubectl(user).Run(t.Context(), args...)
	must(t, err)
	return output.Stdout
}

// krop runs a command that has to succeed.
func krop(t *testing.T, user testbed.User, args ...string) string {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "../../bin/krop", append(args, "--kubeconfig="+bed.Kubeconfig(user))...).CombinedOutput()
	if err != nil {
		t.Fatalf("krop %v: %v: %s", args, err, output)
	}
	return string(output)
}

func restart(t *testing.T, flags ...string) {
	t.Helper()
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(context.Background(), testbed.WithFlags(flags...)))
}

func awaitCheck(t *testing.T, want string, flags ...string) string {
	t.Helper()
	return await(t, want, func() string {
		report, err := bed.Check(t.Context(), append(flags, "--wait=0")...)
		return fmt.Sprint(report, err)
	})
}

func awaitLog(t *testing.T, want string) {
	t.Helper()
	await(t, want, func() string {
		log, err := os.ReadFile(bed.Krop.LogFile())
		must(t, err)
		return string(log)
	})
}

var await = poll.Within(patience).Contains

func contains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Fatalf("%q is not in: %s", want, got)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
