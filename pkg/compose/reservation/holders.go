package reservation

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// pageSize lets objects of 80 KiB fit into the bound on the bytes of a list.
	pageSize = 100
	// proofPatience is how long one request reads kinds before it stops waiting for their indexes, and lists. Each takes about a
	// second, so an instance with many kinds would otherwise use up the time of a write.
	proofPatience = 8 * time.Second
)

// Holders finds the objects on one plane that have a name. Those from before an upgrade, or newer than a restored backup, may have no
// record. It reads each kind once, so it is for one request. The zero value is ready. Safe for concurrent use.
type Holders struct {
	mutex  sync.Mutex
	byKind map[censusKey]*census
	// spent is the time that reading them has taken.
	spent time.Duration
}

type censusKey struct {
	resource schema.GroupResource
	reading
}

type holder struct {
	External
	consumer logicalcluster.Name
	uid      types.UID
	object   types.NamespacedName
	// instance is empty if the object doesn't say it.
	instance  string
	isLeaving bool
	// isComposed says that it is a managed resource of no instance, and has a controller.
	isComposed bool
	// isUnowned says that it has neither an instance nor a controller, as the administrator's own objects.
	isUnowned bool
	// handedTo is the key of the instance that a composite's resource is released to.
	handedTo string
}

func holderOf(object *unstructured.Unstructured, external External) holder {
	consumer := logicalcluster.Name(strings.Clone(ownerOf(object).String())) // or an index would keep the whole annotation
	h := holder{
		External: external, consumer: consumer, uid: object.GetUID(), instance: instanceOf(object),
		object:    types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()},
		isLeaving: object.GetDeletionTimestamp() != nil || IsGivenUp(object),
		isUnowned: consumer == "" && metav1.GetControllerOf(object) == nil,
	}
	if !external.reading().isManaged {
		return h // an operator may repeat a consumer's name in an object of its own, as for an ACME challenge
	}
	h.isComposed = h.consumer == "" && !h.isUnowned
	if object.GetLabels()[v1alpha1.LabelComposite] != "" {
		h.handedTo = object.GetAnnotations()[v1alpha1.AnnotationReleasedBy]
	}
	return h
}

// census is a selector that a plane shows each object to, so that it need not keep them all.
type census struct {
	demand
	index *index
	// isUnproven says that the index may lag.
	isUnproven bool
	// onlyIn is set if krop may not list all namespaces.
	onlyIn string
}

func (c *census) readFeed(ctx context.Context, from plane.Feed) error {
	read, isProven, err := hostIndexes.read(ctx, from, c.demand)
	if err == nil {
		c.index, c.isUnproven = read, !isProven
	}
	return err
}

// search is for the objects of any kind whose names overlap with one of a child's.
type search struct {
	at       plane.Plane
	child    plane.Object
	rule     knownkinds.Rule
	external External
	// trusts says that the result may lack the latest changes, as far as a watch lags.
	trusts   bool
	absences absences
	// isOwn is that of ExternalRequest.
	isOwn func(schema.GroupResource, types.NamespacedName) bool
}

func (h *Holders) find(ctx context.Context, of search) (found []holder, _ error) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.byKind == nil {
		h.byKind = map[censusKey]*census{}
	}
	for _, like := range append([]plane.Object{of.child}, slices.DeleteFunc(relatedTo(of.child, of.rule), of.absences.has)...) {
		key := censusKey{like.GVR.GroupResource(), of.external.reading()}
		if known := h.byKind[key]; !known.has(like.Namespace) || (known.isUnproven && !of.trusts) {
			all, err := h.take(ctx, of, like)
			if err != nil {
				return nil, err
			}
			h.byKind[key] = all
		}
		for _, other := range h.byKind[key].index.overlapping(of.external) {
			if !other.isUnowned || of.isOwn == nil || !of.isOwn(key.resource, other.object) {
				found = append(found, other)
			}
		}
	}
	return found, nil
}

// take reads the kind of the child, or a related one.
func (h *Holders) take(ctx context.Context, of search, like plane.Object) (*census, error) {
	want := demand{by: of.external.reading(), trusts: of.trusts, patience: proofPatience - h.spent}
	all := &census{demand: want, index: newIndex(want.by)}
	began := time.Now()
	defer func() { h.spent += time.Since(began) }()
	if like == of.child {
		return all, all.add(ctx, of.at, like)
	}
	// No child can have a kind that is not installed, or that krop has no rights to.
	err := all.addRelated(ctx, of.at, like)
	if apierrors.IsForbidden(err) {
		all.onlyIn = like.Namespace
	} else if !apierrors.IsNotFound(err) {
		return all, err
	}
	of.absences.add(like)
	return all, nil
}

func (c *census) has(namespace string) bool {
	return c != nil && slices.Contains([]string{"", namespace}, c.onlyIn)
}

func (c *census) add(ctx context.Context, at plane.Plane, like plane.Object) error {
	options := plane.ListOptions{Labels: labels.Everything(), Limit: pageSize, Visit: c.index.put, ReadFeed: c.readFeed}
	_, err := at.List(ctx, like.GVR, "", options)
	if apierrors.IsForbidden(err) && like.Namespace != "" {
		c.onlyIn = like.Namespace
		_, err = at.List(ctx, like.GVR, like.Namespace, options)
	}
	return err
}

func (c *census) addRelated(ctx context.Context, at plane.Plane, like plane.Object) error {
	_, served, err := at.Find(ctx, like) // for its version
	if err == nil || plane.IsGone(err) {
		return c.add(ctx, at, served)
	}
	return err
}

// relatedTo returns the child as each of the other kinds that can have its name.
func relatedTo(child plane.Object, rule knownkinds.Rule) (related []plane.Object) {
	if rule.TwinInfix != "" {
		related = append(related, twinOf(child, rule.TwinInfix))
	}
	for _, text := range rule.AlsoIn {
		if gvr, _ := schema.ParseResourceArg(text); gvr != nil && gvr.GroupResource() != child.GVR.GroupResource() {
			related = append(related, plane.Object{GVR: *gvr, Namespace: child.Namespace, Name: child.Name})
		}
	}
	return related
}

func twinOf(child plane.Object, twinInfix string) plane.Object {
	if before, after, isNamespaced := strings.Cut(child.GVR.Group, twinInfix); isNamespaced {
		child.GVR.Group, child.Namespace = before+"."+after, ""
		return child
	}
	words := strings.Split(child.GVR.Group, ".")
	child.GVR.Group, child.Namespace = strings.Join(slices.Insert(words, max(0, len(words)-2), strings.Trim(twinInfix, ".")), "."), metav1.NamespaceDefault
	return child
}

// ownerOf returns the consumer whose child an object is, or was until it was released; empty if there is none.
func ownerOf(object *unstructured.Unstructured) logicalcluster.Name {
	if consumer := consumerOf(object); consumer != "" {
		return consumer
	}
	return v1alpha1.ParseInstanceKey(instanceOf(object)).Cluster
}

// instanceOf returns the key of the instance that an object belongs to, or was released by.
func instanceOf(object *unstructured.Unstructured) string {
	marks := object.GetAnnotations()
	if consumerOf(object) != "" {
		return marks[v1alpha1.AnnotationInstance]
	}
	return marks[v1alpha1.AnnotationReleasedBy]
}

// findData is find without the kinds that only refer to the data, as an ACL does.
func (h *Holders) findData(ctx context.Context, of search) ([]holder, error) {
	of.rule.AlsoIn = nil
	return h.find(ctx, of)
}
