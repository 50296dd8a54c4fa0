package apiserver

import (
	"context"
	"net/http"

	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/storage/members"
)

// withStorage sends requests for objects away while this replica can't reach etcd, and ends its watches and streams, which would stay silent.
//
// A shard keeps its connection when the replica becomes unready. So the answer closes that, and the next one may lead to another replica.
// It is not done to share the load: the GOAWAY of HTTP/2 fails the writes that kcp's proxy has just sent, and can't send again.
func withStorage(handler http.Handler, whileReachable func() context.Context) http.Handler {
	if whileReachable == nil {
		return handler
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, found := request.RequestInfoFrom(r.Context())
		if !found || !info.IsResourceRequest {
			handler.ServeHTTP(w, r)
			return
		}
		reachable := whileReachable()
		if reachable.Err() != nil {
			w.Header().Set("Connection", "close")
			writeStatus(w, r, unavailable(members.ErrUnreachable.Error()))
			return
		}
		if staysOpen(r, info) {
			ctx, end := context.WithCancel(r.Context())
			defer end()
			defer context.AfterFunc(reachable, end)()
			r = r.WithContext(ctx)
		}
		handler.ServeHTTP(w, r)
	})
}
