package packages

import (
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

// rollsBack says whether an item takes an installed blueprint back: by a rollback, or by a lower version. That is how GitOps rolls back,
// and how a Package follows the rollback of another one.
func (in *installation) rollsBack(it *item) bool {
	live := in.live[it.objectKey]
	if it.kind != kindBlueprint || live == nil || packageOf(live) == "" || it.hasContent(live) {
		return false
	}
	written := v1alpha1.PinnedPackage{Version: markOf(live).Version}
	if revisions := in.p.Status.Revisions; written.Version == "" && len(revisions) > 1 { // a mark of storage format 5
		written = pinNamed(revisions[len(revisions)-2].Packages, it.from.Name)
	}
	return strings.HasPrefix(in.p.Status.Current().Cause, causeRollback) || isLower(it.from, written)
}

// keepAddedFields gives a blueprint's item the fields that only the live one has. Its mark still describes the package's content.
func (in *installation) keepAddedFields(it *item) error {
	live, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](in.live[it.objectKey])
	if err != nil {
		return err
	}
	target, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](it.object)
	if err != nil {
		return err
	}
	schema := rollback.Schema(live.Spec.Schema, target.Spec.Schema, in.Limits)
	if equality.Semantic.DeepEqual(schema, target.Spec.Schema) {
		return nil
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(schema)
	if err != nil {
		return err
	}
	specOf(it.object)["schema"] = fields
	_, err = in.Installable[kindBlueprint].Kind.Prepare(it.object) // drops the nulls of absent fields
	return err
}
