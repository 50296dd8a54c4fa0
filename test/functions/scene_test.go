package functions

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/discovery"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// patience is far more than krop needs on a busy machine, and more than its longest pause between two tries.
const patience = 2 * time.Minute

// terminal is where a user types kubectl's commands, and krop's as those of its plugin. Words are separated by spaces, without quotes.
type terminal struct {
	t    *testing.T
	user testbed.User
}

// scene begins a parallel test.
func scene(t *testing.T) (provider, consumer, host terminal) {
	t.Parallel()
	return terminal{t, testbed.Provider}, terminal{t, testbed.Consumer}, terminal{t, testbed.Host}
}

func (u terminal) try(stdin, command string) (string, error) {
	output, err := bed.Kubectl(u.user).RunWithInput(u.t.Context(), stdin, strings.Fields(command)...)
	return output.Stdout + output.Stderr, err
}

// run runs a command that has to succeed and to print all of these texts.
func (u terminal) run(command string, want ...string) string {
	u.t.Helper()
	return u.pipe("", command, want...)
}

func (u terminal) apply(manifests string, want ...string) {
	u.t.Helper()
	u.pipe(manifests, "apply -f -", want...)
}

func (u terminal) pipe(stdin, command string, want ...string) string {
	u.t.Helper()
	output, err := u.try(stdin, command)
	if err != nil {
		u.t.Fatalf("%s: %v\n%s", u.user, err, output)
	}
	u.t.Logf("%s$ %s\n%s", u.user, command, output)
	contains(u.t, output, want...)
	return output
}

// fails runs a command that has to fail with all of these texts.
func (u terminal) fails(stdin, command string, want ...string) string {
	u.t.Helper()
	output, err := u.try(stdin, command)
	if err == nil {
		u.t.Fatalf("%s has succeeded: %s", command, output)
	}
	u.t.Logf("%s$ %s\n%s", u.user, command, output)
	contains(u.t, output, want...)
	return output
}

// await repeats a command until it prints a text.
func (u terminal) await(command, want string) string {
	u.t.Helper()
	output := eventually(u.t, want, func() string {
		output, _ := u.try("", command)
		return output
	})
	u.t.Logf("%s$ %s\n%s", u.user, command, output)
	return output
}

// offer publishes a blueprint of the group example.org, and has consumers bind it.
func (u terminal) offer(plural, manifests string, consumers ...terminal) {
	u.t.Helper()
	must(u.t, bed.Offer(u.t.Context(), u.user, manifests))
	for _, consumer := range consumers {
		must(u.t, bed.Bind(u.t.Context(), consumer.user, u.user, plural))
	}
}

// submit applies an instance with one request, which kubectl would repeat after a 503. It returns the answer.
func (u terminal) submit(kind, name, spec string) string {
	u.t.Helper()
	config, err := bed.Config(u.user)
	must(u.t, err)
	answer, err := discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient().Patch("application/apply-patch+yaml").MaxRetries(0).
		AbsPath("/apis/example.org/v1/namespaces/default", strings.ToLower(kind)+"s", name).Param("fieldManager", "kubectl").Param("force", "true").
		Body([]byte(instance(kind, name, spec))).DoRaw(u.t.Context())
	return fmt.Sprintf("%s (%v)", answer, err)
}

// What the answers of submit contain.
const (
	accepted    = `"creationTimestamp"`
	invalid     = `"code":422`
	unavailable = `"code":503`
)

func instance(kind, name, spec string) string {
	return fmt.Sprintf("apiVersion: example.org/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n---\n", kind, name, spec)
}

// produced is the command that prints a field of the produced children of the instances with a name, as <one,two,>.
func produced(kinds, name, field string) string {
	return fmt.Sprintf("get %s -A -l crossplane.io/composite=%s -o go-template=<{{range.items}}{{.%s}},{{end}}>", kinds, name, field)
}

// ownFunction starts a function for one test. Its Function has the name in the options.
func ownFunction(t *testing.T, options testbed.FunctionOptions) *testbed.Function {
	t.Helper()
	function, err := bed.StartFunction(t.Context(), options)
	must(t, err)
	return function
}

func testdata(t *testing.T, name string, replacements ...string) string {
	t.Helper()
	return strings.NewReplacer(replacements...).Replace(read(t, filepath.Join("testdata", name)))
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return string(content)
}

var eventually = poll.Within(patience).Contains

func contains(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Fatalf("%q is not in: %s", part, got)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
