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
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/pkg/engine"
)

// Whoever may read runs need not be allowed to read Secrets. This file keeps their values out of runs.

const (
	// maxAnswerBytes leaves room in etcd for base64, and for the rest of the run.
	maxAnswerBytes = 512 << 10
	// minSecretLength keeps values such as a port or "admin" from being replaced all over a message.
	minSecretLength = 6
	// shortHashBytes keeps the names of millions of objects apart.
	shortHashBytes = 6
)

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
func (k *keys) seal(run string, objects []*unstructured.Unstructured) ([]byte, error) {
	plain, err := json.Marshal(objects)
	if err != nil {
		return nil, err
	}
	if len(plain) > maxAnswerBytes {
		return nil, fmt.Errorf("the returned objects have %d bytes, and a run can store %d", len(plain), maxAnswerBytes)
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

func shortHash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:shortHashBytes])
}

// dataOf decodes the values of a Secret. Other objects have none.
func dataOf(object *unstructured.Unstructured) map[string][]byte {
	if object == nil || object.GroupVersionKind() != secretKind {
		return nil
	}
	encoded, _ := engine.WithData(object).Object["data"].(map[string]any)
	data := make(map[string][]byte, len(encoded))
	for key, value := range encoded {
		text := fmt.Sprint(value)
		decoded, err := base64.StdEncoding.DecodeString(text)
		if data[key] = decoded; err != nil { // a function has forgotten to encode it
			data[key] = []byte(text)
		}
	}
	return data
}

// redaction has the values of the Secrets that a run has read or is to write, longest first.
type redaction []string

func (r *redaction) add(objects ...*unstructured.Unstructured) {
	for _, object := range objects {
		for _, value := range dataOf(object) {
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
