package artifact

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// bundleType begins the media types of Sigstore's bundles, which cosign 3 attaches as referrers.
	bundleType = "application/vnd.dev.sigstore.bundle"
	// emptyType is what registries list as the type of a referrer if they only look at its config.
	emptyType = "application/vnd.oci.empty.v1+json"
	// classicReferrerType is that of the referrers of cosign 2, and payloadType that of their layers.
	classicReferrerType = "application/vnd.dev.cosign.artifact.sig.v1+json"
	payloadType         = "application/vnd.dev.cosign.simplesigning.v1+json"
	// classicSuffix ends the tag under which cosign 2 keeps all signatures of a digest.
	classicSuffix = ".sig"
	// maxSignatureBytes holds a bundle with certificates and a log's proof several times. Larger bundles are attestations.
	maxSignatureBytes = 64 << 10
)

// image is a manifest with the blobs that it names.
type image struct {
	raw      []byte
	manifest *v1.Manifest
	blobs    map[v1.Hash][]byte
}

// signature is a manifest of cosign: a referrer with a bundle, or a classic one with a layer for each signature, as a referrer or under a tag.
type signature struct{ image }

func (s signature) isTagged() bool { return s.manifest.Subject == nil }

func isBundle(layer v1.Descriptor) bool {
	return strings.HasPrefix(string(layer.MediaType), bundleType)
}

func isPayload(layer v1.Descriptor) bool { return layer.MediaType == payloadType }

func blobsOf(manifest *v1.Manifest) []v1.Descriptor {
	return append([]v1.Descriptor{manifest.Config}, manifest.Layers...)
}

// errNoSignature is for a referrer of another kind.
var errNoSignature = errors.New("not a signature")

// readSignature gets the blobs of a manifest.
func readSignature(raw []byte, blob getter) (signature, error) {
	manifest, err := v1.ParseManifest(bytes.NewReader(raw))
	if err != nil {
		return signature{}, damaged("the manifest of a signature can't be read")
	}
	s := signature{image{raw: raw, manifest: manifest, blobs: map[v1.Hash][]byte{}}}
	if !s.isTagged() && !slices.ContainsFunc(manifest.Layers, isPayload) && (len(manifest.Layers) != 1 || !isBundle(manifest.Layers[0])) {
		return s, errNoSignature
	}
	if err := (budget.Limits{}).Check(budget.PackageSignatures, len(manifest.Layers)); err != nil {
		return s, err
	}
	for _, described := range blobsOf(manifest) {
		if described.Size > maxSignatureBytes {
			return s, errNoSignature
		}
		if s.blobs[described.Digest] == nil {
			if s.blobs[described.Digest], err = blob(described); err != nil {
				return s, err
			}
		}
	}
	return s, nil
}

// signatures downloads those of all formats.
func (r *repository) signatures(ctx context.Context, digest string) (found []signature, err error) {
	referrers, err := r.referrers(ctx, digest)
	if err != nil {
		return nil, err
	}
	var references []string
	for _, referrer := range referrers {
		if kind := referrer.ArtifactType; strings.HasPrefix(kind, bundleType) || kind == classicReferrerType || kind == emptyType || kind == "" {
			references = append(references, referrer.Digest.String())
		}
	}
	if err := (budget.Limits{}).Check(budget.PackageSignatures, len(references)); err != nil {
		return nil, err
	}
	for _, reference := range append(references, tagOf(digest)+classicSuffix) {
		var s signature
		raw, err := r.manifest(ctx, reference)
		if err == nil {
			s, err = readSignature(raw, func(described v1.Descriptor) ([]byte, error) { return r.blob(ctx, described) })
		}
		switch {
		case errors.Is(err, resolve.ErrNotFound), errors.Is(err, errNoSignature), errors.Is(err, ErrDamaged): // another one may be valid
		case err != nil:
			return nil, err
		case s.isTagged() != resolve.IsDigest(reference):
			found = append(found, s)
		}
	}
	return found, nil
}

// Signatures is the number of signatures that were read with the package, by whichever key.
func (p *Package) Signatures() (count int) {
	for _, s := range p.signatures {
		count += len(s.manifest.Layers)
	}
	return count
}
