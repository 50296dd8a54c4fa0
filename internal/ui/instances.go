package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/client/servedkinds"
)

// instanceList is what the list of instances shows.
type instanceList struct {
	Instances []shownInstance `json:"instances"`
	// Namespace is that of --namespace, or else the kubeconfig's.
	Namespace string `json:"namespace"`
	// Narrowed says that the list has only that namespace, for some kinds or all.
	Narrowed bool `json:"narrowed,omitempty"`
	// Forbidden are the kinds that the user may not list.
	Forbidden []servedkinds.Kind `json:"forbidden,omitempty"`
}

// instances lists all instances of the workspace, each in its highest version. Like kubectl, it lists cluster-scoped ones in any namespace.
func (s *Server) instances(_ *http.Request, f *follower) (func(context.Context) (any, error), error) {
	followed := map[metav1.GroupVersionResource]*followed{}
	return func(ctx context.Context) (any, error) {
		kinds, err := s.kinds.Preferred()
		if err != nil {
			return nil, err
		}
		for _, kind := range kinds {
			if followed[kind.GroupVersionResource] == nil {
				followed[kind.GroupVersionResource] = f.follow(withoutRows, s.sourcesOf(kind)...)
			}
		}
		out := &instanceList{Instances: []shownInstance{}, Namespace: s.ownNamespace(), Narrowed: s.namespace != ""}
		var problem error
		for _, kind := range kinds {
			err := out.add(ctx, kind, followed[kind.GroupVersionResource])
			// Old rows weigh more than missing ones.
			if _, isStale := errors.AsType[*staleError](problem); err != nil && !isStale {
				problem = fmt.Errorf("%s.%s: %w", kind.Resource, kind.Group, err)
			}
		}
		slices.SortFunc(out.Instances, compareInstances)
		return out, problem
	}, nil
}

func (s *Server) ownNamespace() string {
	return cmp.Or(s.namespace, s.defaultNamespace, metav1.NamespaceDefault)
}

// sourcesOf has the kubeconfig's namespace for a user who may not list all.
func (s *Server) sourcesOf(kind servedkinds.Kind) []source {
	all := s.reader.Objects.Resource(schema.GroupVersionResource(kind.GroupVersionResource))
	own := source{client: all.Namespace(s.ownNamespace())}
	switch {
	case !kind.Namespaced:
		return []source{{client: all}}
	case s.namespace != "":
		return []source{own}
	default:
		return []source{{client: all}, own}
	}
}

// add returns an error if the kind's instances are missing or old.
func (l *instanceList) add(ctx context.Context, kind servedkinds.Kind, instances *followed) error {
	found, problem := instances.objects(ctx)
	if apierrors.IsForbidden(problem) {
		l.Forbidden = append(l.Forbidden, kind)
		return nil
	}
	if instances.hasFallenBack() {
		l.Narrowed = true
	}
	for _, instance := range found {
		described, err := graph.Of(instance, graph.Options{Resource: kind.Resource})
		if err != nil {
			return err
		}
		l.Instances = append(l.Instances, showInstance(described.Instance, instance))
	}
	return problem
}

// withoutRows takes the inventories off instances that are only listed: most of their size.
func withoutRows(instance *unstructured.Unstructured) {
	unstructured.RemoveNestedField(instance.Object, "status", "composition", "resources")
	unstructured.RemoveNestedField(instance.Object, "status", "composition", "references")
	unstructured.RemoveNestedField(instance.Object, "spec")
}

func compareInstances(a, b shownInstance) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.APIVersion, b.APIVersion))
}

// workspaceOf is the path of the workspace in an address of kcp, and the host of any other API server.
func workspaceOf(address string) string {
	parsed, err := url.Parse(address)
	if err != nil {
		return ""
	}
	if _, workspace, found := strings.Cut(parsed.Path, "/clusters/"); found {
		return strings.TrimRight(workspace, "/")
	}
	return parsed.Host
}

// selected is the instance that a request is about.
type selected struct {
	schema.GroupVersionResource
	namespace, name string
}

func selectedBy(r *http.Request) (selected, error) {
	query := r.URL.Query()
	out := selected{
		GroupVersionResource: schema.GroupVersionResource{Group: query.Get("group"), Version: query.Get("version"), Resource: query.Get("resource")},
		namespace:            query.Get("namespace"), name: query.Get("name"),
	}
	if out.Version == "" || out.Resource == "" || out.name == "" {
		return out, fmt.Errorf("version, resource and name of an instance are required")
	}
	return out, nil
}

// followInstance follows the instance that a request is about.
func (s *Server) followInstance(r *http.Request, f *follower) (func(context.Context) (*unstructured.Unstructured, error), selected, error) {
	of, err := selectedBy(r)
	if err != nil {
		return nil, of, err
	}
	followed := f.follow(nil, source{client: s.reader.Objects.Resource(of.GroupVersionResource).Namespace(of.namespace), name: of.name})
	return func(ctx context.Context) (*unstructured.Unstructured, error) {
		return onlyObject(ctx, followed, of.GroupResource().String(), of.name)
	}, of, nil
}

// instance shows what one instance consists of.
func (s *Server) instance(r *http.Request, f *follower) (func(context.Context) (any, error), error) {
	current, of, err := s.followInstance(r, f)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (any, error) {
		instance, problem := current(ctx)
		if instance == nil {
			return nil, problem
		}
		out, err := s.reader.Graph(ctx, instance, graph.Options{Resource: of.Resource})
		if err != nil {
			return nil, err
		}
		shown := explain(out, func(of graph.Instance) string { return s.exportOf(ctx, of) })
		shown.Instance = showInstance(out.Instance, instance)
		shown.Overview, err = overviewOf(instance)
		return shown, cmp.Or(problem, err)
	}, nil
}
