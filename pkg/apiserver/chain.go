package apiserver

import (
	"net/http"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/filters"
)

// surfaces are the handlers at the end of the chain.
type surfaces struct {
	export    http.Handler
	forwarder *forwarder // nil: nothing is forwarded
}

// buildHandlerChain is the default chain with withRoute before it, and the handlers of all surfaces behind it.
func (s surfaces) buildHandlerChain(server http.Handler, config *genericapiserver.Config) http.Handler {
	return withRoute(genericapiserver.DefaultBuildHandlerChain(s.dispatch(server), config))
}

func (s surfaces) dispatch(server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch found := routeFrom(r.Context()); {
		case found.surface == surfaceExport:
			s.export.ServeHTTP(w, r)
		case found.surface == surfaceServer:
			server.ServeHTTP(w, r)
		case found.surface == surfaceForward && s.forwarder != nil:
			s.forwarder.ServeHTTP(w, r)
		case found.surface == surfaceForward:
			writeStatus(w, r, notFound("no such virtual workspace"))
		default:
			writeStatus(w, r, found.rejection)
		}
	})
}

// longRunning requests have no time limit: watches, streams, and whatever is forwarded, which kcp limits.
func longRunning() request.LongRunningRequestCheck {
	watches := filters.BasicLongRunningRequestCheck(sets.NewString("watch"), sets.NewString())
	return func(r *http.Request, info *request.RequestInfo) bool {
		return routeFrom(r.Context()).surface == surfaceForward || watches(r, info) || isStream(r, info)
	}
}
