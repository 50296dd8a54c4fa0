package operations

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const (
	// secretResource is the resource under which encryption at rest covers the root secret. It is not served.
	secretResource = "operationsecrets"
	// plainSecret, below the prefix, is where older data has the secret, unencrypted.
	plainSecret = "operation-secret"
)

// storedSecret is an object, since `krop check` decodes all that has the key of one.
type storedSecret struct {
	Secret string `json:"secret"`
}

// rootSecret returns the random text from which the keys of all Operations are derived. The first replica that needs it stores it.
func (c *Controller) rootSecret(ctx context.Context) (string, error) {
	home, older := c.Export.Cluster, c.Storage.Values("")
	blobs, key := c.Storage.Blobs(home, v1alpha1.GroupVersion.WithResource(secretResource).GroupResource()), etcd.BlobKey{Owner: home, Name: "root"}
	plain, version, err := older.Get(ctx, plainSecret)
	if err != nil {
		return "", err
	}
	document, err := blobs.Get(ctx, key) // etcd may be full, and reject writes
	if err == nil && document == nil {
		document, _ = json.Marshal(storedSecret{cmp.Or(string(plain), rand.Text())}) // it has only a text
		document, err = blobs.PutIfAbsent(ctx, key, document)
	}
	if err != nil {
		return "", err
	}
	var stored storedSecret
	if json.Unmarshal(document, &stored) != nil || stored.Secret == "" {
		return "", errors.New("the stored secret of operations is damaged")
	}
	if plain != nil {
		err = older.Delete(ctx, plainSecret, version)
	}
	return stored.Secret, err
}
