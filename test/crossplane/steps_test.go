package crossplane

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"go.opendefense.cloud/krop/test/golden"
)

func TestTheGuidesCompositionRenders(t *testing.T) {
	const example = "../../examples/crossplane"
	blueprint, said, err := krop("import", "-f", example)
	if err != nil {
		t.Fatal(err, said)
	}
	// The second import finds the first one's output among its files.
	file := write(t, "websites.yaml", blueprint)
	if again, said, err := krop("import", "-f", example, "-f", file); again != blueprint {
		t.Error(err, said, again)
	}
	out, said, err := krop(append([]string{"render", "-f", file, "-f", example + "/blog.yaml"}, start(t)...)...)
	if err != nil || !strings.Contains(out, "# deployments: on the host") || !strings.Contains(out, "replicas: 2") {
		t.Error(err, said, out)
	}
}

// TestCommandsWithFunctions reads testdata/*.txt: commands, what they print, and the files that they read. Each command gets the addresses
// of both functions. What it writes to a file by > is shown too.
func TestCommandsWithFunctions(t *testing.T) {
	functions := start(t)
	golden.Run(t, "testdata/*.txt", func(t *testing.T, archive *txtar.Archive) {
		t.Chdir(t.TempDir())
		save := func(name string, content []byte) {
			if err := os.WriteFile(name, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, file := range archive.Files {
			save(file.Name, file.Data)
		}
		var transcript []string
		for line := range strings.Lines(string(archive.Comment)) {
			typed, isCommand := strings.CutPrefix(strings.TrimSpace(line), "$ krop ")
			if !isCommand {
				continue
			}
			typed, file, redirected := strings.Cut(typed, " > ")
			out, said, err := krop(append(strings.Fields(typed), functions...)...)
			if redirected {
				save(file, []byte(out))
			}
			if err != nil {
				out += "Error: " + err.Error() + "\n"
			}
			transcript = append(transcript, line+said+out)
		}
		golden.Check(t, "commands", &archive.Comment, strings.Join(transcript, "\n"))
	})
}
