package apiserver

import (
	"context"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/util/flowcontrol"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/jobs"
	"go.opendefense.cloud/krop/pkg/workload/session"
)

// exposedHandler serves the subresources for an instance's exposed children.
func (s *exports) exposedHandler(storage instance.ExposedREST, info *request.RequestInfo) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(request.WithNamespace(r.Context(), info.Namespace))
		var err error
		switch info.Subresource {
		case wire.LogSubresource:
			err = s.serveLog(w, r, storage.Logs, info)
		case wire.RunSubresource:
			err = s.serveRun(w, r, storage.Jobs, info)
		default:
			err = s.serveSession(w, r, storage, info)
		}
		if err != nil {
			writeStatus(w, r, err)
		}
	}
}

func keyOf(r *http.Request, info *request.RequestInfo) v1alpha1.InstanceKey {
	found := routeFrom(r.Context())
	return v1alpha1.InstanceKey{Export: found.export, Cluster: found.cluster, Namespace: info.Namespace, Name: info.Name}
}

func (s *exports) serveRun(w http.ResponseWriter, r *http.Request, starter *jobs.Starter, info *request.RequestInfo) error {
	if info.Verb != "create" {
		return methodNotAllowed("a run can only be started, with create")
	}
	options, err := wire.ParseAccessOptions(info.Subresource, r.URL.Query())
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	runs, err := starter.Start(r.Context(), jobs.Request{Key: keyOf(r, info), Resource: options.Resource, User: s.access.userName(r.Context())})
	if err == nil {
		responsewriters.WriteRawJSON(http.StatusCreated, runs, w)
	}
	return err
}

// isStream says whether a request asks for a session, or to follow a log. It then either fails, or is served by serveStream.
func isStream(r *http.Request, info *request.RequestInfo) bool {
	switch info.Subresource {
	case wire.LogSubresource, wire.ExecSubresource, wire.PortForwardSubresource:
		return info.Verb == "get" && channel.IsUpgrade(r)
	default:
		return false
	}
}

// staysOpen says whether a request has no time limit, and has to be ended when what has admitted it no longer holds.
func staysOpen(r *http.Request, info *request.RequestInfo) bool {
	return info.Verb == "watch" || isStream(r, info)
}

// serveStream upgrades the request, and returns when the stream has ended.
func (s *exports) serveStream(w http.ResponseWriter, r *http.Request, stream session.Stream) {
	client, err := channel.Accept(w, r)
	if err != nil {
		stream.Close()
		return
	}
	flowcontrol.WatchInitialized(r.Context()) // it frees the request's slot and seat: streams have their own limits
	session.Serve(r.Context(), boundStream{stream, s.access}, client)
}

// boundStream also ends with the consumer's binding, which an instance can outlive.
type boundStream struct {
	session.Stream
	access access
}

// Check implements session.Stream.
func (b boundStream) Check(ctx context.Context) error {
	if err := b.access.bound(ctx); err != nil {
		return err
	}
	return b.Stream.Check(ctx)
}
