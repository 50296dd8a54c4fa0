package server

import (
	"context"
	"path"

	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/storage/follow"
)

// reservationsFolder is where etcd has the names of Secrets and external objects that consumers have reserved.
const reservationsFolder = "reserved-secrets"

// reservationsOf returns those records, and what has to run while they are used.
func reservationsOf(storage *Storage) (*reservation.Recent, func(context.Context)) {
	follower := follow.New(storage.Client().Client, path.Join(storage.Prefix(), reservationsFolder))
	records := reservation.NewRecent(storage.Values(reservationsFolder), follower.CatchUp)
	observe := func(_ context.Context, key string, event *clientv3.Event) { records.Observe(key, event.Kv.Value) }
	begin := func(context.Context, int64) error {
		records.Missed()
		return nil
	}
	return records, func(ctx context.Context) { follower.Run(ctx, follow.Reader{Load: begin, Observe: observe}) }
}
