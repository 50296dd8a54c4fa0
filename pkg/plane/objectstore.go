package plane

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"unique"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// objectStore turns what a watch sees into events for its subscribers. What is stored of each object tells whether it has changed, and
// what it was. Safe for concurrent use.
type objectStore struct {
	mutex       sync.Mutex // held while subscribers handle events, so that each gets one at a time
	stored      map[ObjectID]storedObject
	subscribers sets.Set[*subscriber]
	listed      bool
}

// subscriber gets the events of the objects that have its labels. An object that gets or loses them is added or deleted for it.
type subscriber struct {
	labels markLabels
	// relists says that it gets a Bookmark after each list, and not only after the first.
	relists bool
	// reader is the export of a watch of all objects; zero for one of children.
	reader v1alpha1.ExportKey
	handle func(watch.EventType, metav1.Object)
	// onOutage may be nil.
	onOutage func()
}

func (s subscriber) reportOutage() {
	if s.onOutage != nil {
		s.onOutage()
	}
}

// serialized gets one event at a time, even from several stores.
func (s subscriber) serialized() subscriber {
	var handling sync.Mutex
	handle := s.handle
	s.handle = func(event watch.EventType, object metav1.Object) {
		handling.Lock()
		defer handling.Unlock()
		handle(event, object)
	}
	return s
}

// storedObject is small, since there is one for each child: values that many children share are interned.
type storedObject struct {
	version string
	uid     types.UID
	labels  markLabels
	// writers are the field managers of krop that have written the object.
	writers     unique.Handle[string]
	fingerprint fingerprint
}

// storedLabels are the labels by which an event finds its instance, and an orphan is known.
var storedLabels = [...]string{
	v1alpha1.LabelInstanceUID, v1alpha1.LabelConsumerCluster, v1alpha1.LabelProviderCluster,
	v1alpha1.LabelBlueprint, v1alpha1.LabelNode, v1alpha1.LabelInstallation,
}

// markLabels are the values of storedLabels.
type markLabels [len(storedLabels)]unique.Handle[string]

func markLabelsOf(set labels.Set) (values markLabels) {
	for i, label := range storedLabels {
		values[i] = unique.Make(set[label])
	}
	return values
}

// absent is the value of a label that an object doesn't have, or a subscriber doesn't ask for.
var absent = unique.Make("")

// selects says whether an object with the labels is one that the subscriber asks for.
func (s *subscriber) selects(has markLabels) bool {
	for i, wanted := range s.labels {
		if wanted != absent && wanted != has[i] {
			return false
		}
	}
	return true
}

var _ Observer[*metav1.PartialObjectMetadata] = &objectStore{}

func newObjectStore(to ...*subscriber) *objectStore {
	return &objectStore{stored: map[ObjectID]storedObject{}, subscribers: sets.New(to...)}
}

// subscribe adds a subscriber. All objects that are known are added for it at once.
func (s *objectStore) subscribe(to *subscriber) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.subscribers.Insert(to)
	for id, known := range s.stored {
		if to.selects(known.labels) {
			to.handle(watch.Added, known.object(id))
		}
	}
	if s.listed {
		to.handle(watch.Bookmark, nil)
	}
}

func (s *objectStore) unsubscribe(from *subscriber) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.subscribers.Delete(from)
}

// Put implements Observer. A version that is stored already is no event, nor is one that only has other claim labels.
func (s *objectStore) Put(seen *metav1.PartialObjectMetadata) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	id, now := idOf(seen), stored(seen)
	last, known := s.stored[id]
	if known && last.version == now.version {
		return
	}
	s.stored[id] = now
	if known && isOnlyRelabelled(last.fingerprint, now.fingerprint, seen) {
		return
	}
	for to := range s.subscribers {
		switch had, has := known && to.selects(last.labels), to.selects(now.labels); {
		case had && has:
			to.handle(watch.Modified, seen)
		case has:
			to.handle(watch.Added, seen)
		case had:
			to.handle(watch.Deleted, last.object(id))
		}
	}
}

// Remove implements Observer.
func (s *objectStore) Remove(id ObjectID, last *metav1.PartialObjectMetadata) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if last == nil {
		last = s.stored[id].object(id)
	}
	delete(s.stored, id)
	for to := range s.subscribers {
		if to.selects(markLabelsOf(last.Labels)) {
			to.handle(watch.Deleted, last)
		}
	}
}

// IDs implements Observer.
func (s *objectStore) IDs() []ObjectID {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Collect(maps.Keys(s.stored))
}

// Listed implements Observer.
func (s *objectStore) Listed() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for to := range s.subscribers {
		if !s.listed || to.relists {
			to.handle(watch.Bookmark, nil)
		}
	}
	s.listed = true
}

func stored(seen *metav1.PartialObjectMetadata) storedObject {
	var writers []string
	for _, managed := range seen.ManagedFields {
		if v1alpha1.InstanceOfManager(managed.Manager) != "" && !slices.Contains(writers, managed.Manager) {
			writers = append(writers, managed.Manager)
		}
	}
	return storedObject{
		version: seen.ResourceVersion, uid: seen.UID, labels: markLabelsOf(seen.Labels), writers: unique.Make(strings.Join(writers, ",")),
		fingerprint: fingerprintOf(seen.ObjectMeta),
	}
}

// object is what is known of an object: its identity, krop's labels, and which instances have written it.
func (s storedObject) object(id ObjectID) *metav1.PartialObjectMetadata {
	known := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
		Namespace: id.Namespace, Name: id.Name, UID: s.uid, ResourceVersion: s.version, Labels: map[string]string{},
	}}
	if id.Cluster != "" {
		known.Annotations = map[string]string{v1alpha1.AnnotationCluster: id.Cluster}
	}
	for i, label := range storedLabels {
		if value := s.labels[i].Value(); value != "" {
			known.Labels[label] = value
		}
	}
	for writer := range strings.SplitSeq(s.writers.Value(), ",") {
		if writer != "" {
			known.ManagedFields = append(known.ManagedFields, metav1.ManagedFieldsEntry{Manager: writer})
		}
	}
	return known
}
