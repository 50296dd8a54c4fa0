package reservation

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
)

// maxSiblings bounds the children of one kind and namespace among which the first user of a Secret is searched.
const maxSiblings = 10000

// IsNamedIn says whether an object, which may be nil, has the Secret's name as the value of a field or an annotation.
func (s Secret) IsNamedIn(object *unstructured.Unstructured) bool {
	return object != nil && (s.isInSpec(object) || s.isIn(object.Object["status"]))
}

func (s Secret) isInSpec(object *unstructured.Unstructured) bool {
	for name, value := range object.Object {
		if name != "metadata" && name != "status" && name != "apiVersion" && s.isIn(value) {
			return true
		}
	}
	return slices.Contains(slices.Collect(maps.Values(object.GetAnnotations())), s.Name)
}

// isIn searches a JSON value of a kind that krop doesn't know.
func (s Secret) isIn(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(value)), s.isIn)
	case []any:
		return slices.ContainsFunc(value, s.isIn)
	default:
		return value == s.Name || value == s.Namespace+"/"+s.Name
	}
}

// evidence is what a plane says about a name.
type evidence struct {
	at     plane.Plane
	secret Secret
	// live is nil if the Secret doesn't exist.
	live *unstructured.Unstructured
}

func look(ctx context.Context, at plane.Plane, secret Secret) (evidence, error) {
	live, err := at.Get(ctx, plane.Object{GVR: corev1.SchemeGroupVersion.WithResource("secrets"), Namespace: secret.Namespace, Name: secret.Name})
	if plane.IsGone(err) {
		live, err = nil, nil
	}
	return evidence{at: at, secret: secret, live: live}, err
}

// reserved is a Secret or an external object.
type reserved interface {
	IsNamedIn(child *unstructured.Unstructured) bool
}

// names says whether an operator may still write something for the user.
func (u *user) names(ctx context.Context, at plane.Plane, what reserved) (bool, error) {
	if time.Now().Before(u.Until) {
		return true, nil
	}
	for _, name := range u.Children {
		switch child, _, err := at.Find(ctx, name.object()); {
		case plane.IsGone(err), plane.IsNotServed(err):
		case err != nil:
			return false, err
		case what.IsNamedIn(child) && u.has(child):
			return true, nil
		}
	}
	return false, nil
}

// has is false for an object that has gone to another consumer or instance.
func (u *user) has(child *unstructured.Unstructured) bool {
	if u.Instance != "" && (IsGivenUp(child) || cmp.Or(instanceOf(child), u.Instance) != u.Instance) {
		return false
	}
	return cmp.Or(ownerOf(child), u.Consumer) == u.Consumer
}

// isWrittenInto says whether it was krop that has written the name into an existing child, and not its controller.
func (e evidence) isWrittenInto(child Child) bool {
	return child.Planned && child.Live != nil && e.secret.isInSpec(child.Live)
}

// firstUser finds the consumer for whom an existing Secret was made: the one whose child it is, or whose child named it first. It
// returns nil if the Secret is older than all children that name it. It searches those that are like the instance's own.
func (e evidence) firstUser(ctx context.Context, own []Child) (first *user, _ error) {
	if consumer := consumerOf(e.live); consumer != "" {
		return &user{Consumer: consumer, Seen: e.live.GetUID()}, nil
	}
	oldest, searched := e.live, map[plane.Object]bool{}
	for _, child := range own {
		collection := plane.Object{GVR: child.GVR, Namespace: child.Namespace}
		if searched[collection] {
			continue
		}
		searched[collection] = true
		siblings, err := e.siblingsOf(ctx, child)
		if err != nil {
			return nil, err
		}
		for _, sibling := range siblings {
			if !isNewer(sibling, oldest) && e.secret.IsNamedIn(sibling) {
				oldest, first = sibling, &user{Consumer: consumerOf(sibling), Seen: e.live.GetUID()}
				first.add(plane.Object{GVR: child.GVR, Namespace: sibling.GetNamespace(), Name: sibling.GetName()})
			}
		}
	}
	return first, nil
}

// siblingsOf lists the children of all consumers that have a child's kind and namespace.
func (e evidence) siblingsOf(ctx context.Context, child Child) ([]*unstructured.Unstructured, error) {
	itself := []*unstructured.Unstructured{child.Live}
	if e.isWrittenInto(child) && !isNewer(child.Live, e.live) {
		return itself, nil // after an upgrade, each instance would list all others. Those that share the Secret add themselves
	}
	ofConsumers, err := labels.Parse(v1alpha1.LabelConsumerCluster)
	if err != nil {
		return nil, err
	}
	siblings, err := e.at.List(ctx, child.GVR, child.Namespace, plane.ListOptions{Labels: ofConsumers, Limit: maxSiblings})
	if errors.As(err, new(*budget.Over)) && child.Live != nil {
		return itself, nil
	}
	return siblings, err
}

func consumerOf(child *unstructured.Unstructured) logicalcluster.Name {
	return logicalcluster.Name(child.GetLabels()[v1alpha1.LabelConsumerCluster])
}

func isNewer(a, b *unstructured.Unstructured) bool {
	return a.GetCreationTimestamp().After(b.GetCreationTimestamp().Time)
}
