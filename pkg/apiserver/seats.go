package apiserver

import (
	"context"
	"net/http"
	"path"

	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/budget/seats"
)

// holdsSeat says whether a request occupies its shard until krop has answered. kcp exempts those for all clusters.
func holdsSeat(r *http.Request) bool {
	return callerFrom(r.Context()).isShard() && !routeFrom(r.Context()).wildcard()
}

// originOf goes by the end of the user agent. A user who sends one of these gets another share of the seats, within the same budget.
func originOf(r *http.Request) seats.Origin {
	switch path.Base(r.UserAgent()) {
	case path.Base(collectorAgent), "kube-namespace-controller":
		return seats.Kcp
	case "apiexport-virtual-workspace", "krop":
		return seats.Parent
	default:
		return seats.User
	}
}

// workOf describes a request to the shards' budget.
func (f *fairness) workOf(r *http.Request, info *request.RequestInfo) seats.Work {
	found := routeFrom(r.Context())
	work := seats.Work{Tenant: found.cluster, Origin: originOf(r), Rank: seats.Read}
	if !info.IsResourceRequest || info.Verb == "list" || info.Verb == "watch" {
		return work
	}
	height := f.height(found.export)
	if info.Verb != "get" {
		work.Writes = objectsOf(info)
	}
	if isUsage := height < 0 && info.Resource == "usages"; info.Verb != "get" && !isUsage { // a Usage may be a child, and has none
		work.Rank = seats.Write(height)
	}
	return work
}

func objectsOf(info *request.RequestInfo) seats.Objects {
	return seats.Objects{Group: info.APIGroup, Resource: info.Resource, Namespace: info.Namespace, Name: info.Name}
}

// admit takes the seat that the request holds on its shard, if any. release may be called more than once.
func (f *fairness) admit(r *http.Request, work seats.Work) (release func(), err error) {
	if !holdsSeat(r) {
		return func() {}, nil
	}
	return f.seats.Admit(work)
}

type endKey struct{}

// withEnd lets the budget end a watch.
func withEnd(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancel(ctx)
	return context.WithValue(ctx, endKey{}, end), end
}

func endFrom(ctx context.Context) context.CancelFunc { return ctx.Value(endKey{}).(context.CancelFunc) }
