package apiserver

import (
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/session"
)

// serveSession serves exec and portforward, in two steps. Only a WebSocket passes through kcp, and kcp authorizes that as get, which
// any role that reads everything has. So a POST, which needs create, has to fetch a ticket first.
func (s *exports) serveSession(w http.ResponseWriter, r *http.Request, storage instance.ExposedREST, info *request.RequestInfo) error {
	if info.Verb != "create" && info.Verb != "get" {
		return methodNotAllowed("a session is asked for with create, and opened with get")
	}
	if s.tickets == nil {
		return errNoTickets
	}
	options, err := wire.ParseAccessOptions(info.Subresource, r.URL.Query())
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	asked := session.Request{AccessOptions: options, Key: keyOf(r, info), Subresource: info.Subresource, User: s.access.userName(r.Context())}
	if asked.UID, err = storage.UID(r.Context(), info.Name); err != nil {
		return err
	}
	if info.Verb == "create" {
		return s.issueTicket(w, r, storage.Sessions, asked)
	}
	return s.openSession(w, r, storage.Sessions, asked)
}

var errNoTickets error = unavailable("krop cannot use tickets for sessions now: try again")

// sessionUse binds a ticket to the instance's UID, and to all that decides what the session reaches. No watch has such a request.
func sessionUse(asked session.Request) tickets.Use {
	return tickets.Use{Request: fmt.Sprintf("session %q %q %q", asked.UID, asked.Subresource, asked.Query().Encode()), User: asked.User}
}

func (s *exports) issueTicket(w http.ResponseWriter, r *http.Request, opener instance.Sessions, asked session.Request) error {
	pod, err := opener.Find(r.Context(), asked)
	if err != nil {
		return err
	}
	ticket, err := s.tickets.Issue(r.Context(), sessionUse(asked))
	if err != nil {
		return errNoTickets
	}
	w.Header().Set("Cache-Control", "no-store")
	responsewriters.WriteRawJSON(http.StatusCreated, wire.Ticket{Ticket: string(ticket), Pod: pod}, w)
	return nil
}

// openSession asks no host before the ticket is spent.
func (s *exports) openSession(w http.ResponseWriter, r *http.Request, opener instance.Sessions, asked session.Request) error {
	if !channel.CanAccept(r) {
		return apierrors.NewBadRequest("a session needs a WebSocket with the protocol " + channel.Protocol + ": use krop exec or krop port-forward")
	}
	err := s.tickets.Spend(r.Context(), tickets.Ticket(r.Header.Get(wire.TicketHeader)), sessionUse(asked))
	if errors.Is(err, tickets.ErrInvalid) {
		return forbidden("the header %s has no valid ticket: get one by a POST with the same parameters, and use it at once", wire.TicketHeader)
	}
	if err != nil {
		return errNoTickets
	}
	stream, err := opener.Open(r.Context(), asked)
	if err == nil {
		s.serveStream(w, r, stream)
	}
	return err
}
