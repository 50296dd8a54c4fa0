package apiserver

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	netutils "k8s.io/utils/net"

	"go.opendefense.cloud/krop/internal/api/wire"
	"go.opendefense.cloud/krop/internal/storage/tickets"
)

// isSameOrigin says whether a value of --watch-redirect leaves clients at the address at which they reach kcp.
func isSameOrigin(value string) bool {
	return value == wire.RedirectSameOrigin || value == wire.RedirectSameOriginUnchecked
}

// redirector sends watches around the shard that has authorized them. A shard counts each watch that it forwards as a running request.
type redirector struct {
	to      string         // the value of --watch-redirect
	tickets *tickets.Store // may be nil
}

func validateWatchRedirect(value string) error {
	if value != "" && !isSameOrigin(value) && (address("watch-redirect", value) != nil || !canBeDialed(value) || strings.ContainsAny(value, "?#")) {
		return fmt.Errorf("--watch-redirect: %q is neither %s, %s nor an address like https://host:port", value, wire.RedirectSameOrigin, wire.RedirectSameOriginUnchecked)
	}
	return nil
}

func canBeDialed(address string) bool {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Hostname() == "" {
		return false
	}
	_, err = netutils.ParsePort(cmp.Or(parsed.Port(), "443"), false)
	return err == nil
}

// redirect answers a watch with a ticket. If it returns false, it has sent nothing, and the watch is to be served.
func (d redirector) redirect(w http.ResponseWriter, r *http.Request) bool {
	if !d.applies(r) {
		return false
	}
	switch reaches, known := d.isWithinReach(r); {
	case !known && d.to == wire.RedirectSameOrigin: // with the other values, the administrator vouches for all clients
		w.Header().Set(wire.HeaderUnknownOrigin, "true")
		return false
	case known && !reaches:
		return false
	}
	ticket, err := d.tickets.Issue(r.Context(), useOf(r, callerFrom(r.Context())))
	if err != nil {
		watchTickets.WithLabelValues(ticketFailed).Inc()
		return false
	}
	watchTickets.WithLabelValues(ticketIssued).Inc()
	location := routeFrom(r.Context()).path + "?"
	if !isSameOrigin(d.to) {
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
	}
	return followsRedirects(r.UserAgent(), isSameOrigin(d.to))
}

// isWithinReach says whether the client can reach the new address. The shard, its router and each proxy before them add their
// caller to X-Forwarded-For. After v0.32, a shard drops that header instead, so that nothing is known.
func (d redirector) isWithinReach(r *http.Request) (reaches, known bool) {
	callers := strings.FieldsFunc(strings.Join(r.Header.Values("X-Forwarded-For"), ","), func(c rune) bool { return c == ',' })
	expected := 1
	if callerFrom(r.Context()).viaRouter {
		expected++
	}
	if len(callers) < expected {
		return false, false
	}
	if isSameOrigin(d.to) {
		if expected++; len(callers) < expected { // its origin is the shard, not a front-proxy
			return false, true
		}
	}
	// kubectl proxy may put the workspace before each path, and its clients don't know kcp's CA.
	hasLocalProxy := len(callers) > expected && net.ParseIP(strings.TrimSpace(callers[0])).IsLoopback()
	return !hasLocalProxy, true
}
