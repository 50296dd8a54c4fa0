package wire

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"
)

// SecretSegment follows the export's name in the address for shards, and is followed by the export's Secret.
const SecretSegment = "secret"

// Secret is the part of an export's address that only its endpoint slice has. A shard vouches for the export that it has resolved, but
// goes wherever that export's slice says, and tenants write slices. So only the secret shows which export a shard asks for.
type Secret string

// NoSecret is that of the addresses which earlier releases have published.
const NoSecret Secret = ""

var secretInPath = regexp.MustCompile(`/` + SecretSegment + `/([0-9a-f]{8}[A-Z2-7]{26,})`)

// NewSecret makes one for an export with this value of v1alpha1.AnnotationRenewAddress.
func NewSecret(renewal string) Secret { return Secret(renewalMark(renewal) + rand.Text()) }

// IsFor says that the secret was made for this value. So the slice itself shows whether a renewal has been done.
func (s Secret) IsFor(renewal string) bool { return strings.HasPrefix(string(s), renewalMark(renewal)) }

func renewalMark(renewal string) string {
	sum := sha256.Sum256([]byte(renewal))
	return hex.EncodeToString(sum[:4])
}

// After completes an address that ends with the export's name.
func (s Secret) After(address string) string {
	if s == NoSecret {
		return address
	}
	return address + "/" + SecretSegment + "/" + string(s)
}

// SecretIn finds the secret of an address.
func SecretIn(address string) Secret {
	if found := secretInPath.FindStringSubmatch(address); found != nil {
		return Secret(found[1])
	}
	return NoSecret
}

// HideSecrets is for text that may quote an address. It keeps the length, so that protobuf stays valid.
func HideSecrets(text string) string {
	return secretInPath.ReplaceAllStringFunc(text, func(found string) string {
		const before = "/" + SecretSegment + "/"
		return before + strings.Repeat("x", len(found)-len(before))
	})
}
