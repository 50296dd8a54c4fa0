package handover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/plane"
)

// errHalfReleased keeps an instance from creating what it is about to get.
var errHalfReleased = &engine.UnavailableError{
	Message: "the provider is moving running resources to an instance of this name, and has not released all of them yet",
}

// handedObject is what has become of an object of a handover.
type handedObject struct {
	key   string
	child v1alpha1.ObjectKey
	// live is nil unless the object is released to the instance's key, or is a child of that key. Of a nested composite, it is what its
	// handover says.
	live *unstructured.Unstructured
	// gone says that nothing is left to take.
	gone bool
	err  error
}

func isSpent(objects []handedObject) bool {
	return !slices.ContainsFunc(objects, func(o handedObject) bool { return !o.gone })
}

func handedChild(to v1alpha1.InstanceKey, o composite.HandedObject) v1alpha1.ObjectKey {
	child := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: o.GVR().GroupResource(), Namespace: o.Namespace, Name: o.Name}
	if o.Export != "" {
		child.Target, child.Namespace = v1alpha1.TargetConsumer, o.NestedKey(to).Namespace
	}
	return child
}

// handedReader reads the objects of one handover.
type handedReader struct {
	planes plane.Planes
	// of is the instance of the pass, and to is that one or one that is nested in it.
	of     pass.Instance
	record *composite.Handover
	to     v1alpha1.InstanceKey
	// above are the instances that this one is nested in.
	above []v1alpha1.InstanceKey
}

// readRecord returns nil if the provider has handed nothing to the key.
func (r handedReader) readRecord(ctx context.Context) (*composite.Handover, error) {
	var secret *unstructured.Unstructured
	at, err := r.of.Plane(ctx, r.planes, v1alpha1.TargetProvider)
	if err == nil {
		secret, err = at.Get(ctx, plane.Object{
			GVR: corev1.SchemeGroupVersion.WithResource("secrets"), Namespace: composite.HandoverNamespace, Name: composite.HandoverName(r.to.String()),
		})
	}
	switch {
	case plane.IsGone(err):
		return nil, nil
	case err != nil:
		return nil, err
	default:
		return composite.HandoverIn(secret)
	}
}

// untaken are the sorted keys of the objects that are no children yet.
func (r handedReader) untaken(inventory []v1alpha1.ComposedResource, hasMoved bool) []string {
	taken := map[v1alpha1.ObjectKey]bool{}
	for _, row := range inventory {
		if row.Name != "" {
			isMoved := hasMoved && row.Target == v1alpha1.TargetHost
			taken[row.Key()] = row.UID != "" || isMoved
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.record.Objects)), func(key string) bool {
		return taken[handedChild(r.to, r.record.Objects[key])]
	})
}

func (r handedReader) read(ctx context.Context, key string) handedObject {
	o := r.record.Objects[key]
	found := handedObject{key: key, child: handedChild(r.to, o)}
	if o.Export != "" {
		found.live, found.gone, found.err = r.readNested(ctx, o)
	} else {
		found.live, found.gone, found.err = r.readOnHost(ctx, o)
	}
	return found
}

func (r handedReader) readOnHost(ctx context.Context, o composite.HandedObject) (_ *unstructured.Unstructured, gone bool, _ error) {
	at, err := r.planes.OnHost(r.to.Export.Host(r.record.Host)).For(ctx, v1alpha1.TargetHost, r.to.Export, r.to.Cluster)
	if err != nil {
		return nil, false, err
	}
	object, node := plane.Object{GVR: o.GVR(), Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}, producerOf(r.of.Program, handedChild(r.to, o))
	if node != nil {
		object.GVR = node.GVR
	}
	live, _, err := at.Find(ctx, object)
	switch _, denied := plane.DeniedBy(err); {
	case plane.IsGone(err):
		return nil, true, nil
	case denied && node == nil: // the blueprint has no use for it
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	old, marks := r.record.Composite, live.GetAnnotations()
	// A restore of the host changes UIDs. Without a composite, only the name is left to go by.
	isSame := live.GetUID() == o.UID || live.GetLabels()[v1alpha1.LabelComposite] == cmp.Or(old.Root, old.Name) || r.record.IsForTemplates()
	isForKey := cmp.Or(marks[v1alpha1.AnnotationInstance], marks[v1alpha1.AnnotationReleasedBy]) == r.to.String()
	switch {
	case !isSame, live.GetDeletionTimestamp() != nil:
		return nil, true, nil
	case !isForKey, slices.ContainsFunc(live.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.UID == old.UID }):
		return nil, false, errHalfReleased
	default:
		return live, false, nil
	}
}

// readNested returns a nested composite as its parent has last seen it, unless all of its resources are gone.
func (r handedReader) readNested(ctx context.Context, o composite.HandedObject) (_ *unstructured.Unstructured, gone bool, err error) {
	inner := handedReader{planes: r.planes, of: r.of, to: o.NestedKey(r.to), above: append(slices.Clip(r.above), r.to)}
	if len(inner.above) > budget.Nesting.Default || slices.Contains(inner.above, inner.to) {
		return nil, false, fmt.Errorf("composite %s is nested too deeply, or in itself", o.Name)
	}
	inner.record, err = inner.readRecord(ctx)
	if inner.record == nil || err != nil {
		return nil, false, cmp.Or[error](err, errHalfReleased)
	}
	// The first one is enough: the nested instance checks them all.
	for _, key := range slices.Sorted(maps.Keys(inner.record.Objects)) {
		if found := inner.read(ctx, key); found.err != nil {
			return nil, false, found.err
		} else if !found.gone {
			return inner.lastSeen(o), false, nil
		}
	}
	if len(inner.record.Objects) == 0 { // it only computes a status
		return inner.lastSeen(o), true, nil
	}
	return nil, true, nil
}

func (r handedReader) lastSeen(o composite.HandedObject) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": o.APIVersion, "kind": o.Kind, "spec": r.record.Spec, "status": r.record.Status}}
	object.SetNamespace(r.to.Namespace)
	object.SetName(o.Name)
	object.SetUID(o.UID)
	return object
}

// producerOf is the first node of a child's plane and kind that can take it; nil if there is none.
func producerOf(program *engine.Program, child v1alpha1.ObjectKey) *engine.Node {
	for i := range program.Nodes {
		node := &program.Nodes[i]
		canTake := node.Produced || (program.Pipeline == nil && !node.External)
		if canTake && node.Target == child.Target && node.GVR.GroupResource() == child.GroupResource {
			return node
		}
	}
	return nil
}
