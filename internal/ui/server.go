package ui

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/client/reader"
	"go.opendefense.cloud/krop/internal/client/servedkinds"
)

// Config says whose objects are shown.
type Config struct {
	// REST is the user's connection to a workspace.
	REST *rest.Config
	// Namespace limits the list of instances. Empty means all.
	Namespace string
	// Port to listen on. 0 means a free one.
	Port int
	// ExportOf names the APIExport that an instance's kind is bound from, as krop bind takes it; empty if the user may not know.
	ExportOf func(context.Context, graph.Instance) string
	// Catalogs are providers' workspaces that the catalogue lists, beside those of existing bindings.
	Catalogs []string
	// AllowWrites lets the page bind offerings, and order and edit instances.
	AllowWrites bool
	// DefaultNamespace is what the form for an order begins with, and what is listed for a user who may not list all. Empty means default.
	DefaultNamespace string
}

// Server serves the page on this machine.
type Server struct {
	listener  net.Listener
	token     string
	reader    *reader.Reader
	kinds     *servedkinds.Finder
	rest      *rest.Config
	namespace string
	exportOf  func(context.Context, graph.Instance) string

	catalogs         []string
	allowWrites      bool
	defaultNamespace string
}

// Listen makes a Server that listens on the loopback interface. Call Serve next.
func Listen(config Config) (*Server, error) {
	shared := rest.CopyConfig(config.REST)
	shared.QPS = -1 // a person reads what is asked for
	client, err := reader.New(shared)
	if err != nil {
		return nil, fmt.Errorf("client for the workspace: %w", err)
	}
	kinds, err := servedkinds.New(shared)
	if err != nil {
		return nil, fmt.Errorf("client for the workspace: %w", err)
	}
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(config.Port)))
	if err != nil {
		return nil, err
	}
	return &Server{
		listener: listener, token: rand.Text(), reader: client, kinds: kinds, rest: shared, namespace: config.Namespace, exportOf: config.ExportOf,
		catalogs: config.Catalogs, allowWrites: config.AllowWrites, defaultNamespace: config.DefaultNamespace,
	}, nil
}

// URL is the address of the page. Whoever knows it can read what the user can read, and use what Config.AllowWrites allows.
func (s *Server) URL() string {
	return "http://" + s.listener.Addr().String() + "/" + s.token + "/"
}

// headerTimeout is long for a browser on the same machine.
const headerTimeout = 5 * time.Second

// Serve serves the page until the context is done.
func (s *Server) Serve(ctx context.Context) error {
	server := &http.Server{
		Handler:           s.handler(),
		ReadHeaderTimeout: headerTimeout,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.servePage)
	mux.Handle("GET /", http.FileServerFS(dist))
	for path, view := range map[string]view{
		"instances":  s.instances,
		"instance":   s.instance,
		"object":     s.object,
		"blueprints": s.blueprints,
		"blueprint":  s.blueprint,
		"operations": s.operations,
		"operation":  s.operation,
		"run":        s.run,
	} {
		mux.HandleFunc("GET /api/"+path, func(w http.ResponseWriter, r *http.Request) { stream(w, r, view) })
	}
	mux.Handle("GET /api/catalog", answer(s.catalog))
	mux.Handle("GET /api/claims", answer(s.claims))
	if s.allowWrites {
		mux.Handle("GET /api/form", answer(s.form))
		mux.Handle("POST /api/bind", write(s.bind))
		mux.Handle("POST /api/preview", write(s.preview))
		mux.Handle("POST /api/save", write(s.save))
	}
	return s.guard(http.StripPrefix("/"+s.token, mux))
}

func (s *Server) servePage(w http.ResponseWriter, r *http.Request) {
	own, err := ownResources(r.Context(), s.kinds.Discovery)
	data := inside{
		Workspace: workspaceOf(s.rest.Host), Blueprints: own[blueprintResource.Resource], Operations: own[operationResource.Resource],
		Catalog: len(s.catalogs) > 0, Writes: s.allowWrites,
	}
	status := http.StatusOK
	if err != nil {
		data.Problem, status = new(problemOf(err, false)), http.StatusBadGateway
	}
	if apierrors.IsForbidden(err) {
		data.Problem = &problem{Message: "This workspace does not exist, or you have no access to it.", Detail: err.Error()}
	}
	text, err := page(data)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(text) // the browser is gone otherwise
}

// notThePage is said to whoever else asks.
const notThePage = "only the page of krop ui may ask"

// guard turns away what does not come from the page. Other pages in the same browser can send requests to this machine. They do not
// know the token; and if a name of theirs points here, the Host header has that name.
func (s *Server) guard(next http.Handler) http.Handler {
	port := strconv.Itoa(s.listener.Addr().(*net.TCPAddr).Port)
	hosts := []string{"127.0.0.1:" + port, "localhost:" + port}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !slices.Contains(hosts, r.Host) || isOfAnotherPage(r) {
			http.Error(w, notThePage, http.StatusForbidden)
			return
		}
		header := w.Header()
		header.Set("Content-Security-Policy", policy)
		header.Set("Cross-Origin-Resource-Policy", "same-origin")
		header.Set("Referrer-Policy", "no-referrer") // the address has the token
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// isOfAnotherPage says whether a script or a frame of another page has sent a request. Links may be anywhere, such as in a terminal
// in the browser.
func isOfAnotherPage(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" && origin != "http://"+r.Host {
		return true
	}
	site := r.Header.Get("Sec-Fetch-Site")
	isLink := r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
	return (site == "cross-site" || site == "same-site") && !isLink
}
