package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const orphansPath = "/apis/krop.opendefense.cloud/v1alpha1/orphans"

// orphan is krop's record of something that it keeps.
type orphan struct{ v1alpha1.Orphan }

func (o orphan) String() string {
	return fmt.Sprintf("orphan %s (%s, kept %q, instance %v, child %v)", o.Name, o.Spec.Cause, o.Spec.Kept, o.Spec.Instance, o.Spec.Child)
}

// keeps says whether the orphan is this child, its instance or its blueprint.
func (o orphan) keeps(c child) bool {
	switch spec := o.Spec; {
	case spec.Child != nil:
		return string(spec.Child.UID) == c.uid
	case spec.Instance != nil:
		return string(spec.Instance.UID) == c.instance
	default:
		return spec.Export.Cluster == c.providerCluster
	}
}

// orphans are those of all providers.
func (r *run) orphans(ctx context.Context) ([]orphan, error) {
	items, err := r.home.list(ctx, orphansPath)
	all := make([]orphan, len(items))
	for i := range items {
		err = errors.Join(err, runtime.DefaultUnstructuredConverter.FromUnstructured(items[i].Object, &all[i].Orphan))
	}
	return all, err
}

// survey is what there is, read in this order: an instance is stored before its children.
type survey struct {
	children []child
	orphans  []orphan
	// living are the UIDs of the instances that consumers see.
	living map[string]bool
}

func (r *run) survey(ctx context.Context) (*survey, error) {
	s := &survey{living: map[string]bool{}}
	for _, p := range r.planes() {
		children, err := p.children(ctx)
		if err != nil {
			return nil, err
		}
		s.children = append(s.children, children...)
	}
	var err error
	if s.orphans, err = r.orphans(ctx); err != nil {
		return nil, err
	}
	for _, c := range r.consumers {
		instances, err := c.instances(ctx)
		if err != nil {
			return nil, fmt.Errorf("instances of %s: %w", c.user, err)
		}
		for i := range instances {
			s.living[string(instances[i].GetUID())] = true
		}
	}
	return s, nil
}

// isOrphaned says whether krop has a record that keeps the child.
func (s *survey) isOrphaned(c child) bool {
	return slices.ContainsFunc(s.orphans, func(o orphan) bool { return o.keeps(c) })
}

// childrenOf are those of an instance that are no orphans.
func (s *survey) childrenOf(instance metav1.Object) []child {
	return slices.DeleteFunc(slices.Clone(s.children), func(c child) bool { return c.instance != string(instance.GetUID()) || s.isOrphaned(c) })
}

// mayBlock says whether an earlier instance of this name has left children. If it was another provider's, they keep their names.
func (s *survey) mayBlock(instance metav1.Object) bool {
	return slices.ContainsFunc(s.children, func(c child) bool {
		return !s.living[c.instance] && c.key == key{instance.GetNamespace(), instance.GetName()} && c.consumerCluster == logicalcluster.From(instance).String()
	})
}

// isOutdated says whether an orphan is an instance that its consumer sees again, in the namespace that it was created in.
func (s *survey) isOutdated(o orphan) bool {
	return o.Spec.Child == nil && o.Spec.Instance != nil && s.living[string(o.Spec.Instance.UID)] && o.Spec.Cause != v1alpha1.CauseNamespaceReplaced
}

// isOfEarlierNamespace says whether krop leaves an instance as it is, since its namespace was replaced unnoticed.
func (s *survey) isOfEarlierNamespace(instance metav1.Object) bool {
	return slices.ContainsFunc(s.orphans, func(o orphan) bool {
		return o.Spec.Cause == v1alpha1.CauseNamespaceReplaced && o.Spec.Instance != nil && o.Spec.Instance.UID == instance.GetUID()
	})
}

// isLeftTo says whether only a consumer can delete a child: krop says so, or the child has outlived krop's access on purpose.
func (s *survey) isLeftTo(owner *consumer, c child) bool {
	reported := slices.ContainsFunc(s.orphans, func(o orphan) bool { return o.keeps(c) && o.Spec.Kept == v1alpha1.KeptConsumer })
	return c.plane == string(owner.user) && (reported || owner.moved && c.outlivesBinding && !s.living[c.instance])
}

// waits says whether a child may exist although no instance wants it.
func (r *run) waits(s *survey, c child) bool {
	return s.isOrphaned(c) || r.isLeftOnHost(c) || slices.ContainsFunc(r.consumers, func(owner *consumer) bool { return s.isLeftTo(owner, c) })
}

// deleteOrphans has the administrator delete all orphans, and consumers what is left to them.
func (r *run) deleteOrphans(ctx context.Context) error {
	s, err := r.survey(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, o := range s.orphans {
		if o.DeletionTimestamp == nil && o.Spec.Kept != v1alpha1.KeptConsumer && !s.isOutdated(o) {
			r.say("the administrator deletes %s", o)
			r.tally.saw("an orphan is deleted: "+string(o.Spec.Cause), 1)
			r.ledger.ask(func(e entry) bool { return o.keeps(e.child) })
			errs = append(errs, r.home.discard(ctx, orphansPath+"/"+o.Name, string(o.UID)))
		}
	}
	for _, each := range s.children {
		if r.isLeftOnHost(each) && !s.isOrphaned(each) {
			r.say("the host's administrator deletes %s", each)
			r.ledger.ask(ofUID(each.uid))
			errs = append(errs, r.onHost.discard(ctx, each.path(), each.uid))
		}
	}
	for _, owner := range r.consumers {
		for _, each := range s.children {
			if s.isLeftTo(owner, each) {
				r.say("%s deletes %s", owner.user, each)
				r.ledger.ask(ofUID(each.uid))
				errs = append(errs, owner.discard(ctx, each.path(), each.uid))
			}
		}
	}
	return errors.Join(errs...)
}

// discard asks for the deletion of an object, if it still has this UID.
func (c *client) discard(ctx context.Context, path, uid string) error {
	a := c.send(ctx, http.MethodDelete, path, jsonType, metav1.NewPreconditionDeleteOptions(uid))
	if a.err != nil && !a.missing() {
		return fmt.Errorf("DELETE %s: %w", path, a.err)
	}
	return nil
}
