package kro

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/google/cel-go/common/types/ref"
	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// takenStatus picks one field of a child's status as it is stored. An expression would rewrite dates and durations, and pass on
// subfields that the kind has got since.
type takenStatus struct {
	name   string
	schema *structuralschema.Structural
}

// addTakenStatus adds the taken fields to the author's.
func (x *checker) addTakenStatus(status *template, schema *fieldSchema) {
	if x.taken == nil || len(x.taken.Status.Properties) == 0 {
		return
	}
	whole := x.compileStatusField(fromPath().Child("status"), "${"+x.taken.resource.ID+"}")
	if whole == nil {
		return
	}
	if schema.Properties == nil {
		schema.Properties = map[string]fieldSchema{}
	}
	for _, name := range slices.Sorted(maps.Keys(x.taken.Status.Properties)) {
		if _, isOwn := x.status[name]; isOwn {
			x.reject(field.Forbidden(child(statusPath(), name), takenToo))
		}
		schema.Properties[name] = x.taken.Status.Properties[name]
		segments := []fieldpath.Segment{fieldpath.NewNamedSegment("status"), fieldpath.NewNamedSegment(name)}
		status.fields = append(status.fields, templateField{
			path: fieldpath.Build(segments), segments: segments, expression: whole.compiled,
			taken: &takenStatus{name, structuralOf(schema.Properties[name])},
		})
	}
}

// statusOf converts the result of a status field's expression, and returns its size.
func (f templateField) statusOf(result ref.Val) (value any, size int, _ error) {
	if f.taken == nil {
		return sized(result, sentinels.Omit{})
	}
	object, _ := result.Value().(map[string]any)
	status, _ := object["status"].(map[string]any)
	value = runtime.DeepCopyJSONValue(status[f.taken.name])
	pruning.Prune(value, f.taken.schema, false)
	return value, engine.JSONSize(value), nil
}

// instanceConditions are all that krop may give an instance. An operator's condition of such a type would be mistaken for krop's.
var instanceConditions = []string{
	v1alpha1.ConditionReady, v1alpha1.ConditionProgressing, v1alpha1.ConditionSynced, v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled,
	v1alpha1.ConditionResponsive, v1alpha1.ConditionDataRecreated, v1alpha1.ConditionExternalShared, v1alpha1.ConditionSecretShared,
	v1alpha1.ConditionFieldsIgnored, v1alpha1.ConditionStatusOutdated, v1alpha1.ConditionChildrenWithheld, v1alpha1.ConditionVolumesResizing,
	v1alpha1.ConditionRunsFailing,
}

// copiedConditions takes a resource's id and the types to skip. Some operators repeat a type, or leave out the status.
const copiedConditions = `${[dyn(%s).?status.?conditions.orValue([])].map(all,
	all.map(c, c.?type.orValue("")).distinct().filter(name, name != "" && !(name in %s))
	.map(name, all.filter(c, c.?type.orValue("") == name)[0])
	.map(c, runtime.newCondition({
		type: string(c.type), status: c.?status.orValue("") in ["True", "False"] ? string(c.status) : "Unknown",
		reason: string(c.?reason.orValue("")), message: string(c.?message.orValue(""))
	})))[0]}`

// withTakenConditions adds the resource's conditions to the author's.
func (x *checker) withTakenConditions(own []*expression) []*expression {
	if x.taken == nil || !x.taken.Conditions {
		return own
	}
	skipped := slices.Clone(instanceConditions)
	for _, condition := range own {
		if parsed := x.syntax[condition]; parsed != nil {
			skipped = append(skipped, conditionTypes(parsed)...)
		}
	}
	list, _ := json.Marshal(skipped) // strings are always JSON
	source := asExpression(fmt.Sprintf(copiedConditions, x.taken.resource.ID, list))
	return append(own, x.compileCondition(fromPath().Child("status"), source, map[string]bool{}))
}
