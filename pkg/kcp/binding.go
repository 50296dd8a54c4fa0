package kcp

import (
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha1 "github.com/kcp-dev/sdk/apis/apis/v1alpha1"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"github.com/kcp-dev/sdk/apis/apis/v1alpha2/permissionclaims"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

// ConsumerBinding is a consumer's APIBinding to an export of krop's.
type ConsumerBinding struct {
	Cluster logicalcluster.Name
	Name    string
	UID     types.UID
	// Bound says whether the export's kind is served in the workspace.
	Bound bool
	// Shard is the name of the shard that has it.
	Shard string

	path            logicalcluster.Path // of the workspace; may be empty
	resourceVersion string
	deleting        bool
	orphaning       bool // it is being deleted with --cascade=orphan, or with keepsObjects
	keepsObjects    bool // its deletionPolicy is WaitForSuccessor
	accepted        []acceptedClaim
	unconfirmed     []apisv1alpha2.PermissionClaim // see unconfirmedClaims
}

// acceptedClaim is a claim that the binding accepts.
type acceptedClaim struct {
	v1alpha1.PermissionClaim // its verbs are those that take effect; none if the export doesn't claim it
	claim                    apisv1alpha2.PermissionClaim
	selector                 labels.Selector
	onlyOwn                  bool // the selector is claimscope.Own
	voidWildcard             bool // it is accepted with "*", and the export claims it only with other verbs
	synced                   bool // kcp shows the export all that the claim is for
}

// bindings are read through the export's virtual workspace, where they are always readable.
func (c *Client) bindings(shard Shard, export v1alpha1.ExportKey) *cache.ListWatch {
	w, err := c.at(logicalcluster.Wildcard, shard.ExportURL(export)+logicalcluster.Wildcard.RequestPath())
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			if err != nil { // a shard with an invalid address fails like one that is down
				return nil, err
			}
			options.LabelSelector = bindingsSelector(export)
			return plane.CompleteList(w.dynamic.Resource(Bound()).List(ctx, options))
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			if err != nil {
				return nil, err
			}
			options.LabelSelector = bindingsSelector(export)
			return w.dynamic.Resource(Bound()).Watch(ctx, options)
		},
	}
}

// bindingsSelector is needed where consumers let krop see all of their bindings: only those of the export count.
func bindingsSelector(export v1alpha1.ExportKey) string {
	return apisv1alpha1.InternalAPIBindingExportLabelKey + "=" + permissionclaims.ToAPIBindingExportLabelValue(export.Cluster, export.Name)
}

// decodedBinding is an APIBinding with what the type of kcp v0.32 lacks.
type decodedBinding struct {
	*apisv1alpha2.APIBinding
	deletionPolicy string
}

// waitForSuccessor asks kcp to keep a deleted binding while it has objects. kcp counts only those that it stores, so the binding goes at
// once, and krop has to keep the instances.
const waitForSuccessor = "WaitForSuccessor"

func decodeBinding(object *unstructured.Unstructured) (decoded decodedBinding, err error) {
	decoded.APIBinding = &apisv1alpha2.APIBinding{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, decoded.APIBinding); err != nil {
		return decoded, fmt.Errorf("the APIBinding %s: %w", object.GetName(), err)
	}
	decoded.deletionPolicy, _, err = unstructured.NestedString(object.Object, "spec", "deletionPolicy")
	return decoded, err
}

// bindingOf reads a binding. before is what was known of it; nil if nothing was.
func (v version) bindingOf(decoded decodedBinding, before *ConsumerBinding) *ConsumerBinding {
	from, keepsObjects := decoded.APIBinding, decoded.deletionPolicy == waitForSuccessor
	result := &ConsumerBinding{
		Cluster: logicalcluster.From(from), Name: from.Name, UID: from.UID, resourceVersion: from.ResourceVersion,
		Bound:        from.Status.Phase == apisv1alpha2.APIBindingPhaseBound,
		path:         notedPath(from.Annotations),
		deleting:     from.DeletionTimestamp != nil,
		orphaning:    from.DeletionTimestamp != nil && (keepsObjects || slices.Contains(from.Finalizers, metav1.FinalizerOrphanDependents)),
		keepsObjects: keepsObjects,
		unconfirmed:  unconfirmedClaims(from, before),
	}
	for _, claim := range from.Spec.PermissionClaims {
		if claim.State != apisv1alpha2.ClaimAccepted {
			continue
		}
		selector, err := selectorOf(claim.Selector)
		if err != nil {
			continue // kcp ignores such a claim, too
		}
		effective := kropClaim(claim.PermissionClaim)
		effective.Verbs = v.effectiveVerbs(claim.PermissionClaim, from.Status.ExportPermissionClaims)
		isClaimed := slices.ContainsFunc(from.Status.ExportPermissionClaims, claim.EqualGRI)
		result.accepted = append(result.accepted, acceptedClaim{
			PermissionClaim: effective, claim: claim.PermissionClaim, selector: selector, synced: isSynced(from, claim),
			onlyOwn:      claimscope.IsOwn(claim.Selector.LabelSelector),
			voidWildcard: isClaimed && len(effective.Verbs) == 0 && slices.Contains(claim.Verbs, "*"),
		})
	}
	return result
}

// serves says that the export's kinds can be used through the binding.
func (b *ConsumerBinding) serves() bool { return b.Bound && !b.deleting }

// same says whether nothing has changed that krop cares about.
func (b *ConsumerBinding) same(other *ConsumerBinding) bool {
	return b.UID == other.UID && b.Bound == other.Bound && b.deleting == other.deleting && b.orphaning == other.orphaning &&
		b.keepsObjects == other.keepsObjects &&
		slices.EqualFunc(b.accepted, other.accepted, func(x, y acceptedClaim) bool {
			return x.claim.EqualGRI(y.claim) && x.synced == y.synced && slices.Equal(x.Verbs, y.Verbs) && x.selector.String() == y.selector.String()
		})
}

func selectorOf(selector apisv1alpha2.PermissionClaimSelector) (labels.Selector, error) {
	if selector.MatchAll {
		return labels.Everything(), nil
	}
	return metav1.LabelSelectorAsSelector(&selector.LabelSelector)
}

// effectiveVerbs are those that both sides allow.
func (v version) effectiveVerbs(accepted apisv1alpha2.PermissionClaim, claimed []apisv1alpha2.PermissionClaim) []string {
	i := slices.IndexFunc(claimed, accepted.EqualGRI)
	switch {
	case i < 0:
		return nil
	case v.hasWildcardVerb && slices.Contains(accepted.Verbs, "*"):
		return claimed[i].Verbs
	case v.hasWildcardVerb && slices.Contains(claimed[i].Verbs, "*"):
		return accepted.Verbs
	default:
		return slices.DeleteFunc(slices.Clone(accepted.Verbs), func(verb string) bool { return !slices.Contains(claimed[i].Verbs, verb) })
	}
}
