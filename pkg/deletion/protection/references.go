package protection

import (
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// kcp stores Usages without asking krop, so that a mistake in one can't be rejected.

const (
	// maxReferences bounds the Usages that one deletion checks for mistakes.
	maxReferences = 100
	// maxMistakes bounds its warnings.
	maxMistakes = 3
)

// reference is the instance that a Usage names.
type reference struct {
	usage string
	of    v1alpha1.UsedObject
}

// refersTo takes a name without a namespace for that name in every namespace, so that a forgotten one loses no protection.
func refersTo(ref v1alpha1.ResourceRef, instance *unstructured.Unstructured) bool {
	return ref.Name == instance.GetName() && (ref.Namespace == "" || ref.Namespace == instance.GetNamespace())
}

func indexOf(instances []unstructured.Unstructured, ref v1alpha1.ResourceRef) int {
	return slices.IndexFunc(instances, func(instance unstructured.Unstructured) bool { return refersTo(ref, &instance) })
}

// instancesOf lists the instances of an export in the workspace that has these collections.
func instancesOf(ctx context.Context, stored Storage, collections []Collection, export v1alpha1.ExportKey) ([]unstructured.Unstructured, error) {
	if i := slices.IndexFunc(collections, func(c Collection) bool { return c.Export == export }); i >= 0 {
		return stored.List(ctx, collections[i])
	}
	return nil, nil
}

// warnOfMistakes names the Usages whose instance does not exist: they may be meant for the one that is being deleted.
func warnOfMistakes(ctx context.Context, stored Storage, export v1alpha1.ExportKey, cluster logicalcluster.Name, references []reference) {
	if len(references) == 0 {
		return
	}
	collections, err := stored.Collections(ctx, cluster)
	if err != nil {
		return // a warning is no reason to fail
	}
	instances, err := instancesOf(ctx, stored, collections, export)
	if err != nil {
		return
	}
	mistakes := slices.DeleteFunc(references, func(r reference) bool { return indexOf(instances, r.of.ResourceRef) >= 0 })
	for _, mistake := range mistakes[:min(len(mistakes), maxMistakes)] {
		warning.AddWarning(ctx, "", engine.Truncated(fmt.Sprintf("Usage %s protects nothing: %q does not exist", mistake.usage, mistake.of)))
	}
}
