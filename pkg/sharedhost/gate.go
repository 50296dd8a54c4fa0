// Package sharedhost decides which namespaces of the administrator's host a provider may use. All providers have krop's rights there,
// so the host's own authorization cannot tell them apart.
package sharedhost

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// openTime is how long an open namespace is not read again, so that orders and passes take no call for it. A closed one is read
	// each time: the administrator's command works at once.
	openTime = 10 * time.Second
	// maxRemembered bounds the memory of open namespaces, and that of providers' paths.
	maxRemembered = 4096
)

var namespaces = corev1.SchemeGroupVersion.WithResource("namespaces")

// Planes reads the shared host and providers' workspaces. *plane.Set is one.
type Planes interface {
	plane.Planes
	// HostNamespaces are those to which krop is confined.
	HostNamespaces(ctx context.Context) ([]string, error)
	// PathOf is empty if krop can't tell a workspace's path.
	PathOf(ctx context.Context, provider logicalcluster.Name) (logicalcluster.Path, error)
}

// Gate knows which namespaces are open to which provider. Safe for concurrent use.
type Gate struct {
	planes Planes
	open   *cache.LRUExpireCache
	// paths never expire, since a workspace keeps its path. So the host's children do not depend on the provider's shard.
	paths *lru.Cache
}

type opening struct {
	provider  logicalcluster.Name
	namespace string
}

// NewGate takes planes whose host is the shared one.
func NewGate(planes Planes) *Gate {
	return &Gate{planes: planes, open: cache.NewLRUExpireCache(maxRemembered), paths: lru.New(maxRemembered)}
}

// IsShared is false for cluster-scoped objects and for isolated namespaces, which have rules of their own.
func IsShared(namespace string) bool {
	return namespace != "" && !engine.IsIsolatedNamespace(namespace)
}

// Check fails with *ClosedError unless the provider may use a namespace. If that does not exist, it fails as a create in it would.
func (g *Gate) Check(ctx context.Context, provider logicalcluster.Name, namespace string) error {
	key := opening{provider, namespace}
	if _, isOpen := g.open.Get(key); isOpen || !IsShared(namespace) {
		return nil
	}
	confined, err := g.planes.HostNamespaces(ctx)
	if err != nil || slices.Contains(confined, namespace) {
		return err
	}
	host, err := g.planes.For(ctx, v1alpha1.TargetHost, v1alpha1.ExportKey{Cluster: provider}, provider)
	if err != nil {
		return err
	}
	found, err := host.Get(ctx, plane.Object{GVR: namespaces, Name: namespace})
	if err != nil {
		return err
	}
	if err := g.judge(ctx, provider, found); err != nil {
		return err
	}
	g.open.Add(key, nil, openTime)
	return nil
}

func (g *Gate) judge(ctx context.Context, provider logicalcluster.Name, namespace *unstructured.Unstructured) error {
	listed := strings.FieldsFunc(namespace.GetAnnotations()[v1alpha1.AnnotationOpenTo], func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	if slices.Contains(listed, v1alpha1.OpenToAll) || slices.Contains(listed, provider.String()) || isOwn(namespace, provider) {
		return nil
	}
	name, err := g.NameOf(ctx, provider)
	if err != nil || slices.Contains(listed, name) {
		return err
	}
	return &ClosedError{Namespace: namespace.GetName(), Provider: name, others: listed}
}

// isOwn says whether krop has written an object for the provider. What was adopted without consent is still the administrator's.
func isOwn(object *unstructured.Unstructured, provider logicalcluster.Name) bool {
	return engine.IsOfProvider(object, provider) && !fate.IsBorrowed(object)
}

// NameOf is how an administrator names a provider: by its path, or else by its id.
func (g *Gate) NameOf(ctx context.Context, provider logicalcluster.Name) (string, error) {
	if known, has := g.paths.Get(provider); has {
		return known.(string), nil
	}
	path, err := g.planes.PathOf(ctx, provider)
	if !path.Empty() {
		g.paths.Add(provider, path.String())
	}
	return cmp.Or(path.String(), provider.String()), err
}

// ClosedError says that the administrator has not opened a namespace to a provider.
type ClosedError struct {
	Namespace string
	// Provider is the path of its workspace, or else its id.
	Provider string
	// others are the providers to which the namespace is open.
	others []string
}

// Error is for consumers too, so it names no other provider.
func (e *ClosedError) Error() string {
	closed := fmt.Sprintf("the namespace %q of the shared host is not open to the provider %s: ", e.Namespace, e.Provider)
	if len(e.others) > 0 {
		return closed + fmt.Sprintf("the host's administrator can add it to the annotation %s with `kubectl edit namespace %s`", v1alpha1.AnnotationOpenTo, e.Namespace)
	}
	return closed + fmt.Sprintf("the host's administrator can open it with `%s`", e.Command())
}

// Command opens the namespace to the provider and to further ones. It names those that have it already, so it is for administrators.
func (e *ClosedError) Command(further ...string) string {
	value := strings.Join(slices.Concat(e.others, []string{e.Provider}, further), ",")
	return fmt.Sprintf("kubectl annotate --overwrite namespace %s %s", e.Namespace, advice.ShellWord(v1alpha1.AnnotationOpenTo+"="+value))
}
