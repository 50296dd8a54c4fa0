package apiserver

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authorization/authorizer"
)

// pathAuthorizer decides which callers may reach which surface, without I/O. What depends on the export is checked later, by access.
type pathAuthorizer struct {
	// monitors may read metrics, profiles and single probes.
	monitors sets.Set[string]
}

var _ authorizer.Authorizer = pathAuthorizer{}

// Authorize implements authorizer.Authorizer. No group is exempt.
func (g pathAuthorizer) Authorize(ctx context.Context, attributes authorizer.Attributes) (authorizer.Decision, string, error) {
	who := callerOf(attributes.GetUser())
	found := routeFrom(ctx)
	if strings.HasPrefix(attributes.GetVerb(), "impersonate") {
		return authorizer.DecisionDeny, "krop doesn't let anyone act as someone else", nil
	}
	if found.surface == surfaceServer {
		return g.server(who, attributes)
	}
	if who == nil {
		return authorizer.DecisionDeny, "authentication is required", nil
	}
	switch found.surface {
	case surfaceExport:
		return export(who, found)
	case surfaceForward:
		return authorizer.DecisionAllow, "kcp decides", nil
	default: // the handler answers why the path was rejected
		return authorizer.DecisionAllow, "nothing is served there", nil
	}
}

func (g pathAuthorizer) server(who *caller, attributes authorizer.Attributes) (authorizer.Decision, string, error) {
	reads := attributes.GetVerb() == strings.ToLower(http.MethodGet) || attributes.GetVerb() == strings.ToLower(http.MethodHead)
	if !attributes.IsResourceRequest() && reads {
		if slices.Contains(publicPaths, attributes.GetPath()) {
			return authorizer.DecisionAllow, "open to all", nil
		}
		if who != nil && monitoring(attributes.GetPath()) && (who.isShard() || g.monitors.Has(who.GetName())) {
			return authorizer.DecisionAllow, "monitoring", nil
		}
	}
	return authorizer.DecisionDeny, "only probes and the version are served here", nil
}

func monitoring(path string) bool {
	return path == "/metrics" || strings.HasPrefix(path, "/debug/pprof/") || strings.HasPrefix(path, "/livez/") || strings.HasPrefix(path, "/readyz/") || strings.HasPrefix(path, "/healthz/")
}

func export(who *caller, found *route) (authorizer.Decision, string, error) {
	switch {
	case who.isShard():
		return authorizer.DecisionAllow, "a shard, which has authorized its user; subject to the export's secret", nil
	case who.trust == trustTicket:
		return authorizer.DecisionAllow, "a ticket for a watch that a shard has authorized", nil
	case who.trust == trustNone: // withTicketLimits answers
		return authorizer.DecisionAllow, "nothing is served for this ticket", nil
	case who.trust != trustUser:
		return authorizer.DecisionDeny, "tokens aren't accepted here", nil
	case found.wildcard():
		return authorizer.DecisionDeny, "only shards may read across logical clusters", nil
	default:
		return authorizer.DecisionAllow, "subject to review in the workspace", nil
	}
}
