package operations

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

// Whoever may read runs need not be allowed to read Secrets. This file keeps their values out of runs.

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

// redactOutput replaces the secrets in a JSON value, in place.
func redactOutput(r *redact.Redactor, value any) any {
	switch typed := value.(type) {
	case string:
		return r.Text(typed)
	case []any:
		for i := range typed {
			typed[i] = redactOutput(r, typed[i])
		}
	case map[string]any:
		for key := range typed {
			typed[key] = redactOutput(r, typed[key])
		}
	}
	return value
}
