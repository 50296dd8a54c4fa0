package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// This file writes the connection Secrets of composites where children on the host look for them. They may hold a kubeconfig that a
// provider runs with, so krop copies nothing into them from the workspace, where consumers can edit it.

// asideSuffix ends the name of a composite's own Secret if a child has or writes the Secret that functions were told of.
const asideSuffix = "-" + composite.KeyDetails

func (p *Pipeline) takesSecret(key string) bool {
	_, isTaken := p.NodeFor(connectionKind, key)
	return isTaken
}

// ownDetails are those that functions observe. The consumer's Secret only counts while the composite has none of its own.
func (r *production) ownDetails() map[string][]byte {
	secret := cmp.Or(r.connection.stored[composite.KeyDetails], r.connection.delivered)
	if secret == nil || !r.isLegacy() {
		return r.input.HandedDetails
	}
	details := map[string][]byte{}
	maps.Copy(details, r.input.HandedDetails)
	maps.Copy(details, secretValues(secret))
	return details
}

// storeOwnDetails adds a legacy composite's own Secret.
func (r *production) storeOwnDetails(answer *Answer) {
	if !r.isLegacy() || !r.takesSecret(composite.KeyDetails) {
		return
	}
	own, stored := r.connection.own, r.connection.stored[composite.KeyDetails]
	for _, desired := range answer.Objects {
		if o := desired.Object; stored == nil && o != nil &&
			(composite.ConnectionSecretOf(o) == own || isSecret(o) && o.GetName() == own.Name && cmp.Or(o.GetNamespace(), r.home()) == own.Namespace) {
			own.Name += asideSuffix
			break
		}
	}
	data := r.mergedDetails([]*unstructured.Unstructured{secretOfDetails(r.input.HandedDetails), stored, secretOfDetails(answer.Details)})
	r.storeDetails(answer, composite.KeyDetails, own, data)
}

// storeClaimSecret adds the consumer's Secret to the isolated namespace. sources are the functions' Secrets that it is made of.
func (r *production) storeClaimSecret(answer *Answer, name string, sources []*unstructured.Unstructured) {
	at := types.NamespacedName{Namespace: r.naming.isolation().Namespace(r.connectionNamespace()), Name: name}
	if !r.takesSecret(composite.KeyClaimSecret) || r.hasOtherWriter(answer, at) {
		return
	}
	var secrets []*unstructured.Unstructured
	switch stored := r.connection.stored[composite.KeyClaimSecret]; {
	case r.isLegacy():
		secrets = append(secrets, secretOfDetails(r.input.HandedDetails), stored, r.connection.stored[composite.KeyDetails], secretOfDetails(answer.Details))
	case r.connection.lacking != "" || r.plan.lacksDetails != "":
		secrets = append(secrets, stored)
	}
	r.storeDetails(answer, composite.KeyClaimSecret, at, r.mergedDetails(append(secrets, sources...)))
}

// hasOtherWriter says whether Crossplane, a parent or a child may write the Secret that storeClaimSecret would.
func (r *production) hasOtherWriter(answer *Answer, at types.NamespacedName) bool {
	isNamespaced := r.Composite.Scope == v1alpha1.CompositeNamespaced
	if isNamespaced && r.home() != at.Namespace {
		return true
	}
	if !isNamespaced && Marked(r.naming.instance) {
		return true
	}
	for key, desired := range answer.Objects {
		if desired.Object == nil || key == v1alpha1.KeyConnectionSecret {
			continue
		}
		written := composite.ConnectionSecretOf(desired.Object).Name
		if isSecret(desired.Object) {
			written = cmp.Or(r.known[key].Name, desired.Object.GetName())
		}
		if written == at.Name {
			return true
		}
	}
	return false
}

// nestedDetails finds the own Secret of a nested instance, if the parent is to copy it. Only krop writes an inventory.
func (r *production) nestedDetails(key string, of *Node, nested *unstructured.Unstructured) (types.NamespacedName, bool) {
	if !r.takesSecret(composite.NestedDetailsKey(key)) || !r.hasInstances(of) || of.Origin.Cluster != r.naming.program.Export.Cluster {
		return types.NamespacedName{}, false
	}
	if composition, err := CompositionOf(nested); err == nil && composition.Host == r.host {
		for i := range composition.Resources {
			if row := &composition.Resources[i]; row.ProducedKey == composite.KeyDetails && row.Target == v1alpha1.TargetHost && !fate.IsLeaving(*row) {
				return types.NamespacedName{Namespace: row.Namespace, Name: row.Name}, true
			}
		}
	}
	return types.NamespacedName{}, false
}

// copyNestedDetails adds the Secrets that the parent's functions have asked of nested composites. A nested instance can't write them
// itself: its spec is the consumer's to edit.
func (r *production) copyNestedDetails(asked, out *Answer) {
	for _, key := range slices.Sorted(maps.Keys(asked.Objects)) {
		nested, copyKey := asked.Objects[key].Object, composite.NestedDetailsKey(key)
		if nested == nil || !r.takesSecret(copyKey) {
			continue
		}
		id, isTaken := r.NodeFor(nested.GroupVersionKind(), key)
		at := composite.ConnectionSecretOf(nested)
		if !isTaken || at.Name == "" || !r.hasInstances(r.plan.Node(id).Node) {
			continue
		}
		data := encodedData(r.connection.stored[copyKey])
		switch details := r.connection.ofChildren[key]; {
		case len(details) == 0:
		case r.input.FromFiles || slices.Contains(r.connection.onHost, key):
			data = encodedData(secretOfDetails(details))
		default:
			r.plan.lacksDetails = cmp.Or(r.plan.lacksDetails, fmt.Sprintf(
				"the nested %s has no connection details on this host: its blueprint needs a Secret with the key %s", nested.GetKind(), composite.KeyDetails))
		}
		r.storeDetails(out, copyKey, at, data)
	}
}

func (r *production) storeDetails(answer *Answer, key string, at types.NamespacedName, data map[string]any) {
	like := secretOfDetails(nil)
	if stored := r.connection.stored[key]; stored != nil {
		like.Object["type"] = stored.Object["type"] // it is immutable
	}
	secret := r.secretLike(like, at.Name, data)
	secret.SetNamespace(at.Namespace)
	answer.Objects[key] = DesiredObject{Object: secret, Ready: VerdictReady}
}
