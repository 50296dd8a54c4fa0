package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// identity is what makes a child the same one. As long as it is wanted, its UID must not change.
type identity struct {
	plane, resource, namespace, name string
	instance, node                   string
}

// child is one that exists.
type child struct {
	identity
	uid, text string
	// edit that the first child is from, what others may write, and what the other children have read.
	edit, theirs, setting string
	// key of its instance, and the workspaces that its labels name.
	key                              key
	consumerCluster, providerCluster string
	// outlivesBinding says that its marks keep it: it is protected, or has a policy.
	outlivesBinding bool
}

func (i identity) path() string {
	return fmt.Sprintf("/api/v1/namespaces/%s/%s/%s", i.namespace, i.resource, i.name)
}

func (c child) String() string {
	return fmt.Sprintf("%s %s/%s on %s (node %s of instance %s) with text %q", c.resource, c.namespace, c.name, c.plane, c.node, c.instance, c.text)
}

// plane is where children can be.
type plane struct {
	name string
	*client
}

func (r *run) planes() []plane {
	planes := []plane{{"host", r.onHost}}
	for _, p := range r.providers {
		planes = append(planes, plane{string(p.user), p.client})
	}
	for _, c := range r.consumers {
		planes = append(planes, plane{string(c.user), c.client})
	}
	return planes
}

