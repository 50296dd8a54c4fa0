package etcd

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"
)

// Keys is where the objects of one served kind are stored. Below the backend's prefix, keys are
//
//	/<export cluster>/<group>/<resource>/<consumer cluster>/[<namespace>/]<name>
//
// with the consumer cluster and the namespace taken from the request's context.
type Keys struct {
	// ExportCluster is the logical cluster of the provider's workspace.
	ExportCluster logicalcluster.Name
	schema.GroupResource
	// Namespaced says whether keys have a namespace.
	Namespaced bool
}

// Validate says what is wrong with the resource as part of a key.
func (k Keys) Validate() error {
	if err := ValidateCluster(k.ExportCluster); err != nil {
		return fmt.Errorf("export cluster: %w", err)
	}
	for _, segment := range []string{k.Group, k.GroupResource.Resource} {
		if err := validateSegment("group or resource", segment); err != nil {
			return err
		}
	}
	return nil
}

// Prefix is what all keys of the resource start with. It ends in a slash, so that no other
// resource's keys share it.
func (k Keys) Prefix() string {
	return "/" + k.ExportCluster.String() + "/" + k.Group + "/" + k.GroupResource.Resource + "/"
}

// Root is the prefix of all keys that a list or watch reads. Without a cluster it is the prefix of the resource, as for
// Wildcard, since genericregistry.Store counts objects with an empty context; clusterStorage rejects lists and watches without
// one.
func (k Keys) Root(ctx context.Context) string {
	cluster, ok := ClusterFrom(ctx)
	if !ok || cluster == Wildcard {
		return k.Prefix()
	}
	root := k.Prefix() + cluster.String() + "/"
	if namespace := request.NamespaceValue(ctx); k.Namespaced && namespace != "" {
		root += namespace + "/"
	}
	return root
}

// Key is the key of one object. It fails with BadRequest unless the context has one cluster and, for a namespaced kind, one
// namespace.
func (k Keys) Key(ctx context.Context, name string) (string, error) {
	cluster, ok := ClusterFrom(ctx)
	if !ok {
		return "", apierrors.NewBadRequest("logical cluster required")
	}
	return k.key(cluster, request.NamespaceValue(ctx), name)
}

// KeyOf is the key of an object, by its annotation kcp.io/cluster. The watch cache uses it.
func (k Keys) KeyOf(object runtime.Object) (string, error) {
	accessor, err := meta.Accessor(object)
	if err != nil {
		return "", err
	}
	return k.key(logicalcluster.From(accessor), accessor.GetNamespace(), accessor.GetName())
}

func (k Keys) key(cluster logicalcluster.Name, namespace, name string) (string, error) {
	if err := ValidateCluster(cluster); err != nil {
		return "", err
	}
	key := k.Prefix() + cluster.String() + "/"
	if k.Namespaced {
		if err := validateSegment("namespace", namespace); err != nil {
			return "", err
		}
		key += namespace + "/"
	}
	if err := validateSegment("name", name); err != nil {
		return "", err
	}
	return key + name, nil
}

// scope checks what a list or watch reads, before Root is trusted with it.
func (k Keys) scope(ctx context.Context) (cluster logicalcluster.Name, namespace string, err error) {
	cluster, ok := ClusterFrom(ctx)
	if !ok {
		return "", "", apierrors.NewInternalError(fmt.Errorf("request for %s without a logical cluster", k.GroupResource))
	}
	if cluster != Wildcard {
		if err := ValidateCluster(cluster); err != nil {
			return "", "", err
		}
	}
	if k.Namespaced {
		namespace = request.NamespaceValue(ctx)
	}
	if namespace != "" {
		if err := validateSegment("namespace", namespace); err != nil {
			return "", "", err
		}
	}
	return cluster, namespace, nil
}

func validateSegment(what, segment string) error {
	if segment == "" {
		return apierrors.NewBadRequest(what + " required")
	}
	if problems := content.IsPathSegmentName(segment); len(problems) > 0 {
		return apierrors.NewBadRequest(fmt.Sprintf("invalid %s %q: %s", what, segment, strings.Join(problems, "; ")))
	}
	return nil
}

// clusterID matches kcp's generated ids and root workspaces. It is stricter than logicalcluster.Name.IsValid, which accepts
// everything that starts with "system:", so that an id is always one segment of a key.
var clusterID = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,61}[a-z0-9]$`)

// ValidateCluster fails with BadRequest unless this is the id of one logical cluster. Wildcard isn't one.
func ValidateCluster(cluster logicalcluster.Name) error {
	if !clusterID.MatchString(cluster.String()) {
		return apierrors.NewBadRequest(fmt.Sprintf("%q is not the id of a logical cluster", cluster))
	}
	return nil
}

type clusterKey struct{}

// WithCluster puts the logical cluster of a request into its context: an id, or Wildcard
// for reads over all clusters. All storage keys are made from it.
func WithCluster(ctx context.Context, cluster logicalcluster.Name) context.Context {
	return context.WithValue(ctx, clusterKey{}, cluster)
}

// ClusterFrom returns the logical cluster of a request; ok is false if it has none.
func ClusterFrom(ctx context.Context) (cluster logicalcluster.Name, ok bool) {
	cluster, ok = ctx.Value(clusterKey{}).(logicalcluster.Name)
	return cluster, ok && !cluster.Empty()
}

type uncachedKey struct{}

// WithoutCache makes lists read etcd itself. They are slower, and the only ones that prove that an object doesn't exist.
func WithoutCache(ctx context.Context) context.Context {
	return context.WithValue(ctx, uncachedKey{}, true)
}

func isUncached(ctx context.Context) bool { return ctx.Value(uncachedKey{}) != nil }

// Wildcard stands for all logical clusters. Only reads may use it.
const Wildcard logicalcluster.Name = "*"
