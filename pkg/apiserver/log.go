package apiserver

import (
	"io"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// logHandler answers with plain text. That is no object, so no audit event has it.
func logHandler(storage wire.LogStorage, info *request.RequestInfo) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if info.Verb != "get" {
			writeStatus(w, r, methodNotAllowed("logs can only be read, with get"))
			return
		}
		options, err := wire.ParseLogOptions(r.URL.Query())
		if err != nil {
			writeStatus(w, r, apierrors.NewBadRequest(err.Error()))
			return
		}
		text, err := storage.Tail(request.WithNamespace(r.Context(), info.Namespace), info.Name, options)
		if err != nil {
			writeStatus(w, r, err)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, text) // it fails if the client has left
	}
}
