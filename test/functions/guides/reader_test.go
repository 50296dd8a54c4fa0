package guides

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	// patience is far more than a command needs on a busy machine.
	patience = 2 * time.Minute
	// The docs have the playground's ports, and one for the example function. The test takes as many below those of test beds.
	firstPort, lastPort, portCount = 6443, 6458, lastPort - firstPort + 2
	freeFrom, freeTo               = 10000, 19000
)

// reader types commands in a checkout where make playground FUNCTIONS=1 OPERATORS=1 runs.
type reader struct {
	t                *testing.T
	checkout, folder string
	// ports replaces those of the docs by free ones.
	ports *strings.Replacer
}

func startPlayground(t *testing.T) reader {
	checkout, err := process.Checkout()
	must(t, err)
	first := freePorts(t)
	moved := func(port int) string { return strconv.Itoa(first + port - firstPort) }
	r := reader{t, checkout, t.TempDir(), strings.NewReplacer("6456", moved(6456), "6457", moved(6457), "9443", moved(lastPort+1))}
	must(t, os.Symlink(filepath.Join(checkout, "bin"), filepath.Join(r.folder, "bin")))
	must(t, os.CopyFS(filepath.Join(r.folder, "examples"), os.DirFS(filepath.Join(checkout, "examples"))))
	function := filepath.Join(r.folder, "examples", "function", "function.yaml")
	must(t, os.WriteFile(function, []byte(r.ports.Replace(read(t, function))), 0o600))

	playground := r.goRun("./cmd/krop-playground", filepath.Join(checkout, "bin", "krop-playground"),
		"run", "--end-with-parent", "--functions", "--operators", "--dir", filepath.Join(r.folder, ".playground"), "--port", moved(firstPort))
	stdout, err := playground.StdoutPipe()
	must(t, err)
	r.start(playground)
	for lines := bufio.NewScanner(stdout); lines.Text() != "playground ready"; {
		if !lines.Scan() {
			t.Fatal("the playground has ended")
		}
	}
	return r
}

// goRun is like go run, but its process is the program itself, so that a signal reaches it.
func (r reader) goRun(pkg, binary string, args ...string) *exec.Cmd {
	r.t.Helper()
	build := exec.CommandContext(r.t.Context(), "go", "build", "-o", binary, pkg)
	build.Dir, build.Stderr = r.checkout, r.t.Output()
	must(r.t, build.Run())
	command := exec.Command(binary, args...)
	command.Stderr = r.t.Output()
	return command
}

// start runs a program until the test ends.
func (r reader) start(command *exec.Cmd) {
	r.t.Helper()
	must(r.t, command.Start())
	r.t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = command.Wait()                          // a signal is no failure
	})
}

func freePorts(t *testing.T) (first int) {
	first = freeFrom + rand.IntN(freeTo-freeFrom)
	for port := first; port < first+portCount; port++ {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			first = port + 1
			continue
		}
		must(t, listener.Close())
	}
	return first
}

// block returns the first block of commands in a page that has the text.
func (r reader) block(page, text string) string {
	r.t.Helper()
	return r.ports.Replace(r.find(page, "sh", text))
}

// saves writes the first block of YAML that has the text into a file.
func (r reader) saves(page, text, file string) {
	r.t.Helper()
	must(r.t, os.WriteFile(filepath.Join(r.folder, file), []byte(r.find(page, "yaml", text)), 0o600))
}

func (r reader) find(path, language, text string) string {
	r.t.Helper()
	page, err := manual.Read("docs/" + path)
	must(r.t, err)
	block, err := page.Find(language, text)
	must(r.t, err)
	return block
}

// types runs commands in one shell, and returns what they print.
func (r reader) types(user string, commands ...string) string {
	r.t.Helper()
	// kubectl waits for 30 seconds by default, which a busy machine can take.
	script := strings.ReplaceAll(strings.Join(commands, "\n"), " wait ", " wait --timeout="+patience.String()+" ")
	shell := exec.CommandContext(r.t.Context(), "bash", "-euo", "pipefail", "-c", script)
	shell.Dir = r.folder
	shell.Env = append(os.Environ(), "KUBECONFIG=.playground/"+user+".kubeconfig", "KUBECACHEDIR="+filepath.Join(r.folder, "cache"),
		"PATH="+filepath.Join(r.checkout, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	output, err := shell.CombinedOutput()
	if r.t.Logf("%s$ %s\n%s", user, script, output); err != nil {
		r.t.Fatal(err)
	}
	return string(output)
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return string(content)
}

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
