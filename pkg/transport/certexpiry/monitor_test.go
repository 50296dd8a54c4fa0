package certexpiry

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/component-base/metrics/legacyregistry"
)

// day counts from the beginning of synctest's clock.
func day(number int) time.Time { return time.Date(2000, 1, 1+number, 0, 0, 0, 0, time.UTC) }

func issue(t *testing.T, name string, lastDay int) string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: day(lastDay)}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
}

func fileWith(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func kubeconfigWith(t *testing.T, cluster, user string) string {
	t.Helper()
	return fileWith(t, fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
clusters: [{name: c, cluster: {server: "https://kcp.invalid", %s}}], users: [{name: u, user: {%s}}]}`, cluster, user))
}

func shardUntil(lastDay int) *http.Request {
	return &http.Request{TLS: &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{NotAfter: day(lastDay)}}}}
}

// wantMetric compares all series after the next reading.
func wantMetric(t *testing.T, want map[string]time.Time) {
	t.Helper()
	time.Sleep(readPeriod)
	synctest.Wait()
	families, err := legacyregistry.DefaultGatherer.Gather()
	must(t, err)
	got := map[string]time.Time{}
	for _, family := range families {
		if family.GetName() == "krop_certificate_expiration_timestamp_seconds" {
			for _, series := range family.GetMetric() {
				got[series.GetLabel()[0].GetValue()] = time.Unix(int64(series.GetGauge().GetValue()), 0)
			}
		}
	}
	if !maps.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("the metric has %v, want %v", got, want)
	}
}

func TestTheCertificateThatBreaksAConnectionFirstCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		user, authority := issue(t, "krop", 3), issue(t, "ca", 4)
		encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
		embedding := kubeconfigWith(t, "certificate-authority-data: "+encode(authority), "client-key-data: YQ==, client-certificate-data: "+encode(user))
		naming := kubeconfigWith(t, "certificate-authority: "+fileWith(t, authority), "client-key-data: YQ==, client-certificate: "+fileWith(t, user))
		for name, c := range map[string]struct {
			source Source
			want   time.Time
		}{
			"an intermediate":          {Chain(fileWith(t, issue(t, "krop", 90)+authority)), day(4)},
			"a second file":            {Chain(fileWith(t, issue(t, "krop", 90)), fileWith(t, user)), day(3)},
			"no file":                  {Chain(""), time.Time{}},
			"two authorities":          {Authorities(fileWith(t, issue(t, "other", 90)+authority)), day(4)},
			"a renewed authority":      {Authorities(fileWith(t, issue(t, "ca", 90)+authority)), day(90)},
			"a forgotten authority":    {Authorities(fileWith(t, issue(t, "other", -9)+authority)), day(4)},
			"only expired authorities": {Authorities(fileWith(t, issue(t, "ca", -1)+issue(t, "other", -9))), day(-1)},
			"an embedded user":         {KubeconfigChain(embedding), day(3)},
			"an embedded authority":    {KubeconfigAuthorities(embedding), day(4)},
			"a user's file":            {KubeconfigChain(naming), day(3)},
			"an authority's file":      {KubeconfigAuthorities(naming), day(4)},
			"a token":                  {KubeconfigChain(kubeconfigWith(t, "", "token: a")), time.Time{}},
			"no kubeconfig":            {KubeconfigChain(""), time.Time{}},
		} {
			if got, err := c.source(); err != nil || !got.Equal(c.want) {
				t.Errorf("%s: %v (%v), want %v", name, got, err, c.want)
			}
		}
	})
}

func TestTheMetricFollowsRenewals(t *testing.T) {
	expiration.Reset()
	synctest.Test(t, func(t *testing.T) {
		file := fileWith(t, issue(t, "krop", 3))
		m := NewMonitor(map[string]Source{"serving": Chain(file), "unused": Chain("")})
		go m.Run(t.Context())
		must(t, os.WriteFile(file, []byte("half written"), 0o600))
		m.ObserveShard(shardUntil(5))
		m.ObserveShard(shardUntil(80))
		wantMetric(t, map[string]time.Time{"serving": day(3), shardClient: day(5)})

		must(t, os.WriteFile(file, []byte(issue(t, "krop", 90)), 0o600))
		time.Sleep(shardMemory)
		m.ObserveShard(shardUntil(80))
		wantMetric(t, map[string]time.Time{"serving": day(90), shardClient: day(80)})
	})
}

func TestOnlyWhatExpiresSoonIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		until := func(lastDay int) Source { return Chain(fileWith(t, issue(t, "krop", lastDay))) }
		m := NewMonitor(map[string]Source{"expired": until(-1), "near": until(13), "far": until(15), "unused": Chain("")})
		answer := http.Header{}
		m.Announce(answer, shardUntil(2))
		want := []Expiry{{"expired", day(-1)}, {"near", day(13)}, {shardClient, day(2)}}
		if got := Announced(answer); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
