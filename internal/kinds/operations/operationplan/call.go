package operationplan

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// What functions get without asking. The first name is Crossplane's.
const (
	WatchedResource = "ops.crossplane.io/watched-resource"
	ChangedResource = v1alpha1.Prefix + "changed-resource"
	runContext      = v1alpha1.Prefix + "run"
)

// Run is one attempt of a run. Call comes before Plan.
type Run struct {
	Scope
	Operation *v1alpha1.Operation
	Name      string
	// UID is that of the run, or of the one that it is part of. Unlike a name, it does not come again after a restore.
	UID    types.UID
	Time   time.Time
	DryRun bool
	// Watched may be nil.
	Watched *unstructured.Unstructured
	Limits  budget.Limits

	given []given
}

// Context is that of the first step.
func (r *Run) Context() map[string]any {
	return map[string]any{runContext: map[string]any{
		"name": r.Name, "operation": r.Operation.Name, "time": r.Time.UTC().Format(time.RFC3339), "dryRun": r.DryRun, "suffix": r.suffix(),
	}}
}

// Call reads all that the functions may see.
func (r *Run) Call(ctx context.Context) (*engine.Call, error) {
	call := &engine.Call{
		Export: v1alpha1.ExportKey{Cluster: r.Provider}, Consumer: r.Provider, Reads: map[schema.GroupVersionKind][]*unstructured.Unstructured{},
	}
	if r.Instance != nil {
		call.Consumer = logicalcluster.From(r.Instance)
	}
	if r.Watched != nil {
		at, err := r.ForWatch().Locate(ctx, r.Operation.Spec.Watch.OperationKind)
		if err != nil {
			return nil, err
		}
		r.given = append(r.given, given{at: at, object: r.Watched})
	}
	byID := map[string][]*unstructured.Unstructured{}
	for _, read := range r.Operation.Spec.Reads {
		found, err := r.give(ctx, read)
		if err != nil {
			return nil, err
		}
		kind := operationspec.KindOf(read.OperationKind)
		byID[read.ID], call.Reads[kind] = found, sortedOnce(append(call.Reads[kind], found...))
	}
	for _, written := range r.Operation.Spec.Steps {
		step, err := r.step(written, byID)
		if err != nil {
			return nil, err
		}
		call.Steps = append(call.Steps, step)
	}
	return call, nil
}

// sortedOnce also removes objects that two entries have read.
func sortedOnce(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	slices.SortFunc(objects, func(a, b *unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetUID(), b.GetUID()))
	})
	return slices.CompactFunc(objects, func(a, b *unstructured.Unstructured) bool { return a.GetUID() == b.GetUID() })
}

func (r *Run) step(written v1alpha1.OperationStep, read map[string][]*unstructured.Unstructured) (engine.Step, error) {
	step := engine.Step{
		Name: written.Name, Function: written.Function,
		Credentials: map[string]map[string][]byte{}, RequiredResources: map[string][]*unstructured.Unstructured{},
	}
	if written.Input != nil {
		step.Input = written.Input.Raw
	}
	for name, id := range written.Credentials {
		if len(read[id]) == 0 {
			return step, fmt.Errorf("step %q: the Secret %q of spec.reads does not exist", step.Name, id)
		}
		step.Credentials[name] = DataOf(read[id][0])
	}
	for name, id := range written.RequiredResources {
		step.RequiredResources[name] = read[id]
	}
	if main := cmp.Or(r.Instance, r.Watched); main != nil {
		step.RequiredResources[WatchedResource] = []*unstructured.Unstructured{main}
	}
	if r.Instance != nil && r.Watched != nil {
		step.RequiredResources[ChangedResource] = []*unstructured.Unstructured{r.Watched}
	}
	return step, nil
}

// DataOf decodes the values of a Secret. Other objects have none.
func DataOf(object *unstructured.Unstructured) map[string][]byte {
	if object == nil || object.GroupVersionKind() != operationspec.SecretKind {
		return nil
	}
	encoded, _ := engine.WithData(object).Object["data"].(map[string]any)
	data := make(map[string][]byte, len(encoded))
	for key, value := range encoded {
		text := fmt.Sprint(value)
		decoded, err := base64.StdEncoding.DecodeString(text)
		if data[key] = decoded; err != nil { // a function has forgotten to encode it
			data[key] = []byte(text)
		}
	}
	return data
}
