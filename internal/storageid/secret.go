package storageid

import (
	"context"
	"crypto/rand"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Secret is a random text that all replicas share. The first one that asks for it stores it under the key.
func Secret(ctx context.Context, client *clientv3.Client, key string) (string, error) {
	secret, err := readOrCreate(ctx, client, key, rand.Text())
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", key, err)
	}
	return secret, nil
}
