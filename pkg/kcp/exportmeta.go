package kcp

import (
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// These annotations list the keys that came from the blueprint. Others may label an export too.
const (
	copiedLabels      = "krop.opendefense.cloud/copied-labels"
	copiedAnnotations = "krop.opendefense.cloud/copied-annotations"
)

// copyMetadata puts a blueprint's schema.metadata on its APIExport, where marketplaces look for it.
// It sets the labels and annotations that are not reserved, and removes those of an earlier call that the blueprint no longer has.
func copyMetadata(export *metav1.ObjectMeta, from v1alpha1.SchemaMetadata) {
	replaceCopied(export, &export.Labels, from.Labels, copiedLabels)
	replaceCopied(export, &export.Annotations, from.Annotations, copiedAnnotations)
}

func replaceCopied(export *metav1.ObjectMeta, values *map[string]string, wanted map[string]string, record string) {
	for _, key := range slices.DeleteFunc(strings.Split(export.Annotations[record], ","), isReservedKey) {
		delete(*values, key)
	}
	delete(export.Annotations, record)
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), isReservedKey)
	if len(keys) == 0 {
		return
	}
	if *values == nil {
		*values = map[string]string{}
	}
	for _, key := range keys {
		(*values)[key] = wanted[key]
	}
	metav1.SetMetaDataAnnotation(export, record, strings.Join(keys, ","))
}

// metadataWarnings name the keys that copyMetadata leaves out.
func metadataWarnings(from v1alpha1.SchemaMetadata) (warnings []string) {
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(from.Labels)), slices.Sorted(maps.Keys(from.Annotations))) {
		if isReservedKey(key) {
			warnings = append(warnings, "spec.schema.metadata: the APIExport does not get "+key+", since that prefix belongs to kcp or krop")
		}
	}
	return warnings
}

// isReservedKey says whether kcp or krop may act on a key. kcp leaves extra.apis.kcp.io to providers, and copies it to bindings.
func isReservedKey(key string) bool {
	if name, isExtra := strings.CutPrefix(key, "extra.apis.kcp.io/"); isExtra {
		return strings.HasPrefix(name, "krop-")
	}
	return strings.Contains("."+key, ".kcp.io/") || strings.Contains("."+key, ".krop.opendefense.cloud/")
}
