// Package remote reads kubeconfigs that tenants supply. Such a file must not make krop run a program, read one of its own files, or
// send credentials to another server.
package remote

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// maxKubeconfigBytes is many times a kubeconfig with a chain of certificates.
const maxKubeconfigBytes = 256 << 10

// Parse returns the server and the credentials of a kubeconfig's current context, or of its only one. It takes an https server, its
// authority and name, and a token or a client certificate, all inline. The error names each field that is wrong, and quotes no credential.
//
// Clients of the result follow no redirect, and get no text of an error but a Status. To keep that, add to WrapTransport by Wrap.
func Parse(kubeconfig []byte) (*rest.Config, error) {
	cluster, user, err := load(kubeconfig)
	if err != nil {
		return nil, err
	}
	return configOf(cluster, user)
}

// ParseWithProxy is Parse for a caller that checks the address of a proxy, and connects to it by itself. proxy is nil if there is none.
func ParseWithProxy(kubeconfig []byte) (_ *rest.Config, proxy *url.URL, _ error) {
	cluster, user, err := load(kubeconfig)
	if err != nil {
		return nil, nil, err
	}
	if cluster.ProxyURL != "" {
		proxy, err = url.Parse(cluster.ProxyURL)
		// A # in a password ends the address, so that the start of the login would pass for the host, which messages name.
		if err != nil || !isProxy(proxy) || strings.Contains(cluster.ProxyURL, "#") {
			return nil, nil, errors.New("cluster.proxy-url: expected http://HOST:PORT or https://HOST:PORT, with or without a percent-encoded USER:PASSWORD@")
		}
		cluster.ProxyURL = ""
	}
	config, err := configOf(cluster, user)
	return config, proxy, err
}

func isProxy(at *url.URL) bool {
	return slices.Contains([]string{"http", "https"}, at.Scheme) && at.Hostname() != "" && at.RequestURI() == "/"
}

func load(kubeconfig []byte) (*clientcmdapi.Cluster, *clientcmdapi.AuthInfo, error) {
	if len(kubeconfig) > maxKubeconfigBytes {
		return nil, nil, fmt.Errorf("the kubeconfig is larger than %d KiB", maxKubeconfigBytes>>10)
	}
	file, err := clientcmd.Load(kubeconfig)
	if err != nil { // its text may quote the file
		return nil, nil, errors.New("this is not a kubeconfig: `kubectl config view --minify --flatten` prints one")
	}
	return current(file)
}

func configOf(cluster *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) (*rest.Config, error) {
	if problems := append(checkCluster(cluster), checkUser(user)...); len(problems) > 0 {
		return nil, utilerrors.NewAggregate(problems)
	}
	return &rest.Config{
		Host: strings.TrimRight(cluster.Server, "/"), BearerToken: strings.TrimSpace(user.Token),
		TLSClientConfig: rest.TLSClientConfig{
			ServerName: cluster.TLSServerName, CAData: cluster.CertificateAuthorityData, CertData: user.ClientCertificateData, KeyData: user.ClientKeyData,
		},
		WrapTransport: func(next http.RoundTripper) http.RoundTripper { return distrusting{next} },
	}, nil
}

func current(file *clientcmdapi.Config) (*clientcmdapi.Cluster, *clientcmdapi.AuthInfo, error) {
	context := file.Contexts[file.CurrentContext]
	if file.CurrentContext == "" && len(file.Contexts) == 1 {
		for _, only := range file.Contexts {
			context = only
		}
	}
	switch {
	case context == nil:
		return nil, nil, errors.New("current-context: expected the name of one of the contexts")
	case file.Clusters[context.Cluster] == nil:
		return nil, nil, errors.New("context.cluster: expected the name of one of the clusters")
	case file.AuthInfos[context.AuthInfo] == nil:
		return nil, nil, errors.New("context.user: expected the name of one of the users")
	default:
		return file.Clusters[context.Cluster], file.AuthInfos[context.AuthInfo], nil
	}
}

// rule is a problem of a field, if it applies.
type rule struct {
	applies        bool
	field, problem string
}

func problemsOf(rules ...rule) (problems []error) {
	for _, each := range rules {
		if each.applies {
			problems = append(problems, errors.New(each.field+": "+each.problem))
		}
	}
	return problems
}

const (
	noFiles         = "files are not allowed: `kubectl config view --minify --flatten` puts them inline"
	noPlugins       = "plugins are not allowed: use a token or a client certificate"
	noImpersonation = "impersonation is not allowed"
)

func checkCluster(cluster *clientcmdapi.Cluster) []error {
	authority := cluster.CertificateAuthorityData
	return problemsOf(
		rule{!isServer(cluster.Server), "cluster.server", "expected an https URL without user, query or fragment"},
		rule{cluster.InsecureSkipTLSVerify, "cluster.insecure-skip-tls-verify", "not allowed: set certificate-authority-data"},
		rule{cluster.CertificateAuthority != "", "cluster.certificate-authority", noFiles},
		rule{cluster.ProxyURL != "", "cluster.proxy-url", "proxies are not allowed"},
		rule{len(authority) > 0 && !x509.NewCertPool().AppendCertsFromPEM(authority), "cluster.certificate-authority-data", "expected certificates in PEM"},
	)
}

func isServer(address string) bool {
	server, err := url.Parse(address)
	return err == nil && server.Scheme == "https" && server.Hostname() != "" && server.User == nil && !strings.ContainsAny(address, "?#")
}

func checkUser(user *clientcmdapi.AuthInfo) []error {
	problems := problemsOf(
		rule{user.Exec != nil, "user.exec", noPlugins},
		rule{user.AuthProvider != nil, "user.auth-provider", noPlugins},
		rule{user.TokenFile != "", "user.tokenFile", "files are not allowed: set token"},
		rule{user.ClientCertificate != "", "user.client-certificate", noFiles},
		rule{user.ClientKey != "", "user.client-key", noFiles},
		rule{user.Username != "", "user.username", "not allowed: use a token or a client certificate"},
		rule{user.Password != "", "user.password", "not allowed: use a token or a client certificate"},
		rule{user.Impersonate != "", "user.as", noImpersonation},
		rule{user.ImpersonateUID != "", "user.as-uid", noImpersonation},
		rule{len(user.ImpersonateGroups) > 0, "user.as-groups", noImpersonation},
		rule{len(user.ImpersonateUserExtra) > 0, "user.as-user-extra", noImpersonation},
	)
	if len(problems) > 0 {
		return problems
	}
	token, hasCertificate := strings.TrimSpace(user.Token), len(user.ClientCertificateData)+len(user.ClientKeyData) > 0
	_, mismatch := tls.X509KeyPair(user.ClientCertificateData, user.ClientKeyData)
	return problemsOf(
		rule{token == "" && !hasCertificate, "user", "expected token, or client-certificate-data and client-key-data"},
		rule{!httpguts.ValidHeaderFieldValue(token), "user.token", "expected one line of text"},
		rule{hasCertificate && mismatch != nil, "user.client-certificate-data", "expected a certificate in PEM, with its key in client-key-data"},
	)
}
