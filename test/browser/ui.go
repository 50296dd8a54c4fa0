package browser

import (
	"bufio"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// ServeUI runs krop ui until the test ends, and returns the address that it prints.
func ServeUI(t *testing.T, krop, kubeconfig string, flags ...string) string {
	t.Helper()
	command := exec.Command(krop, append([]string{"ui", "--kubeconfig", kubeconfig}, flags...)...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	command.Stderr = t.Output()
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGINT) // it fails if krop has ended, which Wait tells
		if err := command.Wait(); err != nil {
			t.Errorf("krop ui: %v", err)
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	address, found := strings.CutPrefix(strings.TrimSpace(line), "Open ")
	if !found {
		t.Fatalf("krop ui printed %q, and no address: %v", line, err)
	}
	return address
}
