package fate

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Class says what would be lost with a child, and whether it is released instead of deleted.
type Class struct {
	Data
	Policy v1alpha1.DeletionPolicy
	// Borrowed says that the child was adopted on the shared host without its consent.
	Borrowed bool
}

// MayHaveOwner says whether a garbage collector may delete the child together with another object.
func (c Class) MayHaveOwner() bool { return Most(c.Mark) != v1alpha1.DataHeld && !c.Policy.Keeps() }

// ForObject adds what only holds for one of a resource's children. If live is nil, wasBorrowed counts.
func (c Class) ForObject(live *unstructured.Unstructured, wasBorrowed bool) Class {
	c.Borrowed = wasBorrowed
	if live != nil {
		c.Borrowed = IsBorrowed(live)
	}
	if c.Borrowed {
		c.Policy = firstKeeping(c.Policy, v1alpha1.DeletionOrphan)
	}
	return c
}

// OfSwept is the class of a child that only the sweep knows: whatever that keeps counts as data. policy is the instance's for data.
func OfSwept(kept v1alpha1.Kept, policy v1alpha1.DeletionPolicy) Class {
	if kept == "" {
		return Class{Data: Data{Mark: v1alpha1.DataNone}}
	}
	return Class{Data: Data{Mark: v1alpha1.DataHeld}, Policy: policy}
}

// IsBorrowed says whether an object was adopted on the shared host without its consent. It may be nil.
func IsBorrowed(live *unstructured.Unstructured) bool {
	return live != nil && annotation(live, v1alpha1.AnnotationBorrowed) != ""
}

// Child is all that is known about a child.
type Child struct {
	Key  v1alpha1.ObjectKey
	Kind schema.GroupVersionKind
	// ID is that of its resource.
	ID string
	// Resource is nil if the revision doesn't have it.
	Resource *Resource
	// Planned says that the revision has just rendered the child. Only then can its class keep less than the recorded one.
	Planned bool
	// Recorded is the class in its row, or else in its marks.
	Recorded Class
	// Leaving says that an earlier plan has dropped it.
	Leaving bool
	// HoldsReleased says that it contains a child that was released. Of a Secret, it says that released data needs it.
	HoldsReleased bool
	// Live is nil if the object was not read.
	Live *unstructured.Unstructured
}

// Classify returns the classes of an instance's children, in their order.
func Classify(instance Instance, children ...Child) []Class {
	classes := make([]Class, len(children))
	for i, child := range children {
		classes[i].Data = child.data()
	}
	shareSigns(children, classes)
	if instance.guardsData() {
		presumeData(children, classes)
	}
	// The data policy needs all data, and containers need the policies of their contents.
	for i, child := range children {
		classes[i].Policy = child.policy(instance, classes[i].Mark)
		classes[i] = classes[i].ForObject(child.Live, child.Recorded.Borrowed)
	}
	keepContainers(children, classes)
	return classes
}

// Class is Classify for a child whose instance is absent, or has already been considered in its row.
func (c Child) Class() Class { return Classify(Instance{}, c)[0] }

// shareSigns lets a finalizer on one planned child count for all of its resource, since the controller may not have seen the others yet.
func shareSigns(children []Child, classes []Class) {
	withSign := sets.New[string]()
	for i, child := range children {
		if child.Planned && classes[i].Data == detected {
			withSign.Insert(child.ID)
		}
	}
	for i, child := range children {
		if classes[i].IsOpen() && withSign.Has(child.ID) {
			classes[i].Data = detected
		}
	}
}

// presumeData takes the undeclared custom resources of a guarded instance for data: any of them may be what the user guards.
func presumeData(children []Child, classes []Class) {
	hasData := false
	for i, child := range children {
		isShown := Most(classes[i].Mark) == v1alpha1.DataHeld && classes[i].Data != presumed
		if isShown && !child.Leaving && !IsContainer(child.Key.GroupResource) {
			hasData = true
		}
	}
	for i, child := range children {
		switch {
		case !classes[i].IsOpen():
		case child.Resource != nil && child.Resource.Replaceable: // otherwise a consumer's protection would stop the provider's rollouts
		case hasData && knownkinds.HoldsNoData(child.Kind):
		default:
			classes[i].Data = presumed
		}
	}
}

// policy is the first one that keeps the child, if anybody has chosen such a one.
func (c Child) policy(instance Instance, data v1alpha1.DataMark) v1alpha1.DeletionPolicy {
	policy := c.Recorded.Policy
	if c.Planned {
		policy = c.Resource.Policy
	}
	if c.Resource != nil {
		policy = firstKeeping(policy, c.Resource.Policy)
		data = cmp.Or(data, c.Resource.mark()) // the oldest rows have no mark
	}
	if data != v1alpha1.DataNone {
		policy = firstKeeping(policy, instance.DataPolicy)
	}
	// The namespace of the instance waits for the instance, so the instance cannot wait for it.
	if instance.Namespace != "" && Contains(c.Key, v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, Namespace: instance.Namespace}) {
		policy = firstKeeping(policy, v1alpha1.DeletionOrphan)
	}
	// Users decide about their own workspace only. On other planes, the child would belong to nobody, so its data becomes an orphan.
	if instance.OrphansChildren && c.Key.Target == v1alpha1.TargetConsumer {
		policy = firstKeeping(policy, v1alpha1.DeletionOrphan)
	}
	return policy
}

// keepContainers keeps the containers of children that are kept or were released, since these would be deleted with them.
func keepContainers(children []Child, classes []Class) {
	if !slices.ContainsFunc(children, func(child Child) bool { return IsContainer(child.Key.GroupResource) }) {
		return
	}
	ofContent := map[v1alpha1.ObjectKey]v1alpha1.DeletionPolicy{}
	for i, child := range children {
		for _, container := range Containers(child.Key) {
			ofContent[container] = firstKeeping(classes[i].Policy, ofContent[container])
		}
	}
	for i, child := range children {
		classes[i].Policy = firstKeeping(classes[i].Policy, ofContent[child.Key])
		if child.HoldsReleased && IsContainer(child.Key.GroupResource) {
			classes[i].Policy = firstKeeping(classes[i].Policy, v1alpha1.DeletionOrphan)
		}
	}
}

// firstKeeping returns the first policy, unless only the second one keeps a child.
func firstKeeping(first, second v1alpha1.DeletionPolicy) v1alpha1.DeletionPolicy {
	if !first.Keeps() && second.Keeps() {
		return second
	}
	return first
}

// Common is the class of a resource whose planned children have these classes. They have the same data, and a container that is kept
// keeps the others. A borrowed child does not: if all are, the policy stays that of the unrendered resource.
func Common(unrendered Class, children []Class) Class {
	common := Class{Data: children[0].Data, Policy: unrendered.Policy}
	for _, child := range children {
		if child.Borrowed {
			continue
		}
		common.Policy = child.Policy
		if child.Policy.Keeps() {
			break
		}
	}
	return common
}
