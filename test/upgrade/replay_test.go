package upgrade

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

var record = flag.Bool("record", false, "write to testdata/commands.txt what the latest release prints, and to testdata/stored what a superseded one stores")

// recordingPause lets the release finish its work before a command that only reads is recorded.
const recordingPause = 2 * time.Second

// repeated is the prompt of a command that runs until it fits. With "USER$ COMMAND", it runs once.
const repeated = "~"

const transcriptFile, anotherBed = "testdata/commands.txt", "\n# Another test bed\n"

// TestPromisedDocumentedCommands replays the transcript with the examples of the last release, and with this checkout's krop and
// manifests. The indented lines below a command are those of the release's output that its manual shows.
func TestPromisedDocumentedCommands(t *testing.T) {
	t.Parallel()
	transcript, err := os.ReadFile(transcriptFile)
	must(t, err)
	parts := strings.Split(string(transcript), anotherBed)
	t.Run("at once", func(t *testing.T) {
		for i := range parts {
			t.Run(strconv.Itoa(i), func(t *testing.T) {
				t.Parallel()
				parts[i] = newReader(t).follow(parts[i])
			})
		}
	})
	if *record && !t.Failed() {
		must(t, os.WriteFile(transcriptFile, []byte(strings.Join(parts, anotherBed)), 0o600))
	}
}

// reader is somebody who follows the manual of the last release.
type reader struct {
	shell
	// clusters are the ids of the workspaces.
	clusters []string
}

// follow returns the transcript as it is to be recorded.
func (r reader) follow(transcript string) string {
	must(r.t, os.CopyFS(filepath.Join(r.dir, "examples"), os.DirFS(filepath.Join(sourcesOf(r.t, latest), "examples"))))
	if !entry.MatchString(transcript) {
		r.t.Fatal("the transcript has no commands")
	}
	if *record {
		shown := shownLines(r.t)
		return entry.ReplaceAllStringFunc(transcript, func(text string) string { return stepOf(text).record(r, shown) })
	}
	for _, text := range entry.FindAllString(transcript, -1) {
		stepOf(text).replay(r)
	}
	return transcript
}

// shownLines are all lines of the last release's manual, masked as output is, and without their indentation.
func shownLines(t *testing.T) sets.Set[string] {
	t.Helper()
	shown, sources := sets.New[string](), os.DirFS(sourcesOf(t, latest))
	must(t, fs.WalkDir(sources, ".", func(name string, _ fs.DirEntry, err error) error {
		isManual := name == "README.md" || strings.HasPrefix(name, "docs/") || strings.HasPrefix(name, "examples/")
		if err != nil || !isManual || path.Ext(name) != ".md" {
			return err
		}
		page, err := fs.ReadFile(sources, name)
		for line := range strings.Lines(transcribed(string(page), 0)) {
			shown.Insert(strings.TrimSpace(line))
		}
		return err
	}))
	return shown
}

func newReader(t *testing.T) (r reader) {
	t.Helper()
	options := testbed.Options{WithoutHost: true}
	if *record {
		options.Checkout = replaceable(t, latest)
	}
	s := shell{t: t, bed: fixture.Start(t, options), dir: t.TempDir()}
	manifests := checkout
	if *record {
		manifests = sourcesOf(t, latest)
	}
	must(t, os.Symlink(filepath.Join(manifests, "manifests"), filepath.Join(s.dir, "manifests")))
	must(t, os.Symlink(filepath.Join(checkout, "test", "upgrade", "testdata"), filepath.Join(s.dir, "testdata")))
	s.env = []string{"DATA=" + s.bed.DataDir("krop"), "KROP_URL=" + s.bed.KropURL()}
	for _, user := range []testbed.User{testbed.Provider, testbed.Consumer, testbed.Consumer2} {
		cluster, err := s.bed.Cluster(t.Context(), user)
		must(t, err)
		r.clusters = append(r.clusters, cluster)
		s.env = append(s.env, strings.ToUpper(string(user))+"="+s.bed.Kubeconfig(user))
	}
	// The function stands in for that of the nightly backup.
	r.shell = s.withServices(`{"apiVersion": "infra.example.org/v1", "kind": "DatabaseBackup", "metadata": {"name": "orders"}, "spec": {"server": "orders", "keepDays": 7}}`)
	return r
}

var entry = regexp.MustCompile(`(?m)^(\w+)([$~]) (.*)\n((?:    .*\n)*)`)

// step is a command of a transcript.
type step struct {
	user                    testbed.User
	prompt, command, output string
}

