package packages

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/test/poll"
)

const (
	// startTimeout is far above the seconds that a start takes, for a busy machine.
	startTimeout = 2 * time.Minute
)

// testPod runs the container of the chart's Deployment from the unpacked image, with its Secrets, and asks what a kubelet asks.
// There is no kcp: krop has to start and wait for it.
func (c container) testPod(t *testing.T) {
	if !c.isolated() {
		t.Skip("only root can give the container its own files and user")
	}
	chosen := with(t, "one-replica", values{"extraArgs": []any{"--bind-address=127.0.0.1", "--secure-port=" + freePort(t)}})
	pod := podsOf(t, mustRender(t, chosen))[0].Spec
	c.mountSecrets(t, pod)
	run := pod.Containers[0]
	defer c.testStoppedData(t)
	command := c.command(run.Args...)
	var log bytes.Buffer
	command.Stdout, command.Stderr = &log, &log
	must(t, command.Start())
	defer func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		if err := command.Wait(); err != nil || t.Failed() {
			t.Errorf("krop ended with %v: %s", err, log.String())
		}
	}()
	_, port, _ := bytes.Cut([]byte(run.Args[len(run.Args)-1]), []byte("="))
	poll.Within(startTimeout).Holds(t, "krop is alive", func() bool {
		code, _ := probe(t.Context(), run.LivenessProbe, string(port))
		return code == http.StatusOK
	})
	code, answer := probe(t.Context(), run.ReadinessProbe, string(port))
	if code != http.StatusInternalServerError || !bytes.Contains(answer, []byte("[+]storage ok")) || !bytes.Contains(answer, []byte("[-]catalog failed")) {
		t.Errorf("without kcp, the readiness probe gets %d: %s", code, answer)
	}
}

// testStoppedData backs up and restores what the pod has left. The backup needs the image's /tmp.
func (c container) testStoppedData(t *testing.T) {
	outputOf(t, c.command("backup", "krop.db"))
	outputOf(t, c.command("restore", "krop.db"))
}

// mountSecrets puts files where the pod has its Secrets: those of the example, as the manual makes Secrets of them.
func (c container) mountSecrets(t *testing.T, pod corev1.PodSpec) {
	t.Helper()
	folder := t.TempDir()
	if out, err := exec.Command("../../examples/certificates.sh", folder, "https://127.0.0.1:1", "https://krop.example.org:7443").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	file := func(name string) []byte { return contentOf(t, filepath.Join(folder, name)) }
	secrets := map[string]map[string][]byte{
		"krop-serving":    {"tls.crt": file("krop.crt"), "tls.key": file("krop.key")},
		"kcp-client-ca":   {"ca.crt": file("client-ca.crt")},
		"krop-kubeconfig": {"kubeconfig": file("krop.kubeconfig")},
	}
	paths := map[string]string{}
	for _, mount := range pod.Containers[0].VolumeMounts {
		paths[mount.Name] = filepath.Join(c.root, mount.MountPath)
	}
	for _, volume := range pod.Volumes {
		if volume.Secret == nil {
			continue
		}
		must(t, os.MkdirAll(paths[volume.Name], 0o755))
		for key, content := range secrets[volume.Secret.SecretName] {
			must(t, os.WriteFile(filepath.Join(paths[volume.Name], key), content, 0o644))
		}
	}
}

func contentOf(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return content
}

// probe asks as a kubelet does, which doesn't verify certificates.
func probe(ctx context.Context, probe *corev1.Probe, port string) (code int, answer []byte) {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	url := fmt.Sprintf("https://127.0.0.1:%s%s", port, probe.HTTPGet.Path)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil
	}
	defer func() { _ = response.Body.Close() }()
	answer, _ = io.ReadAll(response.Body)
	return response.StatusCode, answer
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { must(t, listener.Close()) }()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	must(t, err)
	return port
}
