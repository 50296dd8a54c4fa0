package node

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
)

// keepState carries variables and the working directory from one command to the next.
const keepState = `set -a; source ~/state; cd "$PWD"; trap 'export -p > ~/state' EXIT; `

// kuberc gives kubectl wait more than its 30 seconds, for a busy machine.
const kuberc = `apiVersion: kubectl.config.k8s.io/v1beta1
kind: Preference
defaults: [{command: wait, options: [{name: timeout, default: 5m}]}]
`

// saveAs matches the last words before a block that is a file.
var saveAs = regexp.MustCompile("\\bas\\s`([^`]+)`:$")

// reader follows the manual in a terminal on the node. That starts in its home, with the cluster's kubeconfig.
type reader struct {
	shell
	home string
	// ownWords adapts a page's example to another API.
	ownWords *strings.Replacer
}

func newReader(t *testing.T) reader {
	r := reader{shell: hostShell(t), home: t.TempDir(), ownWords: strings.NewReplacer()}
	r.user, r.prelude = "reader", keepState
	r.program = slices.Concat([]string{
		"env", "-i", "--chdir=" + r.home, "HOME=" + r.home, "PATH=" + os.Getenv("PATH"), "KUBECONFIG=" + os.Getenv("KUBECONFIG"),
	}, r.program)
	must(t, os.WriteFile(filepath.Join(r.home, "state"), nil, 0o600))
	r.save(".kube/kuberc", kuberc)
	must(t, os.CopyFS(filepath.Join(r.home, "charts"), os.DirFS("charts")))
	return r
}

func (r reader) save(file, content string) {
	r.t.Helper()
	r.with(content).run("mkdir -p", filepath.Dir(file), "&& cat >"+file)
}

// saveKubeconfig lets the reader act as a user of kcp.
func (r reader) saveKubeconfig(file string, user shell) {
	r.t.Helper()
	r.save(file, user.run("kubectl config view --flatten"))
}

// follow saves the files of some sections, runs their commands once, and compares the output that the page shows.
func (r reader) follow(page string, headings ...string) {
	r.t.Helper()
	for _, heading := range headings {
		blocks := section(r.t, page, heading)
		for i, block := range blocks {
			if file := saveAs.FindStringSubmatch(block.Before); file != nil {
				r.save(r.ownWords.Replace(file[1]), r.ownWords.Replace(block.Text))
			} else if block.Language == "sh" {
				r.runBlock(block, manual.OutputOf(blocks[i+1:]))
			}
		}
	}
}

func (r reader) runBlock(block manual.Block, shown string) {
	r.t.Helper()
	printed := r.run("{\n" + r.ownWords.Replace(block.Text) + "} 2>&1")
	if shown != "" && !manual.Matches(r.ownWords.Replace(shown), printed) {
		r.t.Errorf("%q, line %d, shows\n%s\nbut the reader sees\n%s", block.Heading, block.Line, shown, printed)
	}
}

func section(t *testing.T, path, heading string) []manual.Block {
	t.Helper()
	page, err := manual.Read(path)
	must(t, err)
	blocks := slices.DeleteFunc(page.Blocks(), func(block manual.Block) bool { return block.Heading != heading })
	if len(blocks) == 0 {
		t.Fatalf("%s has no code under %q", path, heading)
	}
	return blocks
}
