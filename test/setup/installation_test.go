package setup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// patience covers the start of a server on a busy machine.
const patience = 4 * time.Minute

const withProvider = "--provider=root:provider"

type installation struct{ *testbed.Bed }

func install(t *testing.T, options testbed.Options) installation {
	t.Helper()
	options.WithoutHost = true
	bed, err := testbed.Start(t.Context(), options)
	must(t, err)
	t.Cleanup(func() {
		bed.KCP.Kill() // it would wait for watches
		bed.Krop.Kill()
		must(t, bed.Stop())
	})
	return installation{bed}
}

// krop runs a command as kcp's administrator, unless the flags name another kubeconfig.
func (i installation) krop(t *testing.T, name string, flags ...string) (_ testbed.Output, code int) {
	t.Helper()
	checkout, err := process.Checkout()
	must(t, err)
	args := append([]string{name, "--kubeconfig=" + i.Kubeconfig(testbed.Admin)}, flags...)
	command := exec.CommandContext(t.Context(), filepath.Join(checkout, "bin", "krop"), args...)
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr
	if err, exit := command.Run(), (*exec.ExitError)(nil); !errors.As(err, &exit) {
		must(t, err)
	}
	return testbed.Output{Stdout: stdout.String(), Stderr: stderr.String()}, command.ProcessState.ExitCode()
}

// await checks until the report fits, since servers take time to notice a change. Each exit code must agree with its report.
func (i installation) await(t *testing.T, fits func(*setupcheck.Report) bool, flags []string) *setupcheck.Report {
	t.Helper()
	var report *setupcheck.Report
	err := poll.Within(patience).Until(t.Context(), func() error {
		output, code := i.krop(t, "check", append([]string{"--setup", "--wait=0", "-o=json"}, flags...)...)
		report = &setupcheck.Report{}
		if err := json.Unmarshal([]byte(output.Stdout), report); err != nil || code > 1 || (code == 0) != (report.Failure() == nil) {
			t.Fatalf("exit code %d with %+v", code, output)
		}
		return poll.Want(fits(report), "the report differs")
	})
	t.Logf("\n%s", report)
	must(t, err)
	return report
}

// passes waits until all steps are OK, except for forwarding and those with these titles, which are not checked.
func (i installation) passes(t *testing.T, unchecked []string, flags ...string) *setupcheck.Report {
	t.Helper()
	return i.await(t, func(report *setupcheck.Report) bool {
		var others []string
		for _, step := range report.Steps {
			if step.Result != setupcheck.OK {
				others = append(others, step.Title())
			}
		}
		return len(report.Steps) > 0 && report.Failure() == nil && slices.Equal(others, slices.Concat(unchecked, []string{"forwarding"}))
	}, flags)
}

// fails waits until the step with this title fails, and names something in its message or its action.
func (i installation) fails(t *testing.T, title, named string, flags ...string) {
	t.Helper()
	report := i.await(t, func(report *setupcheck.Report) bool {
		step := report.Failure()
		return step != nil && step.Title() == title && strings.Contains(step.Message+" "+step.Action, named)
	}, flags)
	for _, later := range report.Steps[slices.Index(report.Steps, *report.Failure())+1:] {
		if later.Result != setupcheck.NotChecked {
			t.Errorf("after the failure: %+v", later)
		}
	}
}

// kubeconfig returns the flag for a changed copy of the administrator's kubeconfig.
func (i installation) kubeconfig(t *testing.T, change func(*clientcmdapi.Cluster, *clientcmdapi.AuthInfo)) string {
	t.Helper()
	config, err := clientcmd.LoadFromFile(i.Kubeconfig(testbed.Admin))
	must(t, err)
	current := config.Contexts[config.CurrentContext]
	change(config.Clusters[current.Cluster], config.AuthInfos[current.AuthInfo])
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(*config, file))
	return "--kubeconfig=" + file
}

// kubectl runs as the administrator in a workspace.
func (i installation) kubectl(t *testing.T, workspace string, args ...string) string {
	t.Helper()
	config, err := i.Config(testbed.Admin)
	must(t, err)
	output, err := i.Kubectl(testbed.Admin).Run(t.Context(), append(args, "--server="+strings.TrimSuffix(config.Host, "root")+workspace)...)
	must(t, err)
	return output.Stdout
}

// restart replaces flags for one run. It does not wait: a server with a fault may never be ready.
func restart(t *testing.T, server *testbed.Server, flags ...string) {
	t.Helper()
	server.Kill()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	err := server.Start(ended, func(spec *process.Spec) {
		for _, flag := range flags {
			name, _, _ := strings.Cut(flag, "=")
			spec.Args = append(slices.DeleteFunc(spec.Args, func(arg string) bool { return strings.HasPrefix(arg, name+"=") }), flag)
		}
	})
	select {
	case <-server.Exited():
		t.Fatal(err)
	default:
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
