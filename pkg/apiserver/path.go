package apiserver

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
)

// ExportPath is the path under which an export's kinds are served. Endpoint slices advertise it, and kcp appends /clusters/<id> and
// the rest.
func ExportPath(export v1alpha1.ExportKey) string {
	return "/" + services + "/" + service + "/" + export.Cluster.String() + "/" + export.Name
}

const (
	// services is the first segment of all paths of virtual workspaces.
	services = "services"
	// service is krop's own name among them.
	service = "krop"
	// clusters is the segment before the logical cluster.
	clusters = "clusters"
	// wildcardEscaped is how Go's HTTP clients, and so kcp's discovery, write the wildcard.
	wildcardEscaped = "%2A"
	// neutralPath replaces a path that was rejected, so that no later filter interprets it.
	neutralPath = "/" + services + "/"
)

// surface is the part of the server that a path belongs to.
type surface int

const (
	// surfaceServer has probes, version and metrics.
	surfaceServer surface = iota
	// surfaceExport has the objects, discovery and OpenAPI of an export, in one logical cluster or in all.
	surfaceExport
	// surfaceForward has kcp's own virtual workspaces.
	surfaceForward
	// surfaceRejected has nothing. The caller is authenticated before the rejection is answered.
	surfaceRejected
)

// route is a request's parsed path.
type route struct {
	surface surface
	export  v1alpha1.ExportKey
	cluster logicalcluster.Name
	// shard is the one that asks; empty if kcp has only one.
	shard string
	// secret is that of the address; only a shard needs one.
	secret wire.Secret
	// path is the whole path as it was sent, without the secret.
	path string
	// ticket is that of a redirected watch; nil if the request has none.
	ticket *tickets.Ticket
	// rest is the path below the logical cluster.
	rest string
	// rejection is the answer if the path was rejected.
	rejection *apierrors.StatusError
	// body is the request's body; nil if it has none, or if the request is not for an export.
	body *body
}

// wildcard says whether the request is for all logical clusters.
func (r *route) wildcard() bool { return r.cluster == etcd.Wildcard }

type routeKey struct{}

func routeFrom(ctx context.Context) *route {
	found, _ := ctx.Value(routeKey{}).(*route)
	if found == nil {
		return &route{surface: surfaceRejected, rejection: notFound("no route")}
	}
	return found
}

// cutSecret takes the secret out of /services/krop/<export cluster>/<export>/secret/<secret>/<rest>.
func cutSecret(escaped string) (path string, _ wire.Secret) {
	const at = 5 // the path begins with an empty segment
	segments := strings.Split(escaped, "/")
	if len(segments) <= at+1 || !strings.HasPrefix(escaped, kcp.ServicePrefix+"/") || segments[at] != wire.SecretSegment {
		return escaped, wire.NoSecret
	}
	return strings.Join(slices.Concat(segments[:at], segments[at+2:]), "/"), wire.Secret(segments[at+1])
}

// parseRoute parses the escaped path, without decoding or cleaning it. It rejects paths that other layers could interpret
// differently.
func parseRoute(escaped string) *route {
	segments := strings.Split(strings.TrimPrefix(escaped, "/"), "/")
	if segments[0] != services {
		if strings.Contains(escaped, "%") {
			return rejected(apierrors.NewBadRequest("percent-encoding isn't accepted in paths"))
		}
		return &route{surface: surfaceServer}
	}
	if problem := segmentsProblem(segments); problem != "" {
		return rejected(apierrors.NewBadRequest(problem))
	}
	if len(segments) < 2 {
		return rejected(notFound("no virtual workspace is named"))
	}
	if segments[1] != service {
		if strings.Contains(segments[1], "%") {
			return rejected(apierrors.NewBadRequest("percent-encoding isn't accepted in the name of a virtual workspace"))
		}
		return &route{surface: surfaceForward}
	}
	return parseExport(segments[2:])
}

