package apiserver

import (
	"fmt"
	"net/http"
	"strings"

	"go.opendefense.cloud/krop/internal/storage/tickets"
)

// sameOrigin is the value of --watch-redirect if users reach krop at the address at which they reach kcp.
const sameOrigin = "same-origin"

// redirector sends watches around the shard that has authorized them. A shard counts each watch that it forwards as a running request.
type redirector struct {
	to      string         // the value of --watch-redirect
	tickets *tickets.Store // may be nil
}

func validateWatchRedirect(value string) error {
	if value != sameOrigin && (address("watch-redirect", value) != nil || strings.ContainsAny(value, "?#")) {
		return fmt.Errorf("--watch-redirect: %q is neither %s nor an address like https://host:port", value, sameOrigin)
	}
	return nil
}

// redirect answers a watch with a ticket. If it returns false, it has written nothing, and the watch is to be served.
func (d redirector) redirect(w http.ResponseWriter, r *http.Request) bool {
	if !d.applies(r) {
		return false
	}
	ticket, err := d.tickets.Issue(r.Context(), useOf(r, callerFrom(r.Context())))
	if err != nil {
		watchTickets.WithLabelValues(ticketFailed).Inc()
		return false
	}
	watchTickets.WithLabelValues(ticketIssued).Inc()
	location := routeFrom(r.Context()).path + "?"
	if d.to != sameOrigin {
		location = strings.TrimRight(d.to, "/") + location
	}
	if query := r.URL.Query().Encode(); query != "" {
		location += query + "&"
	}
	w.Header().Set("Location", location+ticketParameter+"="+string(ticket))
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusTemporaryRedirect) // http.Redirect would repeat the ticket in a body, which clients quote in errors
	return true
}

func (d redirector) applies(r *http.Request) bool {
	found := routeFrom(r.Context())
	switch {
	case d.to == "" || d.tickets == nil:
		return false
	case !callerFrom(r.Context()).isShard() || found.wildcard() || found.ticket != nil:
		return false
	case r.Method != http.MethodGet || r.Header.Get("Upgrade") != "":
		return false
	case d.to == sameOrigin && !passedFrontProxy(r): // its origin is the shard
		return false
	}
	return followsRedirects(r.UserAgent(), d.to == sameOrigin)
}

// passedFrontProxy says that a proxy is between the client and the shard. Each of kcp's proxies adds one address to the header.
func passedFrontProxy(r *http.Request) bool {
	besideShard := strings.Count(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	if callerFrom(r.Context()).viaRouter {
		besideShard--
	}
	return besideShard > 0
}
