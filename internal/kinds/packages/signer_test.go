package packages

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"k8s.io/client-go/transport"
)

// signer returns a public key, and a function that signs a package in cosign's classic format.
func (s *setup) signer() (key string, sign func(name, digest string)) {
	public, private, err := ed25519.GenerateKey(nil)
	s.must(err)
	encoded, err := x509.MarshalPKIXPublicKey(public)
	s.must(err)
	trusting, err := transport.TLSConfigFor(&transport.Config{TLS: transport.TLSConfig{CAData: []byte(s.ca)}})
	s.must(err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: encoded})), func(of, digest string) {
		payload := fmt.Appendf(nil, `{"critical": {"type": "cosign container image signature", "image": {"docker-manifest-digest": %q}}}`, digest)
		image, err := mutate.Append(mutate.MediaType(empty.Image, types.OCIManifestSchema1), mutate.Addendum{
			Layer:       static.NewLayer(payload, "application/vnd.dev.cosign.simplesigning.v1+json"),
			Annotations: map[string]string{"dev.cosignproject.cosign/signature": base64.StdEncoding.EncodeToString(ed25519.Sign(private, payload))},
		})
		s.must(err)
		tag, err := name.NewTag(s.host + "/team/" + of + ":" + strings.Replace(digest, ":", "-", 1) + ".sig")
		s.must(err)
		s.must(remote.Write(tag, image, remote.WithTransport(&http.Transport{TLSClientConfig: trusting, DisableKeepAlives: true})))
	}
}
