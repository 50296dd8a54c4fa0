package etcdtest

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// Run starts an etcd that ends with the test.
func Run(t *testing.T) *embed.Etcd {
	t.Helper()
	etcd, err := Start(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(etcd.Close)
	return etcd
}

// Client returns a client that is closed with the test.
func Client(t *testing.T, etcd *embed.Etcd) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{URL(etcd)},
		Logger:    zap.NewNop(), // it warns of every call that ends with the test
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// Intercept sends the calls of a backend's client through kv and watcher. Call it before the backend has a store.
// The backend's compactor already uses the inner client, so that one is copied and not changed.
func Intercept(client *kubernetes.Client, kv clientv3.KV, watcher clientv3.Watcher) {
	inner := *client.Client
	inner.KV, inner.Watcher = kv, watcher
	client.Client = &inner
}
