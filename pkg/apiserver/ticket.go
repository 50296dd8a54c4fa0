package apiserver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/storage/tickets"
)

const (
	// ticketParameter has the ticket in the query of a redirected watch.
	ticketParameter = "ticket"
	// ticketUser is the name of a caller who has a ticket and no other credentials that krop can verify.
	ticketUser = "system:krop:watch-ticket"
)

// takeTicket removes the ticket from the request and its URL, which must be copies. It returns nil if there is none.
func takeTicket(r *http.Request) (ticket *tickets.Ticket) {
	kept := slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), func(pair string) bool {
		escaped, value, _ := strings.Cut(pair, "=") // url.ParseQuery would overlook a ticket with a malformed end
		if name, err := url.QueryUnescape(escaped); err != nil || name != ticketParameter {
			return false
		}
		ticket = new(tickets.Ticket(value))
		return true
	})
	if ticket != nil {
		r.URL.RawQuery = strings.Join(kept, "&")
		path, _, _ := strings.Cut(r.RequestURI, "?")
		r.RequestURI = path + "?" + r.URL.RawQuery
	}
	return ticket
}

// useOf describes a watch, alike before and after the redirect. Clients may escape the query anew. who may be nil.
func useOf(r *http.Request, who *caller) tickets.Use {
	use := tickets.Use{
		Request: fmt.Sprintf("%q", []string{r.Method, routeFrom(r.Context()).path, r.URL.Query().Encode(), r.Header.Get("Upgrade")}),
		User:    r.Header.Get(authenticationv1.ImpersonateUserHeader), // whom kcp has authorized, as after kubectl --as
	}
	if use.User == "" && who != nil && who.author() != nil {
		use.User = who.author().GetName()
	}
	return use
}

// ticketAuthenticator spends the tickets of requests, and leaves requests without one to others.
type ticketAuthenticator struct {
	tickets *tickets.Store
	others  authenticator.Request
}

// AuthenticateRequest implements authenticator.Request. A bad ticket is no error here: after a 401, client-go would drop its credentials.
func (a ticketAuthenticator) AuthenticateRequest(r *http.Request) (*authenticator.Response, bool, error) {
	response, ok, err := a.others.AuthenticateRequest(r)
	found := routeFrom(r.Context())
	if found.ticket == nil || found.surface != surfaceExport {
		return response, ok, err
	}
	var sender *caller
	if ok && err == nil { // clients bring along their credentials for kcp, which krop may not know
		sender = callerOf(response.User)
	}
	who := a.spend(r, *found.ticket, sender)
	maps.DeleteFunc(r.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "Impersonate-") })
	return &authenticator.Response{User: who}, true, nil
}

// spend returns the caller of a request with a ticket. sender is who it would be without; nil for nobody.
func (a ticketAuthenticator) spend(r *http.Request, ticket tickets.Ticket, sender *caller) *caller {
	who := &caller{Info: &user.DefaultInfo{Name: ticketUser}, trust: trustNone}
	if sender != nil {
		who.Info = sender.Info
	}
	switch err := a.tickets.Spend(r.Context(), ticket, useOf(r, sender)); {
	case errors.Is(err, tickets.ErrInvalid):
		watchTickets.WithLabelValues(ticketRejected).Inc()
		// After a 429, client-go asks kcp again by itself. A 403 would end kubectl, and make informers list again.
		who.rejection = tooManyRequests("the ticket has expired, was used, or is for another request: send the watch to kcp again")
	case err != nil:
		watchTickets.WithLabelValues(ticketFailed).Inc()
		who.rejection = unavailable("the ticket can't be checked now: send the watch to kcp again")
	default:
		watchTickets.WithLabelValues(ticketSpent).Inc()
		if sender.isShard() { // the client has sent its ticket through kcp, so the watch has to count as a forwarded one
			return sender
		}
		who.trust = trustTicket
		return who
	}
	if sender == nil { // the library closes the connections of anonymous callers
		who.Info = &user.DefaultInfo{Name: user.Anonymous, Groups: []string{user.AllUnauthenticated}}
	}
	return who
}

// withTicketLimits answers requests whose ticket was rejected. It ends the others after one to two lifetimes, whatever timeout they ask
// for, so that kcp authorizes them anew. The watch cache sends a bookmark before that deadline, from which informers resume.
func withTicketLimits(handler http.Handler, lifetime time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if who := callerFrom(r.Context()); who.trust == trustNone {
			writeStatus(w, r, who.rejection)
			return
		}
		if routeFrom(r.Context()).ticket != nil {
			ctx, cancel := context.WithTimeout(r.Context(), wait.Jitter(lifetime, 1))
			defer cancel()
			r = r.WithContext(ctx)
		}
		handler.ServeHTTP(w, r)
	})
}
