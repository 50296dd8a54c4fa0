package install

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// The authorities are separate, so that no client can pass for a server or a proxy.
const (
	servingCA = "serving-ca"
	clientCA  = "client-ca"
	proxyCA   = "requestheader-ca"
)

// WriteCertificates creates the keys, certificates and kubeconfigs for a kcp and a krop at these addresses. Only this user can
// read them. It fails if one of the files exists, and then leaves none of its own.
func WriteCertificates(folder, kcpURL, kropURL string) error {
	kcp, err := parseAddress(kcpURL)
	if err != nil {
		return fmt.Errorf("--kcp-url: %w", err)
	}
	krop, err := parseAddress(kropURL)
	if err != nil {
		return fmt.Errorf("--external-url: %w", err)
	}
	pairs, err := issueAll(kcp.Hostname(), krop.Hostname())
	if err != nil {
		return err
	}
	files := map[string][]byte{}
	for name, pair := range pairs {
		files[name+".crt"], files[name+".key"] = pair.certificatePEM, pair.keyPEM
	}
	for name, user := range map[string]string{"admin": "kcp-admin", "krop": "krop-client"} {
		if files[name+".kubeconfig"], err = kubeconfig(kcp, pairs[servingCA], pairs[user]); err != nil {
			return err
		}
	}
	return createAll(folder, files)
}

func parseAddress(address string) (*url.URL, error) {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Scheme != "https" || !isHost(parsed.Hostname()) {
		return nil, fmt.Errorf("expected https://host:port, got %q", address)
	}
	if port, err := strconv.ParseUint(parsed.Port(), 10, 16); parsed.Port() != "" && (err != nil || port == 0) {
		return nil, fmt.Errorf("expected a port from 1 to 65535, got %q", address)
	}
	return parsed, nil
}

func isHost(host string) bool {
	return net.ParseIP(host) != nil || len(validation.IsDNS1123Subdomain(strings.ToLower(host))) == 0
}

// issueAll returns the key pairs by the names of their files.
func issueAll(kcpHost, kropHost string) (_ map[string]*keyPair, err error) {
	pairs := map[string]*keyPair{}
	for _, row := range []struct {
		name, issuer string
		template     x509.Certificate
	}{
		{servingCA, "", authority(servingCA)},
		{clientCA, "", authority(clientCA)},
		{proxyCA, "", authority(proxyCA)},
		{"kcp", servingCA, server("kcp", kcpHost)},
		{"krop", servingCA, server("krop", kropHost)},
		{"kcp-shard", clientCA, client("kcp-shard")},
		{"kcp-forwarder", clientCA, client(wire.ForwarderName, wire.ForwarderName)},
		{"kcp-admin", clientCA, client("kcp-admin", "system:kcp:admin")},
		{"krop-client", clientCA, client("krop")},
		{"prometheus", clientCA, client("prometheus")},
		{"krop-proxy", proxyCA, client("krop-proxy")},
	} {
		if pairs[row.name], err = issue(row.template, pairs[row.issuer]); err != nil {
			return nil, fmt.Errorf("creating the certificate %s: %w", row.name, err)
		}
	}
	return pairs, nil
}

// kubeconfig leads to the workspace root, unless the address names another.
func kubeconfig(kcp *url.URL, trusted, user *keyPair) ([]byte, error) {
	if !strings.Contains(kcp.Path, "/clusters/") {
		kcp = kcp.JoinPath("clusters", "root")
	}
	name := user.certificate.Subject.CommonName
	return clientcmd.Write(clientcmdapi.Config{
		CurrentContext: "kcp",
		Contexts:       map[string]*clientcmdapi.Context{"kcp": {Cluster: "kcp", AuthInfo: name}},
		Clusters:       map[string]*clientcmdapi.Cluster{"kcp": {Server: kcp.String(), CertificateAuthorityData: trusted.certificatePEM}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{name: {ClientCertificateData: user.certificatePEM, ClientKeyData: user.keyPEM}},
	})
}

// createAll creates all files or none: new certificates would not fit an authority that is there.
func createAll(folder string, files map[string][]byte) (err error) {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	var created []string
	defer func() {
		if err != nil {
			for _, path := range created {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(folder, name)
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s: %w, and krop does not overwrite it: choose another folder", path, fs.ErrExist)
		} else if err != nil {
			return err
		}
		created = append(created, path)
		_, err = file.Write(files[name])
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	return nil
}
