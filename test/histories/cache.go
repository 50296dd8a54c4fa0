package histories

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"reflect"
	"strconv"
	"sync/atomic"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	restfake "k8s.io/client-go/rest/fake"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// watched is a resource on a plane whose children are in the cache.
type watched struct {
	place                place
	apiVersion, resource string
}

var watches = []watched{
	{onHost, "v1", namespaces},
	{onHost, "v1", secrets},
	{onHost, "v1", configMaps},
	{onHost, "v1", claims},
	{onHost, operatorAPI, applications},
	{onHost, operatorAPI, clusters},
	{onHost, operatorAPI, databases},
	{onHost, operatorAPI, backups},
	{onHost, "batch/v1", jobs},
	{atConsumer, "example.org/v1", vaults},
}

func (of watched) has(at key) bool {
	return memoryPlane{place: of.place}.key(of.resource, at.namespace, at.name) == at
}

// laggingCache is krop's own cache, with watches that deliver no event. It still learns from krop's reads and writes.
// The zero value is no cache.
type laggingCache struct {
	*childcache.Cache
	planes  map[place]plane.Plane
	servers map[place]string
}

// openCache lists the objects, with the stale ones in place of their present versions. The next start uses it.
func (w *world) openCache(ctx context.Context, present, stale objects) {
	w.cache = laggingCache{childcache.New(childcache.DefaultBytes), map[place]plane.Plane{}, map[place]string{}}
	w.cache.Start(uint64(w.memory.version))
	// Each place is a workspace of a kcp that is never called.
	planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: "http://kcp.invalid"}, Consumers: reachable{}, Cache: w.cache.Cache})
	must(err)
	for _, in := range []place{onHost, atProvider, atConsumer} {
		export := v1alpha1.ExportKey{Cluster: logicalcluster.Name(in)}
		config, err := planes.Config(ctx, v1alpha1.TargetProvider, export, consumer)
		must(err)
		cached, err := planes.For(ctx, v1alpha1.TargetProvider, export, consumer)
		must(err)
		live, staleReads := memoryPlane{w, in}, &w.staleChildren
		if in == atProvider {
			staleReads = &w.staleProfiles
		}
		w.cache.servers[in] = config.Host
		w.cache.planes[in] = countingPlane{withLivePlane(cached, live), live, staleReads}
	}
	listed := maps.Clone(present)
	maps.Copy(listed, stale)
	for _, of := range watches {
		w.cache.list(ctx, of, listed, w.memory.version)
	}
	w.cache.followProfile(ctx, listed[profileKey].object)
}

// withLivePlane replaces the HTTP client below krop's caching plane, whose type pkg/plane does not export.
func withLivePlane(cached, live plane.Plane) plane.Plane {
	copied := reflect.New(reflect.TypeOf(cached)).Elem()
	copied.Set(reflect.ValueOf(cached))
	copied.FieldByName("Plane").Set(reflect.ValueOf(live))
	return copied.Interface().(plane.Plane)
}

func (c laggingCache) scopeOf(of watched) childcache.Scope {
	return childcache.Scope{Server: c.servers[of.place], GVR: schema.FromAPIVersionAndKind(of.apiVersion, "").GroupVersion().WithResource(of.resource)}
}

func (c laggingCache) list(ctx context.Context, of watched, all objects, version int) {
	selector, err := labels.Parse(v1alpha1.LabelBlueprint)
	must(err)
	list := &unstructured.UnstructuredList{}
	list.SetResourceVersion(strconv.Itoa(version))
	for at, e := range all {
		if e.object != nil && of.has(at) && selector.Matches(labels.Set(e.object.GetLabels())) {
			list.Items = append(list.Items, *e.object)
		}
	}
	body, err := list.MarshalJSON()
	must(err)
	server := &restfake.RESTClient{Resp: &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}}
	_, err = c.Source(childcache.Selection{Scope: c.scopeOf(of), Labels: selector}, server.Get).ListWithContext(ctx, metav1.ListOptions{})
	must(err)
}

func (c laggingCache) keyOfProfile() (childcache.Scope, childcache.Name) {
	scope := c.scopeOf(watched{atProvider, "v1", configMaps})
	scope.Reader = exportOf(stores)
	return scope, childcache.Name{Namespace: profileKey.namespace, Name: profileKey.name}
}

// followProfile begins the watch of the referenced object, and gives the cache the answer of an earlier read.
func (c laggingCache) followProfile(ctx context.Context, profile *unstructured.Unstructured) {
	scope, name := c.keyOfProfile()
	silent := &cache.ListWatch{WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil }}
	_, err := c.Following(childcache.Selection{Scope: scope}, silent).WatchWithContext(ctx, metav1.ListOptions{})
	must(err)
	c.Expect(scope, name)(profile)
}

func (c laggingCache) deliverProfile(profile metav1.Object) {
	scope, _ := c.keyOfProfile()
	c.Changed(childcache.Selection{Scope: scope}, profile)
}

// stale returns the outdated objects that the cache would give to the next pass of an instance.
func (c laggingCache) stale(present objects) objects {
	stale := objects{}
	for _, stored := range present.keys(inStore, "") {
		instance := present[stored].object
		for at, live := range present {
			cached := c.hitFor(instance, at)
			if cached == nil {
				continue
			}
			cached.SetResourceVersion("1") // states share entries, so only this is sure to be below the present one
			if e := newEntry(at, cached, live.births); e.fingerprint != live.fingerprint {
				stale[at] = e
			}
		}
	}
	return stale
}

// hitFor returns nil for a miss, and for an object that the instance does not read.
func (c laggingCache) hitFor(instance *unstructured.Unstructured, at key) *unstructured.Unstructured {
	if at == profileKey && instance.GetName() == instanceKey.name {
		scope, name := c.keyOfProfile()
		return c.Get(scope, name, c.Since(instance))
	}
	name := childcache.Name{Namespace: at.namespace, Name: at.name}
	if at.place == inStore {
		name.Namespace = metav1.NamespaceDefault
	}
	for _, of := range watches {
		if !of.has(at) {
			continue
		}
		cached := c.Get(c.scopeOf(of), name, c.Since(instance))
		if cached != nil && cached.GetLabels()[v1alpha1.LabelInstanceUID] == string(instance.GetUID()) {
			return cached
		}
	}
	return nil
}

// reachable has no shard that is down, and no consumer.
type reachable struct{ plane.Consumers }

func (reachable) CheckReachable(logicalcluster.Name) error { return nil }

// countingPlane counts the reads whose answers are outdated.
type countingPlane struct {
	plane.Plane
	live       plane.Plane
	staleReads *atomic.Int64
}

func (p countingPlane) Get(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	answer, err := p.Plane.Get(ctx, object)
	if err != nil {
		return nil, err
	}
	if live, err := p.live.Get(ctx, object); err != nil || live.GetResourceVersion() != answer.GetResourceVersion() {
		p.staleReads.Add(1)
	}
	return answer, nil
}
