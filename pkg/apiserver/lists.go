package apiserver

import (
	"bytes"
	"context"
	"net/http"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	auditapi "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/storage/watchcache"
)

func listHandler(storage rest.Lister, scope *handlers.RequestScope, _ admission.Interface) http.HandlerFunc {
	watcher, _ := storage.(rest.Watcher)
	return func(w http.ResponseWriter, r *http.Request) {
		answer := &listAnswer{ResponseWriter: w, charge: listCharge{copies: jsonCopies}}
		answer.serve(r, scope, handlers.ListResource(streamedLister{storage, answer}, watcher, scope, false, minWatch))
	}
}

func collectionDeleteHandler(storage rest.CollectionDeleter, scope *handlers.RequestScope, admit admission.Interface) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answer := &listAnswer{ResponseWriter: w, charge: listCharge{copies: deleteCopies}}
		answer.serve(r, scope, handlers.DeleteCollection(streamedDeleter{storage, answer}, true, scope, admit))
	}
}

// listAnswer streams a large list. Kubernetes' handlers copy all objects first, and build tables, YAML and indented JSON as a whole. So
// they only get the list without its items. What they write is the envelope, into which listEncoder puts one item after the other.
type listAnswer struct {
	http.ResponseWriter
	charge listCharge

	// withheld is set by the storage, which may outlive a handler that has timed out.
	withheld atomic.Pointer[unstructured.UnstructuredList]
	envelope *bytes.Buffer // nil if the handler's answer goes to the client
}

func (a *listAnswer) serve(r *http.Request, scope *handlers.RequestScope, handler http.HandlerFunc) {
	ctx, release := context.WithCancel(r.Context())
	defer release()
	form, format, err := negotiation.NegotiateOutputMediaType(r, scope.Serializer, scope)
	a.charge.ctx = ctx
	a.charge.isStreamed = err == nil && format.EncodesAsText && !isAnswerAudited(ctx)
	if format.MediaType == runtime.ContentTypeYAML {
		a.charge.copies = max(a.charge.copies, yamlCopies)
	}
	inner := r.Clone(watchcache.WithAdmitter(ctx, &a.charge))
	if a.charge.isStreamed {
		inner.Header.Del("Accept-Encoding") // of the envelope; lists that are not withheld are too small to be compressed
	}
	handler(a, inner)
	if a.envelope != nil {
		encoder := &listEncoder{request: r, scope: scope, as: form.Convert, mediaType: format.MediaType, envelope: a.envelope.Bytes()}
		responsewriters.SerializeObject(a.Header().Get("Content-Type"), encoder, a.ResponseWriter, r, http.StatusOK, a.withheld.Load())
	}
}

// isAnswerAudited says whether the audit log needs the whole answer.
func isAnswerAudited(ctx context.Context) bool {
	audited := audit.AuditContextFrom(ctx)
	return audited.Enabled() && audited.GetEventLevel() == auditapi.LevelRequestResponse
}

func (a *listAnswer) withhold(result runtime.Object, err error) (runtime.Object, error) {
	list, ok := result.(*unstructured.UnstructuredList)
	if err != nil || !ok || len(list.Items) == 0 || !a.charge.isStreamed || !a.charge.isCharged() {
		return result, err
	}
	a.withheld.Store(list)
	return &unstructured.UnstructuredList{Object: list.Object}, nil
}

// WriteHeader implements http.ResponseWriter.
func (a *listAnswer) WriteHeader(code int) {
	if code == http.StatusOK && a.withheld.Load() != nil {
		a.envelope = &bytes.Buffer{}
		return
	}
	a.ResponseWriter.WriteHeader(code)
}

// Write implements http.ResponseWriter.
func (a *listAnswer) Write(data []byte) (int, error) {
	if a.envelope != nil {
		return a.envelope.Write(data)
	}
	return a.ResponseWriter.Write(data)
}

type streamedLister struct {
	rest.Lister
	answer *listAnswer
}

// List implements rest.Lister.
func (s streamedLister) List(ctx context.Context, options *internalversion.ListOptions) (runtime.Object, error) {
	return s.answer.withhold(s.Lister.List(ctx, options))
}

type streamedDeleter struct {
	storage rest.CollectionDeleter
	answer  *listAnswer
}

// DeleteCollection implements rest.CollectionDeleter.
func (s streamedDeleter) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, selected *internalversion.ListOptions) (runtime.Object, error) {
	return s.answer.withhold(s.storage.DeleteCollection(ctx, validate, options, selected))
}
