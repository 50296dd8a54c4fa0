package apiserver

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	netutils "k8s.io/utils/net"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
)

// redirector sends watches around the shard that has authorized them. A shard counts each watch that it forwards as a running request.
type redirector struct {
	to      string         // the value of --watch-redirect
	tickets *tickets.Store // may be nil
	kcp     Kcp
}

// isSameOrigin says that clients stay at the address at which they reach kcp.
func (d redirector) isSameOrigin() bool { return d.to == wire.RedirectSameOrigin }

func validateWatchRedirect(value string) error {
	if value != "" && value != wire.RedirectSameOrigin && (address("watch-redirect", value) != nil || !canBeDialed(value) || strings.ContainsAny(value, "?#")) {
		return fmt.Errorf("--watch-redirect: %q is neither %s nor an address like https://host:port", value, wire.RedirectSameOrigin)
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
	if !d.applies(r) || !d.isWithinReach(r) {
		return false
	}
	ticket, err := d.tickets.Issue(r.Context(), useOf(r, callerFrom(r.Context())))
	if err != nil {
		watchTickets.WithLabelValues(ticketFailed).Inc()
		return false
	}
	watchTickets.WithLabelValues(ticketIssued).Inc()
	location := routeFrom(r.Context()).path + "?"
	if !d.isSameOrigin() {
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
	case d.to == "" || d.tickets == nil || !d.kcp.PassesRedirects():
		return false
	case !callerFrom(r.Context()).isShard() || found.wildcard() || found.ticket != nil:
		return false
	case r.Method != http.MethodGet || r.Header.Get("Upgrade") != "":
		return false
	}
	return followsRedirects(r.UserAgent(), d.isSameOrigin())
}

// isWithinReach says whether the client can reach the new address. The shard, its router and each proxy before them add their
// caller to X-Forwarded-For.
func (d redirector) isWithinReach(r *http.Request) bool {
	callers := strings.FieldsFunc(strings.Join(r.Header.Values("X-Forwarded-For"), ","), func(c rune) bool { return c == ',' })
	expected := 1
	if callerFrom(r.Context()).viaRouter {
		expected++
	}
	if d.isSameOrigin() {
		if expected++; len(callers) < expected { // its origin is the shard, not a front-proxy
			return false
		}
	}
	// kubectl proxy may put the workspace before each path, and its clients don't know kcp's CA.
	hasLocalProxy := len(callers) > expected && net.ParseIP(strings.TrimSpace(callers[0])).IsLoopback()
	return !hasLocalProxy
}
