package artifact

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	classicAnnotation = "dev.cosignproject.cosign/signature"
	classicType       = "cosign container image signature"
	statementType     = "application/vnd.in-toto+json"
	// signPredicate tells a signature from an attestation, such as the report of a scanner, which approves of nothing.
	signPredicate = "https://sigstore.dev/cosign/sign/v1"

	// maxKeys and maxRSABits bound the time to verify a package.
	maxKeys    = 10
	minRSABits = 2048
	maxRSABits = 8192
)

// Key verifies signatures of cosign. It asks no transparency log.
type Key struct{ public []crypto.PublicKey }

// ParseKey reads public keys in PEM, such as cosign.pub. A signature of any of them is valid.
func ParseKey(content []byte) (*Key, error) {
	key := &Key{}
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil || block.Type != "PUBLIC KEY" {
			return nil, errors.New("expected only blocks of PUBLIC KEY, as in cosign.pub: no private key or certificate")
		}
		if !isSupported(public) {
			return nil, fmt.Errorf("expected a key of ECDSA, Ed25519, or RSA with %d to %d bits", minRSABits, maxRSABits)
		}
		key.public = append(key.public, public)
	}
	if len(key.public) == 0 || len(key.public) > maxKeys {
		return nil, fmt.Errorf("expected 1 to %d public keys in PEM, as in cosign.pub", maxKeys)
	}
	return key, nil
}

func isSupported(public crypto.PublicKey) bool {
	switch public := public.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return true
	case *rsa.PublicKey:
		return public.N.BitLen() >= minRSABits && public.N.BitLen() <= maxRSABits
	default:
		return false
	}
}

// Verify fails with ErrUnsigned unless the key has signed every package. A nil key accepts all.
func (g *Graph) Verify(key *Key) error {
	var unsigned []string
	for _, p := range g.Packages {
		if key == nil || slices.ContainsFunc(p.signatures, func(s signature) bool { return key.accepts(s, p.Digest) }) {
			continue
		}
		if len(p.signatures) == 0 {
			unsigned = append(unsigned, p.String()+" is not signed")
		} else {
			unsigned = append(unsigned, p.String()+" has only other signatures")
		}
	}
	if len(unsigned) > 0 {
		return fmt.Errorf("%w: %s", ErrUnsigned, strings.Join(unsigned, ", "))
	}
	return nil
}

func (k *Key) accepts(s signature, digest string) bool {
	return slices.ContainsFunc(s.manifest.Layers, func(layer v1.Descriptor) bool {
		if !isBundle(layer) {
			return k.acceptsClassic(s.blobs[layer.Digest], layer.Annotations[classicAnnotation], digest)
		}
		return k.acceptsBundle(s.blobs[layer.Digest], digest)
	})
}

// acceptsClassic ignores the repository in the payload, as cosign does: a copy in another registry stays valid.
func (k *Key) acceptsClassic(payload []byte, encoded, digest string) bool {
	var claim struct {
		Critical struct {
			Type  string `json:"type"`
			Image struct {
				Digest string `json:"docker-manifest-digest"`
			} `json:"image"`
		} `json:"critical"`
	}
	signed, err := base64.StdEncoding.DecodeString(encoded)
	return err == nil && json.Unmarshal(payload, &claim) == nil &&
		claim.Critical.Type == classicType && claim.Critical.Image.Digest == digest && k.signed(payload, signed)
}

// acceptsBundle checks a DSSE envelope with an in-toto statement about the digest.
func (k *Key) acceptsBundle(content []byte, digest string) bool {
	var bundle struct {
		Envelope struct {
			Payload    []byte `json:"payload"`
			Type       string `json:"payloadType"`
			Signatures []struct {
				Sig []byte `json:"sig"`
			} `json:"signatures"`
		} `json:"dsseEnvelope"`
	}
	type subject struct {
		Digest map[string]string `json:"digest"`
	}
	var statement struct {
		Predicate string    `json:"predicateType"`
		Subjects  []subject `json:"subject"`
	}
	envelope := &bundle.Envelope
	if json.Unmarshal(content, &bundle) != nil || envelope.Type != statementType || len(envelope.Signatures) != 1 ||
		json.Unmarshal(envelope.Payload, &statement) != nil || statement.Predicate != signPredicate {
		return false
	}
	message := fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(envelope.Type), envelope.Type, len(envelope.Payload), envelope.Payload)
	return slices.ContainsFunc(statement.Subjects, func(s subject) bool { return "sha256:"+s.Digest["sha256"] == digest }) &&
		k.signed(message, envelope.Signatures[0].Sig)
}

// signed tries each hash that a version of cosign uses with such a key.
func (k *Key) signed(message, signed []byte) bool {
	short, medium, long := sha256.Sum256(message), sha512.Sum384(message), sha512.Sum512(message)
	return slices.ContainsFunc(k.public, func(public crypto.PublicKey) bool {
		switch public := public.(type) {
		case *ecdsa.PublicKey:
			bits := public.Params().BitSize
			return ecdsa.VerifyASN1(public, short[:], signed) ||
				bits == 384 && ecdsa.VerifyASN1(public, medium[:], signed) || bits == 521 && ecdsa.VerifyASN1(public, long[:], signed)
		case *rsa.PublicKey:
			return rsa.VerifyPKCS1v15(public, crypto.SHA256, short[:], signed) == nil
		case ed25519.PublicKey:
			return ed25519.Verify(public, message, signed) || ed25519.VerifyWithOptions(public, long[:], signed, &ed25519.Options{Hash: crypto.SHA512}) == nil
		default:
			return false
		}
	})
}
