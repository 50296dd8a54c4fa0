package main

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/poll"
)

// TestLongThePlaygroundArchiveNeedsNothingElse types only what the playground and krop init print.
func TestLongThePlaygroundArchiveNeedsNothingElse(t *testing.T) {
	t.Chdir("../..")
	output := filepath.Join(t.TempDir(), "my downloads")
	must(t, options{release: true, output: output, platforms: runtime.GOOS + "/" + runtime.GOARCH}.build(t.Context()))
	terminal{t: t, dir: output}.run("tar -xf krop-playground_v*.tar.gz")
	bin := filepath.Join(output, playgroundName, "bin")

	t.Run("with everything", func(t *testing.T) { testFirstInstance(t, bin, "--cluster", "--functions", "--operators") })
	t.Run("with what make demo builds", func(t *testing.T) {
		for _, name := range slices.Concat(playgroundPrograms, playgroundData) {
			if name != "kcp" && name != "kubectl" {
				must(t, os.RemoveAll(filepath.Join(bin, name)))
			}
		}
		testFirstInstance(t, bin)
	})
}

func testFirstInstance(t *testing.T, bin string, flags ...string) {
	user := terminal{t, filepath.Join(t.TempDir(), "my work"), []string{"HOME=" + t.TempDir(), "PATH=" + t.TempDir()}}
	must(t, os.Mkdir(user.dir, 0o700))
	flags = append(flags, "--port", strconv.Itoa(freePorts(t)))
	banner, stop := user.startPlayground(bin, flags)
	_, steps, _ := strings.Cut(banner, "In a second terminal")
	provider := commandsIn(steps) + "cd \"$OLDPWD\"\ntest -f \"$KUBECONFIG\"\n"
	consumer := provider + "export KUBECONFIG=.playground/consumer.kubeconfig\n"

	publish, order, _ := strings.Cut(user.run(provider+"krop init web-app"), "Create an instance")
	user.run(provider + commandsIn(publish))
	user.run(consumer + commandsIn(order) + "kubectl wait --for=condition=Ready --timeout=2m webapp/example")
	stop()

	user.startPlayground(bin, flags)
	user.await(consumer + "kubectl get webapp/example")
	if said := user.run(consumer + "kubectl krop tree webapp/example"); !strings.Contains(said, "example-webapp") {
		t.Errorf("after a second start:\n%s", said)
	}
}

// commandsIn returns the indented lines.
func commandsIn(text string) string {
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool { return line[0] != ' ' }), "")
}

// terminal runs commands in a folder. Without env, they have the test's environment.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

func (u terminal) command(program string, args ...string) *exec.Cmd {
	command := exec.Command(program, args...)
	command.Dir, command.Env, command.Stderr = u.dir, u.env, u.t.Output()
	return command
}

func (u terminal) run(script string) string {
	u.t.Helper()
	output, err := u.command("sh", "-ec", script).Output()
	if err != nil {
		u.t.Fatalf("%s\n%v\n%s", script, err, output)
	}
	return string(output)
}

// await repeats a script until it succeeds.
func (u terminal) await(script string) {
	u.t.Helper()
	poll.Within(2*time.Minute).Passes(u.t, script, func() error { return u.command("sh", "-ec", script).Run() })
}

func (u terminal) startPlayground(bin string, flags []string) (banner string, stop func()) {
	began, command := time.Now(), u.command(filepath.Join(bin, playgroundName), append([]string{"run", "--end-with-parent"}, flags...)...)
	stdout, err := command.StdoutPipe()
	must(u.t, err)
	must(u.t, command.Start())
	stop = sync.OnceFunc(func() {
		_ = command.Process.Signal(syscall.SIGINT) // if it has ended, Wait says how
		if err := command.Wait(); err != nil {
			u.t.Errorf("the playground: %v", err)
		}
	})
	u.t.Cleanup(stop)
	for lines := bufio.NewScanner(stdout); lines.Text() != "playground ready"; banner += lines.Text() + "\n" {
		if !lines.Scan() {
			u.t.Fatal("the playground has ended")
		}
	}
	u.t.Logf("after %s:\n%s", time.Since(began).Round(time.Second), banner)
	return banner, stop
}

// freePorts is the first of enough for a playground, in a range that no other test takes ports from.
func freePorts(t *testing.T) int {
	const from, to, count = 7000, 9900, 16
	first := from + rand.IntN(to-from-count)
	for port := first; port < first+count; port++ {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return freePorts(t)
		}
		must(t, listener.Close())
	}
	return first
}
