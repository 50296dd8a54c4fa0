package apiserver_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// chained is a certificate whose file also has its intermediates, as cert-manager writes it.
type chained struct {
	pki.Pair
	chain []*x509.Certificate // up to the root
	key   *ecdsa.PrivateKey
}

// sign makes a root if the parent is nil.
func (parent *chained) sign(t *testing.T, template *x509.Certificate) *chained {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	issuer, issuerKey, above := template, key, []*x509.Certificate{}
	if parent != nil {
		issuer, issuerKey, above = parent.chain[0], parent.key, parent.chain
	}
	der, signErr := x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), issuerKey)
	signed, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(signErr, err)
	}
	chain, dir := append([]*x509.Certificate{signed}, above...), t.TempDir()
	pair := pki.Pair{CertFile: filepath.Join(dir, "tls.crt"), KeyFile: filepath.Join(dir, "tls.key")}
	certPEM, certErr := cert.EncodeCertificates(chain[:max(1, len(above))]...)
	keyPEM, keyErr := keyutil.MarshalPrivateKeyToPEM(key)
	if err := errors.Join(certErr, keyErr, cert.WriteCert(pair.CertFile, certPEM), keyutil.WriteKey(pair.KeyFile, keyPEM)); err != nil {
		t.Fatal(err)
	}
	return &chained{pair, chain, key}
}

func (parent *chained) authority(t *testing.T, name string) *chained {
	t.Helper()
	return parent.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
}

func (parent *chained) client(t *testing.T, name string, groups ...string) *pki.Pair {
	t.Helper()
	return &parent.sign(t, &x509.Certificate{
		Subject: pkix.Name{CommonName: name, Organization: groups}, DNSNames: []string{frontProxy}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}).Pair
}

// roleOf says whom the server takes a client for whose headers claim a shard's name and group.
func (b *bed) roleOf(t *testing.T, who *pki.Pair) string {
	t.Helper()
	b.reviews.answerWith(func(authorizationv1.SubjectAccessReviewSpec) bool { return true }, nil)
	got := b.get(t, who, base+consumer.String()+apis+"/namespaces/default/widgets", "X-Remote-User: "+shard, "X-Remote-Group: system:masters")
	switch asked, review, _ := b.reviews.seen(); {
	case got.code == http.StatusUnauthorized:
		return "nobody"
	case got.code != http.StatusOK:
		return got.body
	case asked == 0:
		return "a shard"
	default:
		return "the user " + review.User + " in " + strings.Join(review.Groups, ",")
	}
}

// TestAuthoritiesBelowOneRootStayApart has the authorities of kcp's chart.
func TestAuthoritiesBelowOneRootStayApart(t *testing.T) {
	t.Parallel()
	root := (*chained)(nil).authority(t, "root")
	shards, users, proxies := root.authority(t, "shards"), root.authority(t, "users"), root.authority(t, "proxies")
	clients := map[string]*pki.Pair{
		"no certificate":               nil,
		"shard":                        shards.client(t, shard, "system:masters"),
		"nameless client of the shard": shards.client(t, "", "system:masters"),
		"nameless proxy":               proxies.client(t, ""),
		"proxy that is not listed":     proxies.client(t, "mounts"),
		"proxy with the shard's name":  proxies.client(t, shard, "system:masters"),
		"nameless user":                users.client(t, ""),
		"user with the shard's name":   users.client(t, shard, "system:masters"),
		"user with the proxy's name":   users.client(t, frontProxy),
		"user with the router's name":  users.client(t, router),
	}
	const ordinaryUser = "the user " + shard + " in system:authenticated"
	for name, test := range map[string]struct {
		change        func(*apiserver.Options)
		namelessProxy string
	}{
		"no other proxies": {func(*apiserver.Options) {}, ordinaryUser},
		"named proxies too": {func(o *apiserver.Options) {
			o.RequestHeader.AllowedNames, o.ShardRouterNames = []string{frontProxy}, []string{router}
		}, ordinaryUser},
		"not allowed":            {func(o *apiserver.Options) { o.AllowNamelessProxy, o.ShardRouterNames = false, []string{router} }, "nobody"},
		"the root for proxies":   {func(o *apiserver.Options) { o.RequestHeader.ClientCAFile = root.CertFile }, "nobody"},
		"one authority for both": {func(o *apiserver.Options) { o.RequestHeader.ClientCAFile = shards.CertFile }, "nobody"},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, func(o *apiserver.Options) {
				o.ClientCAFile, o.RequestHeader.ClientCAFile = shards.CertFile, proxies.CertFile
				o.AllowNamelessProxy, o.RequestHeader.AllowedNames, o.ShardRouterNames = true, nil, nil
			}, test.change)
			for client, pair := range clients {
				want, known := map[string]string{"shard": "a shard", "nameless proxy": test.namelessProxy}[client]
				if !known {
					want = "nobody"
				}
				if got := b.roleOf(t, pair); got != want {
					t.Errorf("%s counts as %s, want %s", client, got, want)
				}
			}
		})
	}
}

func TestANamelessProxyNeedsAnAuthority(t *testing.T) {
	options := goodOptions(t)
	options.AllowNamelessProxy, options.RequestHeader.ClientCAFile = true, ""
	options.RequestHeader.AllowedNames, options.ShardRouterNames = nil, nil
	if problems := options.Validate(); len(problems) != 1 || !strings.Contains(problems[0].Error(), "--requestheader-allow-nameless") {
		t.Errorf("got %v, want one problem with that flag", problems)
	}
}
