package migrate

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// treeReader reads what one claim or composite is made of.
type treeReader struct {
	*crossplaneRun
	root v1alpha1.InstanceKey
	// seen ends cycles of references.
	seen sets.Set[types.UID]
	// used are the composites that composed Usages name.
	used sets.Set[types.UID]
	// instances has their keys.
	instances sets.Set[string]
}

// read replaces what the transfer knows by what is on the host now.
func (m *crossplaneRun) read(ctx context.Context, t *transfer, o *offer, key v1alpha1.InstanceKey) error {
	source, err := m.host.find(ctx, t.Source.gvk().GroupKind().WithVersion(o.served.GVK().Version), t.Source.Namespace, t.Source.Name)
	if err != nil || source == nil || source.Metadata.UID != t.Source.Metadata.UID {
		return cmp.Or(err, blocked("It was deleted after the migration began. Remove it from the file with --undo."))
	}
	if owner := metav1.GetControllerOf(source.live); owner != nil {
		return blocked("It belongs to %s %s. Move that, or remove the owner reference.", owner.Kind, owner.Name)
	}
	r := &treeReader{m, key, sets.New[types.UID](), sets.New[types.UID](), sets.New[string]()}
	root, err := r.readComposite(ctx, source, o, key)
	if err != nil {
		return err
	}
	m.handDetails(root)
	for _, owner := range root.owners() {
		t.recall(owner)
		if owner.wasPaused() {
			m.changes.add("%s is paused, and its instance will not be.", owner)
		}
		if owner.Metadata.Labels[labelInUse] != "" && !r.used.Has(owner.Metadata.UID) {
			m.changes.add("A Usage protects %s, and will not protect its instance. Delete that Usage before you delete the old object.", owner)
		}
	}
	t.Root, t.isUntouched = root, source.live.GetAnnotations()[annotationMovedTo] == ""
	return nil
}

// recall keeps the annotations that an owner had before this transfer paused it.
func (t *transfer) recall(owner *original) {
	if t.Root == nil || owner.Metadata.Annotations[annotationMovedTo] == "" {
		return
	}
	for _, earlier := range t.Root.owners() {
		if earlier.Metadata.UID == owner.Metadata.UID {
			owner.Metadata.Annotations = earlier.Metadata.Annotations
		}
	}
}

func (r *treeReader) readComposite(ctx context.Context, source *hostObject, o *offer, key v1alpha1.InstanceKey) (*oldComposite, error) {
	xr, err := r.compositeOf(ctx, source)
	if err != nil {
		return nil, err
	}
	c := &oldComposite{Key: key, Composite: xr.original, Handed: map[string]*original{}, Instance: o.instanceFor(source, key), Handover: handoverOf(xr, key)}
	if xr != source {
		if key != r.root {
			return nil, blocked("It composes the claim %s. Only nested composites can move.", source)
		}
		c.Claim, c.Handover.Composite.ClaimNamespace, c.Handover.Composite.ClaimName = source.original, source.Namespace, source.Name
	}
	fields, err := xr.machinery()
	if err := cmp.Or(err, r.checkFree(source, key), r.checkFree(xr, key)); err != nil {
		return nil, err
	}
	if fields.Spec.ResourceRefs == nil {
		return nil, blocked("%s has no resourceRefs: Crossplane has not composed anything for it.", xr)
	}
	r.seen.Insert(xr.Metadata.UID)
	r.instances.Insert(key.String())
	for i, ref := range fields.Spec.ResourceRefs {
		if err := r.readComposed(ctx, c, o, ref, i); err != nil {
			return nil, err
		}
	}
	normalized, err := o.normalized(ctx, c)
	if err == nil {
		c.Handover.Host, err = o.hostOf(normalized, key.Cluster)
	}
	return c, cmp.Or(err, r.readSecret(ctx, c, source), r.readSecret(ctx, c, xr))
}

// compositeOf follows a claim. Its user can write resourceRef, so the composite has to name the claim too.
func (r *treeReader) compositeOf(ctx context.Context, source *hostObject) (*hostObject, error) {
	fields, err := source.machinery()
	if claim := fields.Spec.ClaimRef; claim != nil {
		return nil, blocked("%s has the claim %s %s. Name that instead.", source, claim.Kind, qualified(claim.Namespace, claim.Name))
	}
	ref := fields.Spec.ResourceRef
	if err != nil || ref == nil || source.Namespace == "" {
		return source, err
	}
	xr, err := r.host.find(ctx, ref.GroupVersionKind(), "", ref.Name)
	if xr == nil {
		return nil, cmp.Or(err, blocked("Its composite %s does not exist.", ref.Name))
	}
	if xr.Resource.Group != source.Resource.Group || xr.text("spec", "claimRef", "kind") != source.Kind ||
		xr.text("spec", "claimRef", "namespace") != source.Namespace || xr.text("spec", "claimRef", "name") != source.Name {
		return nil, blocked("%s is not bound to this claim.", xr)
	}
	return xr, nil
}

