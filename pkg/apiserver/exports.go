package apiserver

import (
	"errors"
	"net/http"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/discovery"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
)

// exports serves everything below /services/krop/<export cluster>/<export>/clusters/<cluster>.
type exports struct {
	access access
	// asked may be nil: see Dependencies.
	asked func(v1alpha1.ExportKey)
	// deletions may be nil too.
	deletions deletions
	// addresses of the server in discovery documents.
	addresses discovery.Addresses
	// version answers /version.
	version http.Handler
	limits  budget.Limits
	watches *watchCounts
	// redirects decides which watches leave their shard.
	redirects redirector
	// tickets open sessions. If it is nil, there are none.
	tickets *tickets.Store

	mu        sync.Mutex
	documents map[v1alpha1.ExportKey]*exportDocuments
}

// ServeHTTP implements http.Handler.
func (s *exports) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	info, ok := request.RequestInfoFrom(r.Context())
	if !ok {
		writeStatus(w, r, apierrors.NewInternalError(errors.New("no request info in the context")))
		return
	}
	if err := s.checkCollector(r, info); err != nil { // first, since the blueprint may be absent too
		writeStatus(w, r, err)
		return
	}
	served, err := s.access.check(r)
	if err != nil {
		writeStatus(w, r, err)
		return
	}
	if info.IsResourceRequest {
		r = r.WithContext(registry.WithAuthor(r.Context(), callerFrom(r.Context()).author()))
		s.markServed(w, r)
		s.serveResource(w, r, served.Of(info.Resource), info)
		return
	}
	s.serveDocument(w, r, served)
}

// markServed adds a header to responses, and notifies krop's bindings (asked). Both prove that kcp sends requests for the export's
// objects to krop. Discovery requests prove nothing: kcp sends them even if it serves the objects itself.
func (s *exports) markServed(w http.ResponseWriter, r *http.Request) {
	if !callerFrom(r.Context()).isShard() {
		return
	}
	w.Header().Set(kcp.HeaderServedBy, "krop")
	if s.asked != nil {
		s.asked(routeFrom(r.Context()).export)
	}
}

// serveDocument serves discovery, OpenAPI and the version.
func (s *exports) serveDocument(w http.ResponseWriter, r *http.Request, served *registry.Served) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		writeStatus(w, r, methodNotAllowed("discovery, OpenAPI and the version can only be read"))
		return
	}
	cached, err := s.documentsOf(served)
	if err != nil {
		writeStatus(w, r, apierrors.NewInternalError(err))
		return
	}
	switch path := r.URL.Path; {
	case path == "/apis":
		cached.groups.ServeHTTP(w, r)
	case path == "/apis/"+served.Kind.GVK().Group:
		cached.group.ServeHTTP(w, r)
	case cached.versions[path] != nil:
		cached.versions[path].ServeHTTP(w, r)
	case path == openAPIPath:
		cached.openAPI.HandleDiscovery(w, r)
	case cached.versions[strings.TrimPrefix(path, openAPIPath)] != nil && strings.HasPrefix(path, openAPIPath):
		cached.serveOpenAPI(w, r)
	case path == "/version":
		s.version.ServeHTTP(w, r)
	default:
		writeStatus(w, r, notFound(strings.TrimPrefix(path, "/")))
	}
}

// documentsOf builds the documents again only if the kind has changed.
func (s *exports) documentsOf(served *registry.Served) (*exportDocuments, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cached, ok := s.documents[served.Export]; ok && cached.kind == served.Kind {
		return cached, nil
	}
	built, err := newDocuments(served, s.addresses)
	if err != nil {
		return nil, err
	}
	s.forgetRemoved()
	s.documents[served.Export] = built
	return built, nil
}

// forgetRemoved drops the documents of exports that are no longer served.
func (s *exports) forgetRemoved() {
	for key := range s.documents {
		if _, served := s.access.catalog.Lookup(key); !served {
			delete(s.documents, key)
		}
	}
}
