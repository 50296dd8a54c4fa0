package apiserver

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/metrics"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

const (
	statusSubresource = "status"
	// heavyBody is the size in bytes from which a body needs a CPU slot. Processing a smaller body takes only a few milliseconds
	// before its children are composed.
	heavyBody = 32 << 10
)

// serveResource answers a request for objects of a served kind with the handlers of k8s.io/apiserver.
func (s *exports) serveResource(w http.ResponseWriter, r *http.Request, served *registry.Served, info *request.RequestInfo) {
	handler, err := s.resourceHandler(r.Context(), served, info)
	if err == nil && routeFrom(r.Context()).wildcard() && info.Verb != "list" && info.Verb != "watch" {
		err = methodNotAllowed("across logical clusters, objects can only be listed and watched")
	}
	if err == nil {
		err = served.Kind.CheckAccept(r, info.Verb)
	}
	if err != nil {
		writeStatus(w, r, err)
		return
	}
	if r.URL.Query().Get(v1alpha1.ParameterChanges) == "true" {
		r = r.WithContext(registry.AskingForChanges(r.Context()))
	}
	if info.Verb == "watch" {
		if s.redirects.redirect(w, r) {
			return
		}
		release, err := s.watches.acquire(r)
		if err != nil {
			rejectAtLimit(w, r, info, err)
			return
		}
		defer release()
	}
	if isStream(r, info) { // its hours would count as the latency of a get
		handler(w, r)
		return
	}
	labels, isDeprecated := metricLabelsFor(served), served.Kind.In(info.APIVersion).Deprecated() != ""
	metrics.InstrumentHandlerFunc(strings.ToUpper(info.Verb), labels.group, labels.version, labels.resource, info.Subresource,
		metrics.CleanScope(info), metrics.APIServerComponent, isDeprecated, "", s.withinBounds(served, handler))(w, r)
}

// resourceHandler finds the handler of the verb for the storage that the kind's routing table names, in the version that was asked for.
func (s *exports) resourceHandler(ctx context.Context, served *registry.Served, info *request.RequestInfo) (http.HandlerFunc, error) {
	const nameAndSubresource = 3 // resource/name/subresource
	storage, shared := endpointOf(served, info)
	asked := schema.GroupVersionResource{Group: info.APIGroup, Version: info.APIVersion, Resource: info.Resource}
	of := served.Kind.In(info.APIVersion)
	if storage == nil || asked != of.GVR() || !scopeFits(served, info) || len(info.Parts) > nameAndSubresource {
		return nil, noSuchResource(info)
	}
	if deprecated := of.Deprecated(); deprecated != "" {
		warning.AddWarning(ctx, "", deprecated)
	}
	if exposed, ok := storage.(instance.ExposedREST); ok {
		return s.exposedHandler(exposed, info), nil
	}
	scope := *shared
	scope.Subresource = info.Subresource
	if info.Subresource == statusSubresource && (info.Verb == "update" || info.Verb == "patch") {
		return nil, methodNotAllowed("status is read-only: change the spec instead")
	}
	scope.Authorizer = s.access // asked whether an apply may create
	admit, err := s.access.admission(ctx, served, info.Verb)
	if err != nil {
		return nil, err
	}
	storage, admit = kind.MutateStored(of.Serve(storage), admit)
	handler := handlerOf(info.Verb, s.forShards(storage, info.Verb), &scope, admit)
	readsOnly, createsNamed := info.Subresource == statusSubresource, info.Verb == "create" && info.Name != ""
	if handler == nil || readsOnly && info.Verb != "get" || createsNamed {
		return nil, apierrors.NewMethodNotSupported(asked.GroupResource(), info.Verb)
	}
	return handler, nil
}

// scopeFits mirrors what apiextensions does: lists and watches may span namespaces, nothing else may.
func scopeFits(served *registry.Served, info *request.RequestInfo) bool {
	if !served.Kind.Namespaced() {
		return info.Namespace == ""
	}
	return info.Namespace != "" || info.Verb == "list" || info.Verb == "watch"
}

func noSuchResource(info *request.RequestInfo) error {
	resource := schema.GroupResource{Group: info.APIGroup, Resource: info.Resource}
	return apierrors.NewGenericServerResponse(http.StatusNotFound, info.Verb, resource, info.Name, "", 0, true)
}

// withinBounds rejects bodies that are out of bounds before anybody decodes them, and lets large ones wait for a CPU slot.
func (s *exports) withinBounds(served *registry.Served, handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		found := routeFrom(r.Context())
		if found.body == nil {
			handler(w, r)
			return
		}
		ctx, slot := budget.WithCPUSlot(r.Context(), budget.CPU, found.cluster.String())
		defer slot.Release()
		r = r.WithContext(ctx)
		if err := s.admitBody(r, slot, found.body.received.Bytes(), served); err != nil {
			writeStatus(w, r, registry.Refused(err))
			return
		}
		handler(w, r)
	}
}

// admitBody checks the size of a body before it is decoded. Decoding and validation take microseconds for each value, and some steps
// take time that grows with size times depth.
func (s *exports) admitBody(r *http.Request, slot *budget.CPUSlot, text []byte, served *registry.Served) error {
	if len(text) > heavyBody {
		if err := slot.Acquire(r.Context()); err != nil {
			return err
		}
	}
	size := cmp.Or(served.Size, budget.InstanceBytes)
	object, err := measureBody(r.Header.Get("Content-Type"), text)
	return cmp.Or(err,
		s.limits.Check(size, object.size),
		s.limits.Check(budget.Values, object.values),
		s.limits.Check(budget.Depth, object.depth),
	)
}

// measureBody measures a body as the decoder of its type reads it. Those of YAML have the word in their names.
func measureBody(contentType string, text []byte) (measured, error) {
	if strings.Contains(strings.ToLower(contentType), "yaml") {
		return measureYAML(text)
	}
	return measure(text), nil
}
