package setup

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const withTrial = "--trial=root"

// testTrial runs its trials at once and below one parent, so each also has to leave the others alone.
func (i installation) testTrial(t *testing.T) {
	workspaces := func() string {
		return i.kubectl(t, "root", "get", "workspaces", "-o=jsonpath={.items[*].metadata.uid}")
	}
	before := workspaces()
	t.Run("at once", func(t *testing.T) {
		t.Run("it passes as in the manual", i.testGoodTrial)
		t.Run("it finds leaks and a lost route", i.testLeaks)
		t.Run("it finds a missing right", i.testMissingRight)
		t.Run("it cleans up after Ctrl-C", i.testInterrupt)
	})
	i.trialFails(t, map[string]string{"workspaces root": "root:absent exists"}, "--trial=root:absent", "--wait=0")

	eventually(t, "the parent has the workspaces that it had", func() bool { return workspaces() == before })
	report, err := i.Settled(t.Context())
	must(t, err)
	if !strings.Contains(report.String(), "blueprints 0, revisions 0, exports 0, bindings 0, instances 0") || len(report.Orphans) > 0 {
		t.Errorf("krop keeps something of the trials: %s", report)
	}
}

func (i installation) testGoodTrial(t *testing.T) {
	t.Parallel()
	page, err := manual.Read("docs/admin/check-an-installation.md")
	must(t, err)
	want, err := page.Find("text", "the trial runs on 1 shard")
	must(t, err)
	got, code := i.krop(t, "check", "--trial", "root")
	t.Logf("\n%s", got.Stdout)
	// Warnings depend on the version of kcp, and the words of the cleanup on its speed.
	varying := regexp.MustCompile(`krop-trial-\w{8}|  Warning: .*\n|kcp has .* workspaces`)
	steady := func(text string) string { return strings.TrimSpace(varying.ReplaceAllString(text, "")) }
	if code != 0 || got.Stderr != "" || steady(got.Stdout) != steady(want) {
		t.Errorf("exit code %d with %q, want\n%s", code, got.Stderr, want)
	}
}

// testLeaks plays what the source of a newer kcp does, and a proxy that mixes up workspaces. No fault may hide a later one.
func (i installation) testLeaks(t *testing.T) {
	t.Parallel()
	var lists atomic.Int32
	faulty := i.through(t, func(r *http.Request) {
		switch path := r.URL.Path; {
		case strings.HasSuffix(path, "/default/claimants") && lists.Add(1) == 40: // as with a second cached resource
			r.URL.Path += "-lost"
		case strings.Contains(path, "/lookalike/clusters/*/") && strings.HasSuffix(path, "/resourcegraphdefinitions"): // an address without a secret
			r.URL.Path = "/clusters/root/apis/tenancy.kcp.io/v1alpha1/workspaces"
		case strings.HasSuffix(path, "/log"): // kcp answers by itself
			r.URL.Path = strings.Replace(path, "/trials/", "/unknown/", 1)
		case strings.Contains(path, "/clusters/*/"): // without the claim's label filter, a claimant sees what the provider sees
			r.URL.Path = strings.Replace(path, "/claimants.", "/trials.", 1)
		case r.Method == http.MethodGet && strings.HasSuffix(path, "-consumer-1"):
			r.URL.Path = strings.Replace(path, "-neighbour-1/", "-consumer-1/", 1)
		}
	})
	i.trialFails(t, map[string]string{
		"log root":       "kcp answers 404",
		"requests root":  "for claimants has failed",
		"impostor root":  "OpenAddress",
		"isolation root": "sees the instance of another consumer",
		"claim root":     "has not accepted its claim",
	}, withTrial, faulty)
}

// testMissingRight keeps krop from writing endpoint slices, of whatever kind, in the trial's workspace.
func (i installation) testMissingRight(t *testing.T) {
	t.Parallel()
	faulty := i.withoutRightsOn(t, `(cachedresource|apiexport)endpointslices`)
	i.trialFails(t, map[string]string{"publish root": "endpointslices"}, withTrial, faulty)
}

// withoutRightsOn returns the flag for a kubeconfig with which a trial grants krop no rights on the resources that match.
func (i installation) withoutRightsOn(t *testing.T, pattern string) string {
	t.Helper()
	resources := regexp.MustCompile(pattern)
	return i.through(t, func(r *http.Request) {
		if r.Method != http.MethodPatch || !strings.Contains(r.URL.Path, "/clusterroles/") {
			return
		}
		role, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		role = resources.ReplaceAll(role, []byte("others"))
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(role)), int64(len(role))
	})
}

// testInterrupt ends a trial that has instances. The reader of its table ends too, as tee would.
func (i installation) testInterrupt(t *testing.T) {
	t.Parallel()
	stuck := i.through(t, func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/log") {
			<-r.Context().Done()
		}
	})
	checkout, err := process.Checkout()
	must(t, err)
	command := exec.CommandContext(t.Context(), filepath.Join(checkout, "bin", "krop"), "check", withTrial, "-o=json", stuck)
	var stdout bytes.Buffer
	command.Stdout = &stdout
	table, err := command.StderrPipe()
	must(t, err)
	must(t, command.Start())
	for rows := bufio.NewScanner(table); !strings.HasPrefix(rows.Text(), "create "); {
		if !rows.Scan() {
			t.Fatalf("the trial has ended early: %v: %s", command.Wait(), &stdout)
		}
	}
	must(t, table.Close())
	must(t, command.Process.Signal(os.Interrupt))
	err = command.Wait()
	if command.ProcessState.ExitCode() != 1 {
		t.Fatalf("got %v, want the exit code 1", err)
	}
	report := &setupcheck.Report{}
	must(t, json.Unmarshal(stdout.Bytes(), report))
	if report.Failure() != nil || report.Steps[len(report.Steps)-1].Name != "cleanup" || !strings.Contains(report.String(), "interrupted") {
		t.Errorf("got\n%s", report)
	}
}

// trialFails wants exactly the steps with these titles to fail, and each to name something in its message or its action.
func (i installation) trialFails(t *testing.T, want map[string]string, flags ...string) {
	t.Helper()
	got, code := i.krop(t, "check", append(flags, "-o=json")...)
	t.Logf("\n%s", got.Stderr)
	var report setupcheck.Report
	must(t, json.Unmarshal([]byte(got.Stdout), &report))
	failures := 0
	for _, step := range report.Steps {
		if step.Result != setupcheck.Failed {
			continue
		}
		failures++
		if named, ok := want[step.Title()]; !ok || !strings.Contains(step.Message+" "+step.Action, named) {
			t.Errorf("unexpected: %+v", step)
		}
	}
	if code != 1 || failures != len(want) {
		t.Errorf("exit code %d with %d failures, want %q", code, failures, want)
	}
}

// through returns the flag for a kubeconfig whose requests are changed on their way to kcp.
func (i installation) through(t *testing.T, change func(*http.Request)) string {
	t.Helper()
	admin, err := i.Config(testbed.Admin)
	must(t, err)
	kcp, err := url.Parse(strings.TrimSuffix(admin.Host, "/clusters/root"))
	must(t, err)
	transport, err := rest.TransportFor(admin)
	must(t, err)
	files, err := i.PKI().Server(pki.Serving, "kcp")
	must(t, err)
	certificate, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	must(t, err)
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(kcp)
		change(r.Out)
	}})
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	return i.kubeconfig(t, func(cluster *clientcmdapi.Cluster, _ *clientcmdapi.AuthInfo) { cluster.Server = proxy.URL })
}
