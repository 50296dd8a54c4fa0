package composites

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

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

// scene begins a parallel test. The consumer is its own.
func scene(t *testing.T) (provider, consumer, host terminal) {
	t.Parallel()
	return terminal{t, testbed.Provider}, newConsumer(t), terminal{t, testbed.Host}
}

// nestingScene also has a provider of its own, which can bind its APIs. For each binding, kcp relabels all Secrets and events of the
// workspace one by one, and the shared provider has those of all tests.
func nestingScene(t *testing.T) (provider, consumer, host terminal) {
	_, consumer, host = scene(t)
	provider = terminal{t, bed.NewProvider(t, "nesting")}
	must(t, bed.AllowBinding(t.Context(), provider.user, consumer.user))
	for _, manifest := range functionManifests {
		must(t, bed.Apply(t.Context(), provider.user, manifest))
	}
	return provider, consumer, host
}

func newConsumer(t *testing.T) terminal {
	t.Helper()
	return terminal{t, bed.NewConsumer(t, "team", testbed.Provider)}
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

func (u terminal) apply(manifests string, want ...string) string {
	u.t.Helper()
	return u.pipe(manifests, "apply -f -", want...)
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

// ready waits for the condition Ready of KIND/NAME.
func (u terminal) ready(object string) {
	u.t.Helper()
	u.run("wait --for=condition=Ready --timeout=" + patience.String() + " " + object)
}

// offer publishes blueprints, and has consumers bind them.
func (u terminal) offer(manifests string, consumers ...terminal) {
	u.t.Helper()
	var users []testbed.User
	for _, consumer := range consumers {
		users = append(users, consumer.user)
	}
	must(u.t, bed.Offer(u.t.Context(), u.user, manifests, users...))
}

const managedCRDs = "../../bin/" + testbed.ManagedCRDs

// imported converts definitions and Compositions.
func (u terminal) imported(text string, flags ...string) (blueprints, warnings string) {
	u.t.Helper()
	output, err := bed.Kubectl(u.user).RunWithInput(u.t.Context(), text, append([]string{"krop", "import", "-f", "-", "--schemas", managedCRDs}, flags...)...)
	must(u.t, err)
	u.t.Log(output.Stdout, output.Stderr)
	return output.Stdout, output.Stderr
}

// externalObject is what a managed resource stands for. Each creation draws a new ID and password.
type externalObject struct {
	ID, Password, Region, Comment, DatabaseID, Database, User, Privilege string
	Size                                                                 int
}

// external returns nil if there is no such object.
func external(t *testing.T, kind, externalName string) (found *externalObject) {
	t.Helper()
	content, err := os.ReadFile(bed.ExternalFile(kind, externalName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	must(t, err)
	must(t, json.Unmarshal(content, &found))
	return found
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

// hostWrites counts krop's writes of the objects whose names have a prefix, including those that changed nothing, but no dry runs.
func hostWrites(t *testing.T, prefix string) (count int) {
	t.Helper()
	requests, err := bed.HostRequests()
	must(t, err)
	for _, request := range requests {
		if slices.Contains([]string{"create", "update", "patch", "delete"}, request.Verb) && !strings.Contains(request.RequestURI, "dryRun") &&
			request.ObjectRef != nil && strings.HasPrefix(request.ObjectRef.Name, prefix) {
			count++
		}
	}
	return count
}
