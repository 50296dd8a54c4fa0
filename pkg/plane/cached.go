package plane

import (
	"context"
	"errors"
	"net/http"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// cachedPlane tells the cache of children what its calls have found or done. It only reads the cache for a childcache.Read.
type cachedPlane struct {
	Plane
	cache   *childcache.Cache
	server  string
	cluster logicalcluster.Name // empty unless the server's watches span workspaces
}

func (s *Set) cached(live Plane, server string, cluster logicalcluster.Name) Plane {
	if s.cache == nil {
		return live
	}
	return cachedPlane{live, s.cache, server, cluster}
}

func (p cachedPlane) keyOf(object Object) (childcache.Scope, childcache.Name) {
	return childcache.Scope{Server: p.server, GVR: object.GVR}, childcache.Name{Cluster: p.cluster.String(), Namespace: object.Namespace, Name: object.Name}
}

func (p cachedPlane) call(object Object, isDryRun bool, do func() (*unstructured.Unstructured, error)) (*unstructured.Unstructured, error) {
	began := p.cache.Now()
	answer, err := do()
	if !isDryRun {
		scope, name := p.keyOf(object)
		p.cache.Answered(scope, name, began, answer)
	}
	return answer, err
}

// Get implements Plane.
func (p cachedPlane) Get(ctx context.Context, object Object) (*unstructured.Unstructured, error) {
	if object.IsHint { // its answer must not get into the cache
		return p.Plane.Get(ctx, object)
	}
	if read := childcache.ReadIn(ctx); read != nil {
		if read.Reader.Name != "" {
			return p.getReferenced(ctx, object, read)
		}
		scope, name := p.keyOf(object)
		if found := p.cache.Get(scope, name, read.Since); found != nil && found.GetUID() == read.UID {
			read.Hit = true
			return found, nil
		}
	}
	return p.call(object, false, func() (*unstructured.Unstructured, error) { return p.Plane.Get(ctx, object) })
}

func (p cachedPlane) getReferenced(ctx context.Context, object Object, read *childcache.Read) (*unstructured.Unstructured, error) {
	scope, name := p.keyOf(object)
	scope.Reader = read.Reader
	if read.Since != 0 {
		if found := p.cache.Get(scope, name, read.Since); found != nil {
			read.Hit = true
			return found, nil
		}
	}
	answered := p.cache.Expect(scope, name)
	found, err := p.call(object, false, func() (*unstructured.Unstructured, error) { return p.Plane.Get(ctx, object) })
	answered(found)
	return found, err
}

// Find implements Plane.
func (p cachedPlane) Find(ctx context.Context, object Object) (live *unstructured.Unstructured, at Object, err error) {
	_, err = p.call(object, false, func() (_ *unstructured.Unstructured, err error) {
		if live, at, err = p.Plane.Find(ctx, object); at.GVR != object.GVR {
			return nil, err
		}
		return live, err
	})
	return live, at, err
}

// Create implements Plane.
func (p cachedPlane) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	return p.call(locate(gvr, object), options.DryRun, func() (*unstructured.Unstructured, error) { return p.Plane.Create(ctx, gvr, object, options) })
}

// Apply implements Plane.
func (p cachedPlane) Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	return p.call(locate(gvr, desired), options.DryRun, func() (*unstructured.Unstructured, error) { return p.Plane.Apply(ctx, gvr, desired, live, options) })
}

// Update implements Plane.
func (p cachedPlane) Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	return p.call(locate(gvr, object), options.DryRun, func() (*unstructured.Unstructured, error) { return p.Plane.Update(ctx, gvr, object, options) })
}

// Delete implements Plane.
func (p cachedPlane) Delete(ctx context.Context, object Object, only DeleteOptions) (gone bool, err error) {
	_, err = p.call(object, false, func() (_ *unstructured.Unstructured, err error) {
		gone, err = p.Plane.Delete(ctx, object, only)
		return nil, err
	})
	return gone, err
}

// caching returns a source like plain that also fills the cache. Without a cache or a selector, that is plain itself.
func (s *Set) caching(plain *cache.ListWatch, config *rest.Config, selector string, of childcache.Selection) *cache.ListWatch {
	if s.cache == nil || selector == "" {
		return plain
	}
	client, err := rest.UnversionedRESTClientFor(metadata.ConfigFor(config))
	if err == nil {
		of.Labels, err = labels.Parse(selector)
	}
	if err != nil {
		return plain // which has the same configuration and selector, and reports what is wrong with them
	}
	return orMetadata(s.cache.Source(of, func() *rest.Request { return client.Get().AbsPath(resourcePath(of.GVR, of.Namespace)...) }), plain)
}

// reflectFor is Reflect for one subscriber. If that is a reader, the objects that it refers to are cached between their events.
func (s *Set) reflectFor(ctx context.Context, name string, source *cache.ListWatch, of childcache.Selection, to subscriber) {
	if to.reader.Name != "" {
		of.Reader = to.reader
		source = s.cache.Following(of, source)
		handle := to.handle
		to.handle = func(event watch.EventType, object metav1.Object) {
			if event != watch.Bookmark {
				s.cache.Changed(of, object)
			}
			handle(event, object)
		}
	}
	reporting := *source
	reporting.ListWithContextFunc = func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		list, err := CompleteList(source.ListWithContext(ctx, options))
		if err != nil {
			to.reportOutage()
		}
		return list, err
	}
	Reflect(ctx, name, &reporting, newObjectStore(&to))
}

// orMetadata gives up whole objects once their list exceeds the bound on a Host's answers, so that events keep coming.
func orMetadata(whole, plain *cache.ListWatch) *cache.ListWatch {
	current := whole
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list, err := current.ListWithContext(ctx, options)
			if errors.As(err, new(*http.MaxBytesError)) {
				current = plain
			}
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return current.WatchWithContext(ctx, options)
		},
	}
}
