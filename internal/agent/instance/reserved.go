package instance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apiserver/pkg/warning"

	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// warnOfReserved stands in for krop's own warning, since these keys never reach it. One may be a misspelt safeguard.
func warnOfReserved(ctx context.Context, request Request) {
	var labels, annotations map[string]string
	if request.Old != nil {
		labels, annotations = request.Old.GetLabels(), request.Old.GetAnnotations()
	}
	warnOfKeys(ctx, "labels", request.Object.GetLabels(), labels)
	warnOfKeys(ctx, "annotations", request.Object.GetAnnotations(), annotations)
}

func warnOfKeys(ctx context.Context, where string, sent, stored map[string]string) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(sent)), func(key string) bool {
		was, isStored := stored[key]
		return !strings.HasPrefix(key, krop.Prefix) || travels(key) || isStored && was == sent[key]
	})
	if len(keys) > 0 {
		warning.AddWarning(ctx, "", fmt.Sprintf("metadata.%s: %s can't be written by users and has no effect", where, strings.Join(keys, ", ")))
	}
}
