package release

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// maxIndexBytes is room for over 20,000 workloads. A tenant may have chosen the host.
	maxIndexBytes = 32 << 20
	// entryBytes is what a workload takes beside its content.
	entryBytes = 256
	// maxSilence is when a watch may hang: API servers send a bookmark each minute.
	maxSilence = 3 * time.Minute
	// deploymentRevision tells the Pods of a Deployment's present template from earlier ones.
	deploymentRevision = "deployment.kubernetes.io/revision"
)

var (
	errTooLarge = errors.New("there are too many")
	errEnded    = errors.New("the watch has ended")
)

// index has the workloads of one feed, from one list until its watch ends. Safe for concurrent use.
type index struct {
	row *knownkinds.Release
	// listed is closed when the first list has ended.
	listed chan struct{}

	mutex sync.Mutex
	// err ends the use of the index.
	err       error
	workloads map[types.NamespacedName]entry
	size      int
	// installed and readers are by the name of a release.
	installed map[types.NamespacedName]sets.Set[types.NamespacedName]
	readers   map[types.NamespacedName]sets.Set[v1alpha1.InstanceKey]
}

type entry struct {
	release types.NamespacedName
	// content lacks the version, so that it only differs after a change that matters.
	content []byte
	version string
}

func newIndex(row *knownkinds.Release) *index {
	return &index{
		row: row, listed: make(chan struct{}), workloads: map[types.NamespacedName]entry{},
		installed: map[types.NamespacedName]sets.Set[types.NamespacedName]{}, readers: map[types.NamespacedName]sets.Set[v1alpha1.InstanceKey]{},
	}
}

// begin lists, and opens the watch that follows.
func (x *index) begin(ctx context.Context, from plane.Feed) (stream plane.FeedStream, err error) {
	defer close(x.listed)
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var full error
	version, err := from.List(ctx, func(object *unstructured.Unstructured) {
		_, full = x.apply(watch.Added, object)
		if full != nil {
			cancel()
		}
	})
	err = cmp.Or(full, err)
	if err == nil {
		stream, err = from.Watch(ctx, version, lifetime)
	}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	x.err = err
	if err != nil {
		x.workloads, x.installed = nil, nil
	}
	return stream, err
}

// follow applies the events of a stream until it ends, and says which instances each one concerns.
func (x *index) follow(stream plane.FeedStream, changed func(v1alpha1.InstanceKey)) {
	defer stream.Close()
	silence := time.AfterFunc(maxSilence, stream.Close)
	defer silence.Stop()
	for {
		event, object, err := stream.Next()
		if err != nil {
			return
		}
		silence.Reset(maxSilence)
		if event == watch.Bookmark {
			continue
		}
		concerned, err := x.apply(event, object)
		if err != nil {
			return
		}
		for instance := range concerned {
			changed(instance)
		}
	}
}

func (x *index) apply(event watch.EventType, object *unstructured.Unstructured) (concerned sets.Set[v1alpha1.InstanceKey], _ error) {
	name := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
	var next entry
	if event != watch.Deleted {
		next = x.entryOf(object)
	}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if x.size > maxIndexBytes {
		return nil, errTooLarge
	}
	before, had := x.workloads[name]
	if had {
		x.size -= len(before.content) + entryBytes
		delete(x.workloads, name)
		if x.installed[before.release].Delete(name).Len() == 0 {
			delete(x.installed, before.release)
		}
	}
	if next.content != nil {
		x.size += len(next.content) + entryBytes
		x.workloads[name] = next
		insert(x.installed, next.release, name)
	}
	if bytes.Equal(before.content, next.content) {
		return nil, nil
	}
	return x.readers[before.release].Union(x.readers[next.release]), nil
}

func insert[T comparable](into map[types.NamespacedName]sets.Set[T], release types.NamespacedName, member T) {
	if into[release] == nil {
		into[release] = sets.New[T]()
	}
	into[release].Insert(member)
}

// entryOf keeps what says whether a workload is ready, and what finds its Pods. It changes the object.
func (x *index) entryOf(object *unstructured.Unstructured) entry {
	e := entry{release: ownerOf(x.row, object), version: object.GetResourceVersion()}
	object.SetAnnotations(map[string]string{deploymentRevision: object.GetAnnotations()[deploymentRevision]})
	object.SetResourceVersion("")
	object.SetManagedFields(nil)
	unstructured.RemoveNestedField(object.Object, "spec", "template")
	unstructured.RemoveNestedField(object.Object, "spec", "volumeClaimTemplates")
	e.content, _ = object.MarshalJSON() // it came as JSON
	return e
}

// read returns the workloads with a release's labels, by namespace and name. The release's instance hears of their next change.
func (x *index) read(r Release) (found []*unstructured.Unstructured, _ error) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if x.err != nil {
		return nil, x.err
	}
	insert(x.readers, r.name(), r.instance)
	for name := range x.installed[r.name()] {
		if r.isForeign(name.Namespace) { // it must not count towards the bound
			continue
		}
		if len(found) == maxObjects {
			return nil, errTooLarge
		}
		workload := &unstructured.Unstructured{}
		if err := workload.UnmarshalJSON(x.workloads[name].content); err != nil {
			return nil, err
		}
		workload.SetResourceVersion(x.workloads[name].version)
		found = append(found, workload)
	}
	slices.SortFunc(found, func(a, b *unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return found, nil
}

// end returns the instances that have read the index, and would miss changes from now on.
func (x *index) end() (readers []v1alpha1.InstanceKey) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	x.err = cmp.Or(x.err, errEnded)
	for _, instances := range x.readers {
		readers = append(readers, instances.UnsortedList()...)
	}
	return readers
}
