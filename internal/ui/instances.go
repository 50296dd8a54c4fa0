package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/client/graph"
)

// instanceList is what the list of instances shows.
type instanceList struct {
	Instances []graph.Instance `json:"instances"`
	Problems  []string         `json:"problems,omitempty"`
}

// instances lists all instances of the workspace, each in its highest version. Like kubectl, it lists cluster-scoped ones in any namespace.
func (s *Server) instances(_ *http.Request, f *follower) (func(context.Context) (any, error), error) {
	followed := map[schema.GroupVersionResource]*followed{}
	return func(ctx context.Context) (any, error) {
		kinds, err := s.kinds.Preferred()
		if err != nil {
			return nil, err
		}
		for _, kind := range kinds {
			if gvr := schema.GroupVersionResource(kind.GroupVersionResource); followed[gvr] == nil {
				namespace := s.namespace
				if !kind.Namespaced {
					namespace = ""
				}
				followed[gvr] = f.follow(s.reader.Objects.Resource(gvr).Namespace(namespace), "", withoutRows)
			}
		}
		out := instanceList{Instances: []graph.Instance{}}
		for _, kind := range kinds {
			gvr := schema.GroupVersionResource(kind.GroupVersionResource)
			found, err := followed[gvr].objects(ctx)
			if err != nil {
				out.Problems = append(out.Problems, fmt.Sprintf("%s: %v", gvr.GroupResource(), err))
			}
			for _, instance := range found {
				described, err := graph.Of(instance, graph.Options{Resource: gvr.Resource})
				if err != nil {
					return nil, err
				}
				out.Instances = append(out.Instances, described.Instance)
			}
		}
		slices.SortFunc(out.Instances, compareInstances)
		return out, nil
	}, nil
}

// withoutRows takes the inventories off instances that are only listed: most of their size.
func withoutRows(instance *unstructured.Unstructured) {
	unstructured.RemoveNestedField(instance.Object, "status", "composition", "resources")
	unstructured.RemoveNestedField(instance.Object, "status", "composition", "references")
	unstructured.RemoveNestedField(instance.Object, "spec")
}

func compareInstances(a, b graph.Instance) int {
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
	followed := f.follow(s.reader.Objects.Resource(of.GroupVersionResource).Namespace(of.namespace), byName(of.name), nil)
	return func(ctx context.Context) (*unstructured.Unstructured, error) {
		found, err := followed.objects(ctx)
		switch {
		case len(found) > 0:
			return found[0], err
		case err != nil:
			return nil, err
		default:
			return nil, fmt.Errorf("%s %q does not exist", of.GroupResource(), of.name)
		}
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
		shown.Overview, err = overviewOf(instance)
		return shown, cmp.Or(problem, err)
	}, nil
}