func handoverOf(xr *hostObject, key v1alpha1.InstanceKey) *composite.Handover {
	marks := xr.Metadata.Labels
	h := &composite.Handover{Instance: key.String(), Objects: map[string]composite.HandedObject{}, Composite: v1alpha1.CompositeIdentity{
		Name: xr.Name, Namespace: xr.Namespace, UID: xr.Metadata.UID, Root: cmp.Or(marks[v1alpha1.LabelComposite], xr.Name),
		ClaimName: marks[v1alpha1.LabelClaimName], ClaimNamespace: marks[v1alpha1.LabelClaimNamespace],
	}}
	h.Spec, _, _ = unstructured.NestedMap(xr.live.Object, "spec")
	h.Status, _, _ = unstructured.NestedMap(xr.live.Object, "status")
	return h
}

// checkFree checks that an object stays, and that no other instance has it or is to get it.
func (r *treeReader) checkFree(object *hostObject, key v1alpha1.InstanceKey) error {
	if object.live.GetDeletionTimestamp() != nil {
		return blocked("%s is being deleted.", object)
	}
	return cmp.Or(checkNamesOnly(object.live, r.root, annotationMovedTo), checkNotOthers(object.live, key))
}

func checkNotOthers(object *unstructured.Unstructured, key v1alpha1.InstanceKey) error {
	return cmp.Or(checkNamesOnly(object, key, v1alpha1.AnnotationInstance), checkNamesOnly(object, key, v1alpha1.AnnotationReleasedBy))
}

// describeKey puts an instance's key into words. It quotes a text that is none.
func describeKey(text string) string {
	key := v1alpha1.ParseInstanceKey(text)
	if key.Name == "" {
		return fmt.Sprintf("%q", text)
	}
	return fmt.Sprintf("%s of %s in workspace %s", path.Join(key.Namespace, key.Name), key.Export.Name, key.Cluster)
}

func checkNamesOnly(object *unstructured.Unstructured, key v1alpha1.InstanceKey, annotation string) error {
	if other := object.GetAnnotations()[annotation]; other != "" && other != key.String() {
		return blocked("%s %s is already handed to the instance %s.", object.GetKind(), object.GetName(), describeKey(other))
	}
	return nil
}

func (r *treeReader) readComposed(ctx context.Context, c *oldComposite, o *offer, ref corev1.ObjectReference, index int) error {
	if ref.Name == "" { // mode Resources keeps the place of a template that it could not render
		return nil
	}
	object, err := r.host.find(ctx, ref.GroupVersionKind(), cmp.Or(c.Composite.Namespace, ref.Namespace), ref.Name)
	switch {
	case err != nil:
		return err
	case object == nil:
		r.changes.add("%s %s of %s does not exist. The instance may create it.", ref.Kind, ref.Name, c.Composite)
		return nil
	case r.seen.Has(object.Metadata.UID):
		return blocked("%s is in resourceRefs twice.", object)
	}
	r.seen.Insert(object.Metadata.UID)
	// Templates without a name are told apart by their place, here and by krop import.
	key := cmp.Or(object.Metadata.Annotations[v1alpha1.AnnotationProducedKey], fmt.Sprintf("resource-%d", index))
	node := o.nodeFor(object.gvk().GroupKind(), key)
	_, isTaken := c.Handover.Objects[key]
	switch {
	case object.isUsage() && node == nil:
		return r.readUsage(ctx, c, object)
	case node == nil && o.isConnectionSecret(object, key):
		c.Kept = append(c.Kept, object.original)
		return nil
	case !c.controls(object):
		return cmp.Or(r.checkFree(object, c.Key), blocked("%s is in resourceRefs, but %s does not control it.", object, c.Composite))
	case node == nil:
		return blocked("No resource of blueprint %s takes %s with the key %q. Add it to produced.", o.Blueprint, object, key)
	case isTaken:
		return blocked("%s has two resources with the key %q.", c.Composite, key)
	case node.Target == v1alpha1.TargetConsumer && object.isComposite():
		return r.readNested(ctx, c, object, key)
	case node.Target != v1alpha1.TargetHost:
		return blocked("Blueprint %s would create a copy of %s in a workspace. Give its resource %s the target host.", o.Blueprint, object, node.ID)
	case object.Metadata.Annotations[annotationDeletionAttempt] != "":
		return blocked("Somebody has tried to delete %s, and a Usage may repeat that. Remove its annotation %s.", object, annotationDeletionAttempt)
	}
	c.Handed[key], c.Handover.Objects[key] = object.original, object.handed()
	return r.checkFree(object, c.Key)
}

