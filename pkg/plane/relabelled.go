package plane

import (
	"hash/maphash"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// When a workspace accepts or revokes a permission claim of any export, kcp writes a label to all objects of the claimed resource.
// That is no news for the instances that these objects belong to. Watches only have metadata, but a write of anything else also
// changes the managed fields.

// settledAfter is how old managed fields must be to prove that. Their times are in seconds, and come from another clock.
const settledAfter = 10 * time.Second

var fingerprintSeed = maphash.MakeSeed()

// fingerprint has hashes of an object's claim labels, and of all other metadata but the resourceVersion.
type fingerprint struct{ claims, rest uint64 }

func fingerprintOf(metadata metav1.ObjectMeta) (of fingerprint) {
	for key, value := range metadata.Labels {
		hash := maphash.Comparable(fingerprintSeed, [2]string{key, value})
		if strings.HasPrefix(key, v1alpha1.LabelPrefixClaims) {
			of.claims += hash
		} else {
			of.rest += hash
		}
	}
	metadata.Labels, metadata.ResourceVersion = nil, ""
	encoded, err := metadata.Marshal()
	if err != nil {
		return fingerprint{}
	}
	of.rest += maphash.Bytes(fingerprintSeed, encoded)
	return of
}

// isOnlyRelabelled says whether nothing but claim labels has changed between two versions. seen is the later one.
func isOnlyRelabelled(before, after fingerprint, seen *metav1.PartialObjectMetadata) bool {
	if slices.Contains(seen.Finalizers, v1alpha1.Finalizer) { // krop's writes of an instance's status leave no trace in the managed fields
		return false
	}
	managed := seen.ManagedFields
	isRecent := func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Time == nil || time.Since(entry.Time.Time) < settledAfter
	}
	return before.claims != after.claims && before.rest == after.rest && len(managed) > 0 && !slices.ContainsFunc(managed, isRecent)
}
