package kcp

import (
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kcp-dev/sdk/apis/apis/v1alpha2/permissionclaims"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// WithClaimLabels adds the labels that kcp needs to show an object to other exports, and removes outdated ones. An export sees an
// object if the workspace has accepted the export's claim on it. For other kinds, kcp's admission sets these labels, but it doesn't
// run for kinds that krop serves.
//
// If the bindings of an export aren't known, its label stays as it is. The argument is not changed. It is returned itself if its
// labels are correct.
func (b *AcceptedClaims) WithClaimLabels(cluster logicalcluster.Name, resource schema.GroupResource, objectLabels map[string]string) map[string]string {
	wanted := maps.Clone(objectLabels)
	if wanted == nil {
		wanted = map[string]string{}
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	for export, tracked := range b.exports {
		if _, has := wanted[tracked.label]; has && tracked.knows(cluster) {
			delete(wanted, tracked.label)
			delete(wanted, tracked.label+deniedSuffix("list"))
			delete(wanted, tracked.label+deniedSuffix("watch"))
		}
		var verbs []string
		for _, bound := range tracked.clusters[cluster] {
			verbs = append(verbs, bound.stamp(wanted, export, resource, objectLabels)...)
		}
		for _, verb := range []string{"list", "watch"} {
			isAllowed := slices.Contains(verbs, verb) || slices.Contains(verbs, "*")
			if len(verbs) > 0 && !isAllowed {
				wanted[tracked.label+deniedSuffix(verb)] = "true"
			}
		}
	}
	if maps.Equal(wanted, objectLabels) {
		return objectLabels
	}
	return wanted
}

// deniedSuffix makes the label by which a newer kcp leaves an object out of an export's lists or watches across workspaces.
func deniedSuffix(verb string) string { return ".no-" + verb }

// stamp returns the verbs of the claims that select the object.
func (b *ConsumerBinding) stamp(stamps map[string]string, export v1alpha1.ExportKey, resource schema.GroupResource, objectLabels map[string]string) (verbs []string) {
	for _, accepted := range b.accepted {
		if accepted.Group != resource.Group || accepted.Resource != resource.Resource || !accepted.selector.Matches(labels.Set(objectLabels)) {
			continue
		}
		if len(accepted.Verbs) == 0 {
			continue
		}
		verbs = append(verbs, accepted.Verbs...)
		// Fails only if a claim can't be marshalled, and then kcp can't either.
		if key, value, err := permissionclaims.ToLabelKeyAndValue(export.Cluster, export.Name, accepted.claim); err == nil {
			stamps[key] = value
		}
	}
	return verbs
}

// claimLabel is the key of the label by which kcp shows objects to an export. It doesn't depend on the claim.
func claimLabel(export v1alpha1.ExportKey) string {
	key, _ := permissionclaims.ToReflexiveAPIBindingLabelKeyAndValue(export.Cluster, export.Name)
	return key
}