// controls is the proof that an object is the composite's: users can write resourceRefs. An earlier run may have released it.
func (c *oldComposite) controls(object *hostObject) bool {
	if owner := metav1.GetControllerOf(object.live); owner != nil {
		return c.isOwner(*owner)
	}
	marks := object.Metadata.Annotations
	return cmp.Or(marks[v1alpha1.AnnotationInstance], marks[v1alpha1.AnnotationReleasedBy]) == c.Key.String()
}

// isConnectionSecret says whether the instance writes this composed Secret to the consumer's workspace instead.
func (o *offer) isConnectionSecret(object *hostObject, key string) bool {
	return object.Resource == secrets && slices.ContainsFunc(o.Pipeline.Routes, func(route engine.Route) bool {
		return slices.Contains(route.Keys, v1alpha1.KeyConnectionSecret) && (slices.Contains(route.Keys, key) || object.text("type") == connectionSecretType)
	})
}

func (o *original) handed() composite.HandedObject {
	return composite.HandedObject{
		APIVersion: o.Resource.GroupVersion().String(), Kind: o.Kind, Resource: o.Resource.Resource, Namespace: o.Namespace, Name: o.Name, UID: o.Metadata.UID,
	}
}

func (r *treeReader) readNested(ctx context.Context, parent *oldComposite, object *hostObject, key string) error {
	o, err := r.offerFor(ctx, object.gvk().GroupKind())
	if err != nil {
		return err
	}
	if _, err := o.consumer(parent.Key.Cluster.String()); err != nil {
		return err
	}
	entry := object.handed()
	entry.Export = o.Export.Name
	nested, err := r.readComposite(ctx, object, o, entry.NestedKey(parent.Key))
	parent.Handover.Objects[key], parent.Nested = entry, append(parent.Nested, nested)
	return err
}

// readUsage keeps a Usage, unless it would keep an old composite from being deleted.
func (r *treeReader) readUsage(ctx context.Context, c *oldComposite, usage *hostObject) (err error) {
	var used *hostObject
	if name := usage.text("spec", "of", "resourceRef", "name"); name != "" {
		gvk := schema.FromAPIVersionAndKind(usage.text("spec", "of", "apiVersion"), usage.text("spec", "of", "kind"))
		used, err = r.host.find(ctx, gvk, cmp.Or(usage.text("spec", "of", "resourceRef", "namespace"), usage.Namespace), name)
	}
	switch {
	case !c.controls(usage):
	case used != nil && used.isComposite() && used.Metadata.Labels[v1alpha1.LabelComposite] == c.Handover.Composite.Root:
		c.Usages = append(c.Usages, usage.original)
		r.used.Insert(used.Metadata.UID)
	default:
		c.Kept = append(c.Kept, usage.original)
	}
	return err
}

// readSecret finds the connection Secret of a claim or a composite, which running applications may use. While the composite controls
// its own, a claim that is unpaused would take its copy back.
func (r *treeReader) readSecret(ctx context.Context, c *oldComposite, of *hostObject) error {
	fields, err := of.machinery()
	namespace := cmp.Or(of.Namespace, fields.Spec.Secret.Namespace)
	if err != nil || fields.Spec.Secret.Name == "" || namespace == "" {
		return err
	}
	secret, err := r.host.find(ctx, corev1.SchemeGroupVersion.WithKind("Secret"), namespace, fields.Spec.Secret.Name)
	if secret != nil && !r.seen.Has(secret.Metadata.UID) && (slices.ContainsFunc(secret.Metadata.OwnerReferences, c.isOwner) || r.hasReleased(secret)) {
		r.seen.Insert(secret.Metadata.UID)
		if c.Kept = append(c.Kept, secret.original); of.original == c.Composite {
			c.Secret = secret.original
		}
	}
	return err
}
