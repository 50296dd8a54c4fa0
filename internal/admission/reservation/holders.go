package reservation

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// twinInfix marks the API group that has the namespaced twins of cluster-scoped managed kinds.
	twinInfix = ".m."
	// pageSize lets objects of 80 KiB fit into the bound on the bytes of a list.
	pageSize = 100
)

// Holders finds the consumers' managed resources on one plane. Those from before an upgrade, or newer than a restored backup, may have no
// record. It lists each kind once, so it is for one request. The zero value is ready. Safe for concurrent use.
type Holders struct {
	mutex  sync.Mutex
	byKind map[string]*census
}

type holder struct {
	External
	consumer  logicalcluster.Name
	isLeaving bool
	// isComposed says that it is no instance's, and has a controller.
	isComposed bool
	// handedTo is the key of the instance that a composite's resource is released to.
	handedTo string
}

func holderOf(managed *unstructured.Unstructured, external External) holder {
	h := holder{External: external, consumer: ownerOf(managed), isLeaving: managed.GetDeletionTimestamp() != nil}
	h.isComposed = h.consumer == "" && metav1.GetControllerOf(managed) != nil
	if managed.GetLabels()[v1alpha1.LabelComposite] != "" {
		h.handedTo = managed.GetAnnotations()[v1alpha1.AnnotationReleasedBy]
	}
	return h
}

// census is a selector that a plane shows each object to, so that it need not keep them all.
type census struct {
	labels.Selector
	byName map[string][]holder
}

// Visit notes a managed resource.
func (c *census) Visit(managed *unstructured.Unstructured) {
	if external, manages := ExternalOf(managed); manages {
		c.byName[external.Name] = append(c.byName[external.Name], holderOf(managed, external))
	}
}

// find returns the managed resources that may stand for a child's external object.
func (h *Holders) find(ctx context.Context, at plane.Plane, child plane.Object, external External) ([]holder, error) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.byKind == nil {
		h.byKind = map[string]*census{}
	}
	if h.byKind[external.Kind] == nil {
		all := &census{labels.Everything(), map[string][]holder{}}
		if err := all.add(ctx, at, child); err != nil {
			return nil, err
		}
		if err := all.addTwin(ctx, at, child); err != nil {
			return nil, err
		}
		h.byKind[external.Kind] = all
	}
	return slices.DeleteFunc(slices.Clone(h.byKind[external.Kind].byName[external.Name]), func(other holder) bool {
		return !external.overlaps(other.External)
	}), nil
}

func (c *census) add(ctx context.Context, at plane.Plane, like plane.Object) error {
	unvisited, err := at.List(ctx, like.GVR, "", c, pageSize)
	if apierrors.IsForbidden(err) && like.Namespace != "" {
		unvisited, err = at.List(ctx, like.GVR, like.Namespace, c, pageSize)
	}
	for _, managed := range unvisited {
		c.Visit(managed)
	}
	return err
}

// addTwin ignores a kind that is not installed or that krop has no rights to, since no child can have it.
func (c *census) addTwin(ctx context.Context, at plane.Plane, child plane.Object) error {
	_, twin, err := at.Find(ctx, twinOf(child)) // for its version
	if err == nil || plane.IsGone(err) {
		err = c.add(ctx, at, twin)
	}
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

func twinOf(child plane.Object) plane.Object {
	if before, after, isNamespaced := strings.Cut(child.GVR.Group, twinInfix); isNamespaced {
		child.GVR.Group, child.Namespace = before+"."+after, ""
		return child
	}
	words := strings.Split(child.GVR.Group, ".")
	child.GVR.Group, child.Namespace = strings.Join(slices.Insert(words, max(0, len(words)-2), "m"), "."), metav1.NamespaceDefault
	return child
}

// ownerOf returns the consumer whose child an object is, or was until it was released; empty if there is none.
func ownerOf(object *unstructured.Unstructured) logicalcluster.Name {
	if consumer := consumerOf(object); consumer != "" {
		return consumer
	}
	_, rest, _ := strings.Cut(object.GetAnnotations()[v1alpha1.AnnotationReleasedBy], "|")
	consumer, _, _ := strings.Cut(rest, "|")
	return logicalcluster.Name(consumer)
}
