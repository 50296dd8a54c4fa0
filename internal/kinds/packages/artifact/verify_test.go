package artifact

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"go.opendefense.cloud/krop/pkg/budget"
)

// signer writes what cosign wouldn't. test/signatures has the tests with cosign itself.
type signer struct{ crypto.Signer }

func newSigner() signer { return signer{must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))} }

func (s signer) pem() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(s.Public()))})
}

func (s signer) key() *Key { return must(ParseKey(s.pem())) }

func (s signer) sign(message string) string {
	hash := crypto.SHA256
	if _, is := s.Signer.(ed25519.PrivateKey); is {
		hash = 0
	}
	return base64.StdEncoding.EncodeToString(must(crypto.SignMessage(s.Signer, rand.Reader, []byte(message), hash)))
}

func signatureOf(layer v1.Descriptor, content string, subject *v1.Descriptor) signature {
	manifest := &v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: describe(emptyType, []byte("{}")), Layers: []v1.Descriptor{layer}, Subject: subject}
	return signature{image{must(json.Marshal(manifest)), manifest, map[v1.Hash][]byte{manifest.Config.Digest: []byte("{}"), layer.Digest: []byte(content)}}}
}

func (s signer) classic(p *Package) signature {
	payload := fmt.Sprintf(`{"critical": {"type": %q, "image": {"docker-manifest-digest": %q}}}`, classicType, p.Digest)
	layer := describe("application/vnd.dev.cosign.simplesigning.v1+json", []byte(payload))
	layer.Annotations = map[string]string{classicAnnotation: s.sign(payload)}
	return signatureOf(layer, payload, nil)
}

func (s signer) bundle(p *Package, predicate string) signature {
	payload := fmt.Sprintf(`{"predicateType": %q, "subject": [{"digest": {"sha256": %q}}]}`, predicate, hashOf(p.Manifest).Hex)
	content := fmt.Sprintf(`{"dsseEnvelope": {"payload": %q, "payloadType": %q, "signatures": [{"sig": %q}]}}`,
		base64.StdEncoding.EncodeToString([]byte(payload)), statementType, s.sign(fmt.Sprintf("DSSEv1 28 %s %d %s", statementType, len(payload), payload)))
	return signatureOf(describe(bundleType+".v0.3+json", []byte(content)), content, new(describe(types.OCIManifestSchema1, p.Manifest)))
}

func signed(p *Package, signatures ...signature) *Package {
	copied := *p
	copied.signatures = signatures
	return &copied
}

func TestOnlyASignatureOfThisDigestByThisKeyIsValid(t *testing.T) {
	p, other, stranger := built("shop", "1.0.0"), built("shop", "1.0.1"), newSigner()
	for _, s := range []signer{newSigner(), {ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}, {must(rsa.GenerateKey(rand.Reader, minRSABits))}} {
		key := must(ParseKey(append(newSigner().pem(), s.pem()...)))
		invalid := []signature{
			s.classic(other), s.bundle(other, signPredicate), stranger.classic(p), stranger.bundle(p, signPredicate), s.bundle(p, "https://spdx.dev/Document"),
		}
		if err := (&Graph{Packages: []*Package{signed(p, invalid...)}}).Verify(key); !errors.Is(err, ErrUnsigned) {
			t.Errorf("%T: got %v", s.Signer, err)
		}
		for _, valid := range []signature{s.classic(p), s.bundle(p, signPredicate)} {
			succeeds(t, (&Graph{Packages: []*Package{signed(p, append(invalid, valid)...)}}).Verify(key))
		}
	}
	for _, text := range []string{"", "cosign.pub", strings.ReplaceAll(string(stranger.pem()), "PUBLIC", "PRIVATE"), strings.Repeat(string(stranger.pem()), maxKeys+1)} {
		if _, err := ParseKey([]byte(text)); err == nil {
			t.Errorf("%.30q passes for a key", text)
		}
	}
}

func TestEveryPartNeedsASignature(t *testing.T) {
	t.Parallel()
	s, author, site, base, shop := serve(t), newSigner(), newSigner(), built("base", "1.0.0"), built("shop", "1.0.0", "base ^1")
	resolveWith := func(by signer) error {
		_, err := s.client().Resolve(t.Context(), Request{Source: s.source("shop"), Key: by.key()})
		return err
	}
	s.push(base, signed(shop, author.bundle(shop, signPredicate), site.classic(shop)))
	if err := resolveWith(author); !errors.Is(err, ErrUnsigned) || !strings.HasSuffix(err.Error(), ": base 1.0.0 is not signed") {
		t.Errorf("got %v", err)
	}
	s.push(signed(base, site.classic(base)), signed(base, author.classic(base))) // the second keeps the first
	succeeds(t, resolveWith(author))
	succeeds(t, resolveWith(site))

	s.on("/referrers/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	if err := resolveWith(author); !errors.Is(err, ErrUnavailable) {
		t.Errorf("an outage: %v", err)
	}
	s.fault.Store(nil)
	for range budget.PackageSignatures.Default {
		shop = signed(shop, append(shop.signatures, site.bundle(shop, signPredicate))...)
	}
	s.push(shop)
	if err := resolveWith(author); !isOver(err, budget.PackageSignatures) {
		t.Errorf("too many: %v", err)
	}
}

// referrer is what cosign 2 writes with --registry-referrers-mode=oci-1-1.
func (s signer) referrer(of, signs *Package) signature {
	attached := s.classic(signs)
	attached.manifest.Config.MediaType, attached.manifest.Subject = classicReferrerType, new(describe(types.OCIManifestSchema1, of.Manifest))
	attached.raw = must(json.Marshal(attached.manifest))
	return attached
}

func TestAClassicSignatureCanBeAReferrer(t *testing.T) {
	t.Parallel()
	s, author, shop, dir := serve(t), newSigner(), built("shop", "1.0.0"), t.TempDir()
	request := Request{Source: s.source("shop"), Key: author.key()}
	s.push(signed(shop, author.referrer(shop, built("shop", "1.0.1")), newSigner().referrer(shop, shop)))
	_, err := s.client().Resolve(t.Context(), request)
	failsWith(t, err, ErrUnsigned, "has only other signatures")
	s.push(signed(shop, author.referrer(shop, shop)))
	succeeds(t, must(s.client().Resolve(t.Context(), request)).WriteLayout(dir))
	succeeds(t, must(ReadLayout(dir)).Verify(author.key()))
}
