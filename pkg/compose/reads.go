package compose

import (
	"context"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// manyChildren is the least number that is read with one list. A list looks at all objects of the namespace.
	manyChildren = 2 * fanOut
	// listPatience leaves the time to read the children one by one. A list waits for kcp to apply claims, and a single read doesn't.
	listPatience = 3 * time.Second
)

// reading is a child as it was read.
type reading struct {
	key    v1alpha1.ObjectKey
	gvr    schema.GroupVersionResource
	object *unstructured.Unstructured
	err    error
}

func (w *work) read(ctx context.Context, r reading) reading {
	at, err := w.plane(ctx, r.key.Target)
	if err != nil {
		r.err = err
		return r
	}
	r.object, r.err = at.Get(ctx, plane.Object{GVR: r.gvr, Namespace: r.key.Namespace, Name: r.key.Name})
	return r
}

// observe reads all children that are known to have been written. For the others, the first write fails with AlreadyExists
// if they exist. So does that of a child that was to be deleted, if it is wanted again.
func (w *work) observe(ctx context.Context) {
	var written []reading
	for _, row := range w.rows {
		isFound := row.ProducedKey != "" && w.request.Seen[row.Key()] != nil // by a dry run: functions must see it before anything is written
		if row.Name == "" || row.UID == "" && row.RunResult == "" && !isFound || row.State == v1alpha1.StateOrphaned || row.State == v1alpha1.StateDeleting && !w.dryRun {
			continue
		}
		r := reading{key: row.Key(), gvr: w.request.version(row), object: w.request.Seen[row.Key()]}
		if r.object != nil {
			w.recordRead(r)
		} else {
			written = append(written, r)
		}
	}
	w.readAll(ctx, written)
}

func (w *work) readAll(ctx context.Context, children []reading) {
	for _, done := range inParallel(ctx, w.listMany(ctx, children), w.read) {
		if done.err != nil && w.composer.stored().IsGone(ctx, w.request.instanceKey(), *w.row(done.key)) { // its API may be withdrawn
			done.err = apierrors.NewNotFound(done.key.GroupResource, done.key.Name)
		}
		w.recordRead(done)
	}
}

// collection is where one list finds children.
type collection struct {
	target    v1alpha1.Target
	gvr       schema.GroupVersionResource
	namespace string
}

func (r reading) collection() collection { return collection{r.key.Target, r.gvr, r.key.Namespace} }

// listMany reads the children that share a collection with many others, and returns those that are left to read. A child that a list
// lacks is among them: it may only have lost its label.
func (w *work) listMany(ctx context.Context, children []reading) (left []reading) {
	counts := map[collection]int{}
	for _, child := range children {
		counts[child.collection()]++
	}
	maps.DeleteFunc(counts, func(_ collection, count int) bool { return count < manyChildren })
	large := slices.Collect(maps.Keys(counts))
	lists := inParallel(ctx, large, w.list)
	for _, child := range children {
		if i := slices.Index(large, child.collection()); i >= 0 && lists[i][child.key.Name] != nil {
			child.object = lists[i][child.key.Name]
			w.recordRead(child)
		} else {
			left = append(left, child)
		}
	}
	return left
}

// list returns the objects with the instance's label by their names; none if that fails.
func (w *work) list(ctx context.Context, in collection) map[string]*unstructured.Unstructured {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	at, err := w.plane(ctx, in.target)
	if err != nil {
		return nil
	}
	own := labels.SelectorFromSet(labels.Set{v1alpha1.LabelInstanceUID: string(w.request.Instance.GetUID())})
	objects, err := at.List(ctx, in.gvr, in.namespace, own, len(w.rows))
	if err != nil {
		logger(ctx, w.request).V(2).Info("children are read one by one", "err", err)
	}
	named := make(map[string]*unstructured.Unstructured, len(objects))
	for _, object := range objects {
		named[object.GetName()] = object
	}
	return named
}

func (w *work) recordRead(r reading) {
	state, row := w.child(r.key), w.row(r.key)
	delete(w.observed, r.key)
	state.live, state.foreign = r.object, nil
	switch {
	case r.err == nil && row != nil && w.request.owns(*row, r.object):
		w.observed[r.key] = r.object
	case r.err == nil:
		state.foreign = r.object
	case plane.IsGone(r.err):
		noteLoss(row)
		w.forgetUID(r.key)
	default:
		state.err = r.err
	}
}
