package install

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/util/cert"
)

const kcpURL, kropURL = "https://[::1]:6443", "https://krop.example.org"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEachCertificateHasOneAuthorityAndOneUse(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, WriteCertificates(".", kcpURL, kropURL))
	for name, want := range map[string]struct{ issuer, host string }{
		"kcp": {servingCA, "::1"}, "krop": {servingCA, "krop.example.org"}, "krop-proxy": {issuer: proxyCA},
		"kcp-shard": {issuer: clientCA}, "kcp-admin": {issuer: clientCA}, "krop-client": {issuer: clientCA}, "prometheus": {issuer: clientCA},
	} {
		pair, err := tls.LoadX509KeyPair(name+".crt", name+".key")
		must(t, err)
		for _, issuer := range []string{servingCA, clientCA, proxyCA} {
			roots, err := cert.NewPool(issuer + ".crt")
			must(t, err)
			for use, fits := range map[x509.ExtKeyUsage]bool{x509.ExtKeyUsageServerAuth: want.host != "", x509.ExtKeyUsageClientAuth: want.host == ""} {
				_, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: want.host, KeyUsages: []x509.ExtKeyUsage{use}})
				if (err == nil) != (fits && issuer == want.issuer) {
					t.Errorf("%s, verified by %s for %v: %v", name, issuer, use, err)
				}
			}
		}
		info, err := os.Stat(name + ".key")
		must(t, err)
		if info.Mode().Perm() != 0o600 {
			t.Errorf("%s.key has the mode %s", name, info.Mode())
		}
	}
}

func TestAnExistingKeyLeavesTheFolderAsItWas(t *testing.T) {
	folder := t.TempDir()
	key := filepath.Join(folder, "serving-ca.key")
	must(t, os.WriteFile(key, []byte("mine"), 0o600))
	if err := WriteCertificates(folder, kcpURL, kropURL); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}
	files, err := os.ReadDir(folder)
	must(t, err)
	content, err := os.ReadFile(key)
	must(t, err)
	if len(files) != 1 || string(content) != "mine" {
		t.Errorf("the folder has %v, and the key %d bytes", files, len(content))
	}
}

func TestAWrongAddressNamesItsFlag(t *testing.T) {
	for _, address := range []string{"", "example.org:6443", "http://example.org", "https://:6443", "https://a,b", "https://a:port", "https://a:65536", "https://a:0"} {
		for flag, err := range map[string]error{
			"--kcp-url": WriteCertificates(t.TempDir(), address, kropURL), "--external-url": WriteCertificates(t.TempDir(), kcpURL, address),
		} {
			if err == nil || !strings.Contains(err.Error(), flag) {
				t.Errorf("%s=%s: %v", flag, address, err)
			}
		}
	}
}

func TestManifestsFollowTheSettings(t *testing.T) {
	const user = `name: "a\nb: c"`
	for set, parts := range map[string][]string{
		"host":        {user, "name: krop-kinds", "name: krop-child-kinds", "# The kinds that", "# Source: manifests/host/20-child-kinds.yaml"},
		"workloads":   {user, "deployments"},
		"exec":        {user, "[pods/exec]"},
		"portforward": {user, "[pods/portforward]"},
		"provider":    {user, `path: "root:other"`, "kind: Partition", `resourceNames: ["a\nb: c"]`},
		"root":        {user, `name: "krop-shard-reader:root:other"`},
		"argocd":      {"Healthy"},
	} {
		content, err := Manifests(set, Settings{User: "a\nb: c", Home: "root:other"})
		must(t, err)
		text := string(content)
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s lacks %s:\n%s", set, part, text)
			}
		}
		if strings.Contains(text, "name: krop\n") || set != "workloads" && strings.Contains(text, "deployments") {
			t.Errorf("%s grants too much:\n%s", set, text)
		}
		for _, session := range []string{"exec", "portforward"} {
			if set != session && strings.Contains(text, "pods/"+session) {
				t.Errorf("%s grants pods/%s", set, session)
			}
		}
	}
}

func TestManifestsSayWhatIsMissing(t *testing.T) {
	for _, each := range []struct{ set, user, want string }{
		{"hots", "krop", "use host"}, {"host", "", "--krop-user"},
	} {
		_, err := Manifests(each.set, Settings{User: each.user, Home: "root:krop"})
		if err == nil || !strings.Contains(err.Error(), each.want) {
			t.Errorf("%+v: %v", each, err)
		}
	}
}
