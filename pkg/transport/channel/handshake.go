package channel

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/coder/websocket"
	"golang.org/x/net/http/httpguts"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// The subprotocols of Kubernetes.
const (
	// Protocol is that of a Pod's exec since Kubernetes 1.30, and that of all of krop's own sessions.
	Protocol = "v5.channel.k8s.io"
	// PortProtocol is that of a Pod's portforward. Its ports are fixed by the request, while the streams of SPDY can name any.
	PortProtocol = "v4.channel.k8s.io"
	// LogProtocol is that of a Pod's log.
	LogProtocol = "binary.k8s.io"
)

// maxStatusBytes holds any message that is worth reading.
const maxStatusBytes = 64 << 10

// IsUpgrade says whether a request asks for a WebSocket.
func IsUpgrade(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.EqualFold(r.Header.Get("Upgrade"), "websocket") &&
		httpguts.HeaderValuesContainsToken(r.Header["Connection"], "upgrade")
}

// IsUpgraded says whether the body of an answer is a WebSocket that was asked for. A transport must not wrap that body.
func IsUpgraded(request *http.Request, response *http.Response) bool {
	return response.StatusCode == http.StatusSwitchingProtocols && IsUpgrade(request)
}

// CanAccept says whether a request asks for a WebSocket with Protocol.
func CanAccept(r *http.Request) bool {
	return IsUpgrade(r) && httpguts.HeaderValuesContainsToken(r.Header.Values("Sec-WebSocket-Protocol"), Protocol)
}

// Accept upgrades a request to Protocol. If it fails, it has answered.
func Accept(w http.ResponseWriter, r *http.Request) (*Conn, error) {
	socket, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{Protocol}})
	if err != nil {
		return nil, fmt.Errorf("accepting a WebSocket: %w", err)
	}
	return newConn(socket), nil
}

// Dial opens a WebSocket with the client's transport. ctx only bounds the handshake. Any other answer, also a redirect, is returned as
// a *StatusError. header may be nil.
func Dial(ctx context.Context, client *http.Client, to *url.URL, protocol string, header http.Header) (*Conn, error) {
	own := &http.Client{Transport: statusErrors{client.Transport}, Timeout: client.Timeout}
	socket, response, err := websocket.Dial(ctx, to.String(), &websocket.DialOptions{HTTPClient: own, HTTPHeader: header, Subprotocols: []string{protocol}}) //nolint:bodyclose // it is the socket
	if status, isAnswered := errors.AsType[*apierrors.StatusError](err); isAnswered {
		return nil, status
	}
	if err != nil {
		return nil, err
	}
	conn := newConn(socket)
	if socket.Subprotocol() != protocol {
		conn.Abort()
		return nil, fmt.Errorf("the server does not speak %s", protocol)
	}
	warnings, _ := utilnet.ParseWarningHeaders(response.Header["Warning"]) // a malformed one is left out
	for _, warning := range warnings {
		conn.Warnings = append(conn.Warnings, warning.Text)
	}
	return conn, nil
}

// statusErrors reads the answers that are no upgrade, of which the library would only keep the beginning.
type statusErrors struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t statusErrors) RoundTrip(request *http.Request) (*http.Response, error) {
	next := t.next
	if next == nil { // as in http.Client
		next = http.DefaultTransport
	}
	response, err := next.RoundTrip(request)
	if err != nil || IsUpgraded(request, response) {
		return response, err
	}
	defer response.Body.Close()
	var status metav1.Status
	if json.NewDecoder(io.LimitReader(response.Body, maxStatusBytes)).Decode(&status) == nil && status.Kind == "Status" {
		return nil, &apierrors.StatusError{ErrStatus: status}
	}
	return nil, apierrors.NewGenericServerResponse(response.StatusCode, request.Method, schema.GroupResource{}, "", "", 0, true)
}
