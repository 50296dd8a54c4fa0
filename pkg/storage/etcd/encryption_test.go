package etcd

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestRewriteUndoesNoLaterWrite(t *testing.T) {
	ctx, values := t.Context(), shared.Values("rewritten")
	key := values.key("one")
	for want, later := range map[string]clientv3.Op{"later": clientv3.OpPut(key, "later"), "": clientv3.OpDelete(key)} {
		noError(t, values.Put(ctx, "one", []byte("earlier")))
		read, err := shared.client.KV.Get(ctx, key)
		noError(t, err)
		_, err = shared.client.KV.Do(ctx, later)
		noError(t, err)
		noError(t, shared.rewrite(ctx, schema.GroupResource{}, read.Kvs[0], read.Kvs[0].Value))
		if got, _, err := values.Get(ctx, "one"); err != nil || string(got) != want {
			t.Errorf("stored: %q, %v; want %q", got, err, want)
		}
	}
}
