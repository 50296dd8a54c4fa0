package operations

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/internal/api/operationplan"
	"go.opendefense.cloud/krop/pkg/budget"
)

// Whoever may read runs need not be allowed to read Secrets. This file keeps their values out of runs.

// minSecretLength keeps values such as a port or "admin" from being replaced all over a message.
const minSecretLength = 6

// keys are those of one Operation.
type keys struct {
	answers cipher.AEAD
	values  []byte
}

func newKeys(secret string, op string) (*keys, error) {
	derived, err := hkdf.Key(sha256.New, []byte(secret), nil, op, 2*sha256.Size)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived[:sha256.Size])
	if err != nil {
		return nil, err
	}
	answers, err := cipher.NewGCMWithRandomNonce(block)
	return &keys{answers: answers, values: derived[sha256.Size:]}, err
}

// seal encrypts the objects of a run. They stay inside the run, so encryption at rest covers them too.
func (k *keys) seal(run string, objects []*unstructured.Unstructured, limits budget.Limits) ([]byte, error) {
	plain, err := json.Marshal(objects)
	if err != nil {
		return nil, err
	}
	if err := limits.Check(budget.RunObjectBytes, len(plain)); err != nil {
		return nil, err
	}
	return k.answers.Seal(nil, nil, plain, []byte(run)), nil
}

func (k *keys) open(run string, sealed []byte) (objects []*unstructured.Unstructured, _ error) {
	plain, err := k.answers.Open(nil, nil, sealed, []byte(run))
	if err != nil {
		return nil, errors.New("the stored answer can't be decrypted")
	}
	return objects, utiljson.Unmarshal(plain, &objects)
}

// hash identifies a text. Nobody can find the text by trying, since the hash has a key.
func (k *keys) hash(text string) string {
	mac := hmac.New(sha256.New, k.values)
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil)[:sha256.Size/2])
}

// redaction has the values of the Secrets that a run has read or is to write, longest first.
type redaction []string

func (r *redaction) add(objects ...*unstructured.Unstructured) {
	for _, object := range objects {
		for _, value := range operationplan.DataOf(object) {
			if len(value) >= minSecretLength {
				*r = append(*r, string(value), base64.StdEncoding.EncodeToString(value))
			}
		}
	}
	slices.SortFunc(*r, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
}

func (r *redaction) text(text string) string {
	for _, secret := range *r {
		text = strings.ReplaceAll(text, secret, "(secret)")
	}
	return text
}

// value replaces the secrets in a JSON value, in place.
func (r *redaction) value(value any) any {
	switch typed := value.(type) {
	case string:
		return r.text(typed)
	case []any:
		for i := range typed {
			typed[i] = r.value(typed[i])
		}
	case map[string]any:
		for key := range typed {
			typed[key] = r.value(typed[key])
		}
	}
	return value
}
