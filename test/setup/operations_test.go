package setup

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// testOperations has what an administrator relies on between two checks. The parts share one restart.
func (i installation) testOperations(t *testing.T) {
	dir, expires := t.TempDir(), time.Now().Add(time.Hour).Truncate(time.Second)
	policy, log, backups := filepath.Join(dir, "policy.yaml"), filepath.Join(dir, "audit.log"), "--backup-dir="+filepath.Join(dir, "backups")
	must(t, os.WriteFile(policy, []byte("apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]"), 0o600))
	restart(t, i.Krop, append(i.servingUntil(t, expires), backups, "--backup-interval=2s", "--audit-policy-file="+policy, "--audit-log-path="+log)...)
	defer i.Krop.Kill()

	t.Run("a certificate expires soon", func(t *testing.T) {
		want := `Warning: The certificate "serving" expires at ` + expires.UTC().Format(time.RFC3339)
		if report := i.passes(t, []string{"provider"}).String(); !strings.Contains(report, want) {
			t.Errorf("the report lacks %q", want)
		}
		i.awaitMetric(t, fmt.Sprintf(`krop_certificate_expiration_timestamp_seconds{certificate="serving"} %g`, float64(expires.Unix())))
		for _, name := range []string{"client-ca", "kcp-client", "kcp-ca", "proxy-client"} {
			i.awaitMetric(t, fmt.Sprintf("{certificate=%q}", name))
		}
	})
	t.Run("a scheduled backup can be restored", func(t *testing.T) {
		listed := poll.Within(patience).Contains(t, ".db", func() string {
			output, _ := i.krop(t, "backup", "--list", backups)
			return output.Stdout
		})
		lines := strings.Split(strings.TrimSpace(listed), "\n")
		if output, code := i.krop(t, "restore", strings.Fields(lines[len(lines)-1])[0], "--data-dir="+t.TempDir()); code != 0 {
			t.Errorf("exit code %d with %+v", code, output)
		}
		i.awaitMetric(t, "krop_backup_interval_seconds 2")
		i.awaitMetric(t, "krop_backup_last_success_timestamp_seconds")
	})
	t.Run("a client cannot choose its name in the audit log", func(t *testing.T) {
		config, err := i.Config(testbed.Provider)
		must(t, err)
		bodyAt(t, config, "/apis/krop.opendefense.cloud/v1alpha1/resourcegraphdefinitions?labelSelector=audited", http.Header{"X-Remote-User": {"chosen-name"}})
		event := regexp.MustCompile(`.*ResponseComplete.*labelSelector=audited.*`)
		written := poll.Within(patience).Contains(t, "krop.opendefense.cloud/export", func() string {
			content, err := os.ReadFile(log)
			must(t, err)
			return string(event.Find(content))
		})
		t.Log(written)
		if strings.Contains(written, "chosen-name") {
			t.Error("the event has the client's header")
		}
	})
}

// servingUntil returns the flags for a certificate that the shard trusts.
func (i installation) servingUntil(t *testing.T, expires time.Time) []string {
	t.Helper()
	caFile := i.PKI().CAFile(pki.Serving)
	authority, err := tls.LoadX509KeyPair(caFile, strings.TrimSuffix(caFile, ".crt")+".key")
	must(t, err)
	files, err := i.PKI().Server(pki.Serving, "expiring")
	must(t, err)
	pair, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	must(t, err)
	pair.Leaf.NotAfter = expires
	signed, err := x509.CreateCertificate(rand.Reader, pair.Leaf, authority.Leaf, pair.Leaf.PublicKey, authority.PrivateKey)
	must(t, err)
	must(t, os.WriteFile(files.CertFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), 0o600))
	return []string{"--tls-cert-file=" + files.CertFile, "--tls-private-key-file=" + files.KeyFile}
}

func (i installation) awaitMetric(t *testing.T, text string) {
	t.Helper()
	pair, err := i.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard"})
	must(t, err)
	config := &rest.Config{Host: i.KropURL(), TLSClientConfig: rest.TLSClientConfig{
		CAFile: i.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile,
	}}
	poll.Within(patience).Holds(t, "the metrics have "+text, func() bool { return strings.Contains(bodyAt(t, config, "/metrics", http.Header{}), text) })
}

func bodyAt(t *testing.T, config *rest.Config, path string, header http.Header) string {
	t.Helper()
	client, err := rest.HTTPClientFor(config)
	must(t, err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, config.Host+path, nil)
	must(t, err)
	request.Header = header
	response, err := client.Do(request)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return string(body)
}