// children are all objects of a plane that carry krop's labels.
func (p plane) children(ctx context.Context) (all []child, err error) {
	for _, of := range childKinds {
		found, err := p.objects(ctx, of, v1alpha1.LabelInstanceUID)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// objects are those of a kind that a label selector picks.
func (p plane) objects(ctx context.Context, of childKind, selector string) (all []child, err error) {
	items, err := p.list(ctx, "/api/v1/"+of.resource+"?labelSelector="+selector)
	if err != nil {
		return nil, fmt.Errorf("children on %s: %w", p.name, err)
	}
	for i := range items {
		labels, annotations := items[i].GetLabels(), items[i].GetAnnotations()
		namespace, name, _ := strings.Cut(annotations[keyAnnotation], "/")
		all = append(all, child{
			identity: identity{
				plane: p.name, resource: of.resource, namespace: items[i].GetNamespace(), name: items[i].GetName(),
				instance: labels[v1alpha1.LabelInstanceUID], node: labels[v1alpha1.LabelNode],
			},
			uid: string(items[i].GetUID()), text: annotations[textAnnotation], edit: annotations[editAnnotation],
			theirs: annotations[theirsAnnotation], setting: annotations[settingAnnotation],
			key: key{namespace, name}, consumerCluster: labels[v1alpha1.LabelConsumerCluster], providerCluster: labels[v1alpha1.LabelProviderCluster],
			outlivesBinding: annotations[v1alpha1.AnnotationInstanceProtected] == "true" ||
				v1alpha1.DeletionPolicy(annotations[v1alpha1.AnnotationDeletionPolicy]).Keeps(),
		})
	}
	return all, nil
}

// where is on which plane, and as what, an instance has a child.
type where struct{ plane, resource, node string }

// wanted are the children of an instance.
func (d design) wanted(c *consumer) map[where]bool {
	all := map[where]bool{}
	for _, n := range d.nodes {
		plane := n.target
		switch plane {
		case "consumer":
			plane = string(c.user)
		case "provider":
			plane = string(c.from.user)
		}
		all[where{plane, n.resource, n.id}] = true
	}
	return all
}

// compareChildren says what is wrong unless every instance has the children that its revision says, with what the instance
// says, and all other children are orphans. calm says that users have ended all that keeps instances from being like all others,
// and that there must be no orphans either.
func (r *run) compareChildren(ctx context.Context, calm bool) error {
	s, err := r.survey(ctx)
	if err != nil {
		return err
	}
	var wrong []error
	for _, o := range s.orphans {
		if calm || s.isOutdated(o) {
			wrong = append(wrong, fmt.Errorf("%s is still there", o))
		}
	}
	for _, each := range s.children {
		if !s.living[each.instance] && (calm || !r.waits(s, each)) {
			wrong = append(wrong, fmt.Errorf("no instance has the child %s", each))
		}
	}
	for _, c := range r.consumers {
		wrong = append(wrong, c.compareInstances(ctx, s, calm))
	}
	return errors.Join(wrong...)
}

// compareInstances says what is wrong with the children of a consumer's instances.
func (c *consumer) compareInstances(ctx context.Context, s *survey, calm bool) error {
	current, currentErr := c.from.current(ctx)
	revisions, revisionsErr := c.from.revisions(ctx)
	instances, instancesErr := c.instances(ctx)
	setting, err := c.setting(ctx)
	if err := errors.Join(currentErr, revisionsErr, instancesErr, err); err != nil {
		return err
	}
	var wrong []error
	for i := range instances {
		instance := &instances[i]
		wrong = append(wrong, c.confirmTakeBack(ctx, s, instance))
		if !calm && (c.reluctant || v1alpha1.PausedBy(instance) != "" || s.mayBlock(instance) || c.emptied && s.isOfEarlierNamespace(instance)) {
			continue // it may be as it was before
		}
		design, err := designOf(instance, revisions)
		keepsData := v1alpha1.IsProtected(instance) && strings.Contains(fmt.Sprint(conditionsOf(instance)), "it holds protected data")
		if err == nil && calm && design.edit != current.edit && !keepsData {
			err = fmt.Errorf("has edit %d, not %d", design.edit, current.edit)
		}
		if err == nil {
			err = compare(c, instance, design, setting, s.childrenOf(instance))
		}
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%s/%s of %s %w: %v", instance.GetNamespace(), instance.GetName(), c.user, err, conditionsOf(instance)))
		}
	}
	return errors.Join(wrong...)
}

// designOf is what an instance's revision says, and an error if it should have another one.
func designOf(instance *unstructured.Unstructured, revisions map[int64]design) (design, error) {
	has, _, _ := unstructured.NestedInt64(instance.Object, "status", "composition", "graphRevision")
	pin := instance.GetAnnotations()[v1alpha1.AnnotationGraphRevision]
	if pin != "" && pin != v1alpha1.RevisionLatest && pin != fmt.Sprint(has) {
		return design{}, fmt.Errorf("has revision %d, and its user has chosen %s", has, pin)
	}
	of, known := revisions[has]
	switch {
	case !known:
		return design{}, fmt.Errorf("has revision %d, which is from an earlier round", has)
	case of.flaw == rejectable:
		return design{}, fmt.Errorf("has revision %d, whose children are rejected", has)
	}
	return of, nil
}

// compare says what is wrong with one instance.
func compare(c *consumer, instance *unstructured.Unstructured, current design, setting string, children []child) error {
	if instance.GetDeletionTimestamp() != nil {
		return errors.New("is still being deleted")
	}
	missing, text := current.wanted(c), gadgetOf(instance).text
	for _, each := range children {
		at := where{each.plane, each.resource, each.node}
		switch {
		case !missing[at]:
			return fmt.Errorf("has a child too many: %s", each)
		case each.text != text:
			return fmt.Errorf("has text %q, and a child %s", text, each)
		case each.node == "first" && each.edit != fmt.Sprint(current.edit):
			return fmt.Errorf("has edit %d, and a child of edit %s: %s", current.edit, each.edit, each)
		case each.node != "first" && each.setting != setting:
			return fmt.Errorf("reads %q, and has a child with %q: %s", setting, each.setting, each)
		case c.standing.taken(each):
			return fmt.Errorf("has a child without what others have written: %s", each)
		}
		delete(missing, at)
	}
	if len(missing) > 0 {
		return fmt.Errorf("lacks children %v", slices.Collect(maps.Keys(missing)))
	}
	return nil
}

// conditionsOf is what an instance's status says.
func conditionsOf(instance *unstructured.Unstructured) any {
	conditions, _, _ := unstructured.NestedSlice(instance.Object, "status", "conditions")
	return conditions
}

// witness sees children come and go during a round.
type witness struct {
	mu   sync.Mutex
	seen map[identity][]string // UIDs, the latest last
	// consumers have instances that must stay as they are.
	consumers []*consumer
	ledger    *ledger
}

// lookEvery is often enough to see most children that exist between two changes of their instance.
const lookEvery = 2 * time.Second

// watch looks at all children until the context ends. A plane that doesn't answer is looked at again later.
func (w *witness) watch(ctx context.Context, planes []plane) {
	for sleep(ctx, lookEvery) {
		for _, p := range planes {
			_ = w.ledger.look(ctx, p)
			if children, err := p.children(ctx); err == nil {
				w.note(children)
				for _, c := range w.consumers {
					c.standing.compare(p.name, children)
				}
			}
		}
	}
}

func (w *witness) note(children []child) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, each := range children {
		if uids := w.seen[each.identity]; len(uids) == 0 || uids[len(uids)-1] != each.uid {
			w.seen[each.identity] = append(uids, each.uid)
		}
	}
}

// replaced are children of the instances that there are which were deleted and made again, though their resource was the
// same in all designs of the round, and their binding and namespace were there all the time.
func (w *witness) replaced(owners map[string]*consumer) (wrong []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for each, uids := range w.seen {
		owner := owners[each.instance]
		if len(uids) > 1 && owner != nil && !owner.moved && !(owner.emptied && each.namespace == passing) && owner.from.steady(each.node) {
			wrong = append(wrong, fmt.Sprintf("a child was replaced, though it was wanted all the time: %+v had the UIDs %v", each, uids))
		}
	}
	return wrong
}
