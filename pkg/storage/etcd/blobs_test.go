package etcd

import (
	"bytes"
	"crypto/aes"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/storage/value"
	aestransformer "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
)

type forAllResources struct{ value.Transformer }

func (f forAllResources) TransformerForResource(schema.GroupResource) value.Transformer { return f }

func TestBlobsAreEncryptedAndGetANewKey(t *testing.T) {
	withKeys := func(letters ...string) *Backend {
		var keys []value.PrefixTransformer
		for _, letter := range letters {
			block, err := aes.NewCipher([]byte(strings.Repeat(letter, 32)))
			noError(t, err)
			gcm, err := aestransformer.NewGCMTransformer(block)
			noError(t, err)
			keys = append(keys, value.PrefixTransformer{Prefix: []byte("k8s:enc:aesgcm:v1:" + letter + ":"), Transformer: gcm})
		}
		return &Backend{client: shared.client, prefix: "/blobs", encryption: forAllResources{value.NewPrefixTransformers(nil, keys...)}}
	}
	ctx, key, document := t.Context(), BlobKey{Owner: "provider", Name: "sha256:00"}, []byte(`{"text":"confidential"}`)
	blobsOf := func(b *Backend) *Blobs {
		return b.Blobs("home", schema.GroupResource{Group: "example.org", Resource: "texts"})
	}
	blobs := blobsOf(withKeys("a"))
	noError(t, blobs.Put(ctx, key, document))
	if stored, _, err := blobs.values.Get(ctx, key.path()); err != nil || len(stored) == 0 || bytes.Contains(stored, []byte("confidential")) {
		t.Fatalf("stored: %q, %v", stored, err)
	}

	noError(t, withKeys("b", "a").RewriteStale(ctx))
	if got, err := blobsOf(withKeys("b")).Get(ctx, key); err != nil || !bytes.Equal(got, document) {
		t.Errorf("with only the new key: %q, %v", got, err)
	}
	if got, err := blobs.Get(ctx, BlobKey{Owner: "other", Name: key.Name}); got != nil || err != nil {
		t.Errorf("another workspace has %q, %v", got, err)
	}
}
