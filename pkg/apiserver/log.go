package apiserver

import (
	"io"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// serveLog answers with plain text, or follows. Neither is an object, so no audit event has it. To follow needs no ticket: it only reads.
func (s *exports) serveLog(w http.ResponseWriter, r *http.Request, logs instance.Logs, info *request.RequestInfo) error {
	if info.Verb != "get" {
		return methodNotAllowed("logs can only be read, with get")
	}
	options, err := wire.ParseLogOptions(r.URL.Query())
	switch {
	case err != nil:
		return apierrors.NewBadRequest(err.Error())
	case options.Follow && channel.CanAccept(r):
		stream, err := logs.Follow(r.Context(), keyOf(r, info), options)
		if err == nil {
			s.serveStream(w, r, stream)
		}
		return err
	case options.Follow || channel.IsUpgrade(r):
		return apierrors.NewBadRequest(`the parameter "follow" needs a WebSocket with the protocol ` + channel.Protocol + ", and nothing else does: use krop logs -f")
	}
	text, err := logs.Tail(r.Context(), keyOf(r, info), options)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = io.WriteString(w, text) // it fails if the client has left
	return nil
}