func stepOf(text string) step {
	parts := entry.FindStringSubmatch(text)
	return step{user: testbed.User(parts[1]), prompt: parts[2], command: parts[3], output: parts[4]}
}

func (c step) String() string { return string(c.user) + c.prompt + " " + c.command + "\n" }

// run prints CLUSTER for the ids of workspaces.
func (c step) run(r reader) (string, int) {
	output, code := r.try(c.user, c.command)
	for _, cluster := range r.clusters {
		output = strings.ReplaceAll(output, cluster, "CLUSTER")
	}
	return output, code
}

func (c step) record(r reader, shown sets.Set[string]) string {
	if c.prompt == repeated {
		time.Sleep(recordingPause)
	}
	kept := slices.DeleteFunc(slices.Collect(strings.Lines(transcribed(c.run(r)))), func(line string) bool {
		return !exitLine.MatchString(line) && !shown.Has(strings.TrimSpace(line))
	})
	return c.String() + strings.Join(kept, "")
}

func (c step) replay(r reader) {
	r.t.Helper()
	check := func() error { return c.compare(transcribed(c.run(r))) }
	if c.prompt == repeated {
		eventually(r.t, check)
	} else if err := check(); err != nil {
		r.t.Error(err)
	}
}

func (c step) compare(output string) error {
	if exitLine.FindString(output) != exitLine.FindString(c.output) {
		return fmt.Errorf("%s%shas another exit code than the release:\n%s", c, output, c.output)
	}
	return c.compareLines(c.output, output)
}

// compareLines wants all released lines, in their order. There may be more, such as warnings and new fields.
func (c step) compareLines(released, output string) error {
	rest := slices.Collect(strings.Lines(output))
	for line := range strings.Lines(released) {
		if slices.ContainsFunc(removed, func(name string) bool { return strings.Contains(line, name) }) {
			continue
		}
		i := slices.Index(rest, line)
		if i < 0 {
			return fmt.Errorf("%s%slacks this line of the release:\n%s", c, output, line)
		}
		rest = rest[i+1:]
	}
	return nil
}

var exitLine = regexp.MustCompile(`\[exit code -?\d+\]\n$`)

// masks hide what differs from run to run, and what an added line changes in others.
var masks = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`(?m)^(Waiting for .*|Rolling out .*|\S+: (Pending|Running)\b.*|.* \((\d+[ms])+\))$`), ""}, // progress
	{regexp.MustCompile(`\d{4}-\d\d-\d\d(T[\d:.]+Z)?`), "TIME"},
	{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "UID"},
	{regexp.MustCompile(`[\w+/=.-]{200,}`), "CREDENTIAL"},
	{regexp.MustCompile(`sha256:[0-9a-f]+`), "DIGEST"},
	{regexp.MustCompile(`(127\.0\.0\.1|localhost):\d+`), "ADDRESS"},
	{regexp.MustCompile(`-([a-z2-7]{13}|[0-9a-f]{12,16})\b`), "-HASH"},
	{regexp.MustCompile(`\b(\d+[hms])+\b`), "AGE"},
	{regexp.MustCompile(`krop's \d+ kinds`), "krop's N kinds"},
	{regexp.MustCompile(`(\S)  +`), "$1  "},
	{regexp.MustCompile(`(?m),? *$`), ""},
	{regexp.MustCompile(`(?m)^\[\]$`), "[\n]"},
}

func transcribed(output string, code int) string {
	for _, mask := range masks {
		output = mask.pattern.ReplaceAllString(output, mask.with)
	}
	if code != 0 {
		output += fmt.Sprintf("\n[exit code %d]", code)
	}
	var text strings.Builder
	for line := range strings.SplitSeq(output, "\n") {
		if line != "" {
			text.WriteString("    " + line + "\n")
		}
	}
	return text.String()
}

func TestBrokenOutputIsNoticed(t *testing.T) {
	released := step{output: transcribed("NAME  AGE\nshop  3s", 0)}
	for _, c := range []struct {
		output string
		code   int
		fits   bool
	}{
		{"Warning: new\nNAME    AGE\nshop    2m5s", 0, true},
		{"NAME  AGE\nshop  3s", 1, false},
		{"NAME  AGE", 0, false},
		{"shop  3s\nNAME  AGE", 0, false},
		{"ID  NAME  AGE\n1  shop  3s", 0, false},
	} {
		if err := released.compare(transcribed(c.output, c.code)); (err == nil) != c.fits {
			t.Errorf("%q with exit code %d: %v, want it to fit: %t", c.output, c.code, err, c.fits)
		}
	}
}