// parseExport reads <export cluster>/<export>[/shards/<shard>]/clusters/<cluster>/<rest>.
func parseExport(segments []string) *route {
	const before = 4 // export cluster, export, "clusters", cluster
	shard := ""
	if len(segments) > before && segments[2] == kcp.ShardSegment {
		shard, segments = segments[3], slices.Concat(segments[:2], segments[before:])
	}
	if len(segments) <= before || segments[2] != clusters {
		return rejected(notFound("expected " + ExportPath(v1alpha1.ExportKey{Cluster: "<export cluster>", Name: "<export>"}) + "/clusters/<cluster>/..."))
	}
	if strings.EqualFold(segments[3], wildcardEscaped) {
		segments[3] = etcd.Wildcard.String()
	}
	found := &route{
		surface: surfaceExport,
		export:  v1alpha1.ExportKey{Cluster: logicalcluster.Name(segments[0]), Name: segments[1]},
		cluster: logicalcluster.Name(segments[3]),
		shard:   shard,
		rest:    "/" + strings.Join(segments[before:], "/"),
	}
	switch {
	case !validCluster(found.export.Cluster):
		return rejected(apierrors.NewBadRequest("the export's logical cluster isn't a valid id"))
	case len(validation.IsDNS1123Subdomain(found.export.Name)) != 0:
		return rejected(apierrors.NewBadRequest("the export's name isn't valid"))
	case shard != "" && len(validation.IsDNS1123Subdomain(shard)) != 0:
		return rejected(apierrors.NewBadRequest("the shard's name isn't valid"))
	case !found.wildcard() && !validCluster(found.cluster):
		return rejected(apierrors.NewBadRequest("the logical cluster isn't a valid id"))
	case strings.ContainsAny(found.rest, "%*\\"):
		return rejected(apierrors.NewBadRequest("neither percent-encoding nor wildcards are accepted after the logical cluster"))
	case !servedBelowCluster(segments[before]):
		return rejected(notFound("only apis, openapi and version are served below a logical cluster"))
	}
	return found
}

// servedBelowCluster excludes the server's own paths, such as /metrics.
func servedBelowCluster(first string) bool {
	return first == "apis" || first == "openapi" || first == "version"
}

// validCluster is stricter than IsValid, which accepts everything that starts with "system:".
func validCluster(name logicalcluster.Name) bool {
	return name.IsValid() && !strings.Contains(name.String(), ":")
}

// segmentsProblem says why the path of a virtual workspace, krop's or kcp's, is rejected.
func segmentsProblem(segments []string) string {
	for _, segment := range segments {
		decoded, err := url.PathUnescape(segment)
		switch {
		case err != nil:
			return "malformed percent-encoding"
		case segment == "":
			return "empty segments aren't accepted in paths"
		case decoded == "." || decoded == "..":
			return "relative segments aren't accepted in paths"
		case strings.ContainsAny(decoded, "/\\%"):
			return "separators and percent signs aren't accepted in segments of paths"
		case strings.ContainsFunc(decoded, func(r rune) bool { return r < ' ' || r == 0x7f }):
			return "control characters aren't accepted in paths"
		}
	}
	return ""
}

func rejected(rejection *apierrors.StatusError) *route {
	return &route{surface: surfaceRejected, rejection: rejection}
}

// withRoute is the outermost filter. It parses the path, strips the part that only krop understands, and removes secrets, bearer tokens and
// tickets, so that no other filter sees them.
func withRoute(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, secret := cutSecret(r.URL.EscapedPath())
		found := parseRoute(path)
		found.path, found.secret = path, secret
		if r.URL.Path == kcp.PingPath {
			w.Header().Set(kcp.HeaderServedBy, service)
		}
		ctx := context.WithValue(r.Context(), routeKey{}, found)
		if found.surface == surfaceExport {
			ctx = etcd.WithCluster(ctx, found.cluster)
		}
		if found.surface == surfaceForward {
			ctx = withBearer(ctx, r.Header.Values("Authorization"))
		}
		r = r.WithContext(ctx)
		if found.surface == surfaceExport && r.ContentLength != 0 {
			found.body = &body{ReadCloser: r.Body, length: r.ContentLength}
			r.Body = found.body
		}
		r.Header = r.Header.Clone()
		r.Header.Del("Authorization")
		r.URL, r.RequestURI = strippedURL(r.URL, found), wire.HideSecrets(r.RequestURI)
		if found.surface != surfaceForward { // the parameters of other virtual workspaces are their own
			found.ticket = takeTicket(r)
		}
		handler.ServeHTTP(w, r)
		if found.body != nil {
			found.body.end(w)
		}
	})
}

func strippedURL(original *url.URL, found *route) *url.URL {
	stripped := *original
	switch found.surface {
	case surfaceExport:
		stripped.Path, stripped.RawPath = found.rest, ""
	case surfaceRejected:
		stripped.Path, stripped.RawPath = neutralPath, ""
	}
	return &stripped
}
