package tutorials

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/manual"
)

// kuberc gives kubectl wait more than its 30 seconds, for a busy machine.
const kuberc = `apiVersion: kubectl.config.k8s.io/v1beta1
kind: Preference
defaults:
- command: wait
  options: [{name: timeout, default: 3m}]
`

// keepState carries variables and the working directory from one command to the next.
const keepState = `set -a -o pipefail; source ~/state; cd "$PWD"; trap 'export -p > ~/state' EXIT
`

// lesson is a page, or some of its sections.
type lesson struct {
	page string
	// only and without name a heading, if they are set.
	only, without string
	// failing has a part of each command whose exit code is 1, in their order. All others must succeed.
	failing []string
}

// reader has a terminal in the folder of a playground.
type reader struct {
	t         *testing.T
	dir, home string
	// failed are the commands of the present lesson whose exit code was 1.
	failed []string
	// mismatches are the differences between the pages and what has happened.
	mismatches []string
}

func newReader(t *testing.T, dir string) *reader {
	t.Helper()
	home := t.TempDir()
	must(t, os.Mkdir(filepath.Join(home, ".kube"), 0o700))
	must(t, os.WriteFile(filepath.Join(home, ".kube", "kuberc"), []byte(kuberc), 0o600))
	r := &reader{t: t, dir: dir, home: home}
	t.Cleanup(r.repeatMismatches)
	return r
}

// mismatch fails the test, and lets the reader go on.
func (r *reader) mismatch(text string) {
	r.t.Helper()
	r.t.Error(text)
	r.mismatches = append(r.mismatches, text)
}

// repeatMismatches is for the end of the log, which may be all that CI shows.
func (r *reader) repeatMismatches() {
	for i, text := range r.mismatches {
		r.t.Logf("mismatch %d of %d: %s", i+1, len(r.mismatches), text)
	}
}

// follow begins each lesson in a new terminal.
func (r *reader) follow(lessons ...lesson) {
	for _, l := range lessons {
		must(r.t, os.WriteFile(filepath.Join(r.home, "state"), nil, 0o600))
		r.failed = nil
		r.followBlocks(l, l.blocks(r.t))
		if len(r.failed) < len(l.failing) {
			r.mismatch(fmt.Sprintf("%s: only %q failed, want %q", l.page, r.failed, l.failing))
		}
	}
}

func (l lesson) blocks(t *testing.T) []manual.Block {
	t.Helper()
	page, err := manual.Read(l.page)
	must(t, err)
	blocks := slices.DeleteFunc(page.Blocks(), func(block manual.Block) bool {
		return l.only != "" && block.Heading != l.only || block.Heading == l.without
	})
	if !slices.ContainsFunc(blocks, func(block manual.Block) bool { return block.Language == "sh" }) {
		t.Fatalf("%+v has no commands", l)
	}
	return blocks
}

func (r *reader) followBlocks(l lesson, blocks []manual.Block) {
	for i, block := range blocks {
		at := fmt.Sprintf("%s:%d", l.page, block.Line)
		if block.Language != "sh" {
			if err := edit(r.dir, block); err != nil {
				r.t.Fatalf("%s: %v", at, err)
			}
			continue
		}
		printed, shown := r.runBlock(block), manual.OutputOf(blocks[i+1:])
		switch {
		case !slices.EqualFunc(r.failed, l.failing[:min(len(r.failed), len(l.failing))], strings.Contains):
			r.t.Fatalf("%s: %q failed, want %q", at, r.failed, l.failing)
		case shown == "" && strings.Contains(printed, "Warning:"):
			r.mismatch(fmt.Sprintf("%s does not show the warning in\n%s", at, printed))
		case shown != "" && !manual.Matches(shown, printed):
			r.mismatch(fmt.Sprintf("%s shows\n%s\nbut the reader sees\n%s", at, shown, printed))
		}
	}
}

func (r *reader) runBlock(block manual.Block) string {
	var printed strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(block.Text, "\\\n", "")) {
		printed.WriteString(r.run(strings.TrimSpace(line)))
	}
	return printed.String()
}

func (r *reader) run(line string) string {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	command := exec.CommandContext(ctx, "bash", "-c", keepState+line)
	command.Dir, command.WaitDelay = r.dir, time.Minute
	command.Env = []string{
		"HOME=" + r.home, "PATH=" + filepath.Join(r.dir, "bin") + ":" + os.Getenv("PATH"),
		"GOCOVERDIR=" + os.Getenv("GOCOVERDIR"), // for make test-coverage
		// No lesson has this user, so one that forgets to choose its own fails.
		"KUBECONFIG=" + filepath.Join(r.dir, ".playground", "consumer2.kubeconfig"),
	}
	output, err := command.CombinedOutput()
	r.t.Logf("$ %s\n%s", line, output)
	if command.ProcessState.ExitCode() == 1 {
		r.failed = append(r.failed, line)
	} else {
		must(r.t, err)
	}
	return string(output)
}
