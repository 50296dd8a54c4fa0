package engine

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// Pipeline is a blueprint's compiled pipeline. Immutable.
type Pipeline struct {
	// Composite is nil unless the pipeline runs by Crossplane's rules. It has a kind and a scope.
	Composite *v1alpha1.Composite
	// View says which namespace the functions of a composite see.
	View composite.View
	// Steps are all steps, also those that an includeWhen may leave out.
	Steps []PipelineStep
	// Reads are the nodes whose objects functions may ask for.
	Reads []v1alpha1.NodeID
	// Routes are the produced nodes in the author's order.
	Routes []Route
	// Schemas are those of Call.
	Schemas map[schema.GroupVersionKind]*spec.Schema
	// Reserved are the prefixes of labels and annotations that functions neither see nor set.
	Reserved []string
	// Hash identifies all of the blueprint that may change which objects are produced, except for the nodes that are read.
	Hash string
}

// PipelineStep is a step with the nodes that it gets objects of, by the names under which it gets them.
type PipelineStep struct {
	Name, Function                 string
	Input                          []byte
	Credentials, RequiredResources map[string]v1alpha1.NodeID
	RequiredSchemas                map[string]*spec.Schema
}

// call returns the call for what is observed now; nil if no step is included. Errors are those of an Evaluation.
func (r *production) call() (*Call, error) {
	program := r.naming.program
	call := &Call{Export: program.Export, Consumer: r.naming.consumer, Schemas: r.Schemas}
	for i := range r.Steps {
		included, err := r.evaluation.StepIncluded(i)
		if err != nil {
			return nil, err
		}
		if !included {
			continue
		}
		step, err := r.step(&r.Steps[i])
		if err != nil {
			return nil, err
		}
		call.Steps = append(call.Steps, step)
	}
	if len(call.Steps) == 0 {
		return nil, nil
	}
	var err error
	if call.Reads, err = r.reads(); err != nil {
		return nil, err
	}
	for _, key := range r.input.Unread {
		if row := r.storedRow(key); row.ProducedKey != "" && !fate.IsLeaving(row) {
			return nil, &Waiting{Node: program.CurrentID(v1alpha1.NodeID(row.ID)), Unread: true}
		}
	}
	call.Children = make(map[string]*unstructured.Unstructured, len(r.known))
	for key, child := range r.known {
		if observed := r.input.existing(key, child); observed != nil {
			call.Children[key] = r.sent(observed)
		}
		if sent := call.Children[key]; sent != nil {
			r.showAtHome(child.Target, sent)
		}
	}
	call.Instance = r.sentInstance()
	if r.Composite != nil {
		r.source().Convert(call.Instance, call.Children)
	}
	if err := r.addDetails(call); err != nil {
		return nil, err
	}
	call.Hash = call.hash(program)
	return call, nil
}

func (r *production) step(of *PipelineStep) (Step, error) {
	step := Step{Name: of.Name, Function: of.Function, Input: of.Input, RequiredSchemas: of.RequiredSchemas}
	step.BuiltIn = r.Composite != nil && of.Function == v1alpha1.FunctionAutoReady
	// A function does without a credential whose optional Secret is absent.
	credentials := maps.Clone(of.Credentials)
	maps.DeleteFunc(credentials, func(_ string, id v1alpha1.NodeID) bool {
		node := r.plan.Node(id)
		return node.External && r.plan.lacksOptional(node)
	})
	secrets, err := r.objectsByName(credentials)
	if err != nil {
		return step, err
	}
	step.Credentials = make(map[string]map[string][]byte, len(secrets))
	for name, found := range secrets {
		if len(found) > 0 {
			step.Credentials[name] = secretValues(found[0])
		}
	}
	step.RequiredResources, err = r.objectsByName(of.RequiredResources)
	return step, err
}

func secretValues(secret *unstructured.Unstructured) map[string][]byte {
	encoded, _, _ := unstructured.NestedStringMap(WithData(secret).Object, secretData)
	values := make(map[string][]byte, len(encoded))
	for key, text := range encoded {
		values[key], _ = base64.StdEncoding.DecodeString(text) // an API server has encoded it
	}
	return values
}

func (r *production) objectsByName(nodes map[string]v1alpha1.NodeID) (map[string][]*unstructured.Unstructured, error) {
	out := make(map[string][]*unstructured.Unstructured, len(nodes))
	for _, name := range slices.Sorted(maps.Keys(nodes)) { // so that the instance always waits for the same one
		objects, err := r.objectsOf(r.plan.Node(nodes[name]))
		if err != nil {
			return nil, err
		}
		out[name] = sortedByName(objects)
	}
	return out, nil
}

func (r *production) reads() (map[schema.GroupVersionKind][]*unstructured.Unstructured, error) {
	reads := make(map[schema.GroupVersionKind][]*unstructured.Unstructured, len(r.Reads))
	for _, id := range r.Reads {
		node := r.plan.Node(id)
		objects, err := r.objectsOf(node)
		if err != nil {
			return nil, err
		}
		reads[node.GVK] = sortedByName(append(reads[node.GVK], objects...))
	}
	return reads, nil
}

// objectsOf returns the objects of a node that the pipeline reads. An excluded node has none: if it excluded the produced nodes, as it
// does with other dependents, all their children would be deleted.
func (r *production) objectsOf(node *NodePlan) ([]*unstructured.Unstructured, error) {
	if node.Outcome == Ignored {
		return nil, nil
	}
	if err := r.evaluation.Available(node.ID); err != nil {
		return nil, err
	}
	objects := make([]*unstructured.Unstructured, 0, len(node.Found)+len(node.Children))
	for _, found := range node.Found {
		objects = append(objects, withoutBookkeeping(found))
	}
	for i := range node.Children {
		objects = append(objects, withoutBookkeeping(node.Children[i].Observed))
	}
	r.showReadsAtHome(node.Node, objects)
	return objects, nil
}

// sortedByName also removes objects that two nodes have read.
func sortedByName(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	slices.SortStableFunc(objects, func(a, b *unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetUID(), b.GetUID()))
	})
	return slices.CompactFunc(objects, func(a, b *unstructured.Unstructured) bool {
		return a.GetNamespace() == b.GetNamespace() && a.GetName() == b.GetName() && a.GetUID() == b.GetUID()
	})
}

// withoutBookkeeping returns an object without the metadata that changes with each write. Only the top level and metadata are copies.
func withoutBookkeeping(object *unstructured.Unstructured) *unstructured.Unstructured {
	stored, _ := object.Object["metadata"].(map[string]any)
	metadata := make(map[string]any, len(stored))
	maps.Copy(metadata, stored)
	delete(metadata, "managedFields")
	delete(metadata, "resourceVersion")
	out := &unstructured.Unstructured{Object: maps.Clone(object.Object)}
	out.Object["metadata"] = metadata
	return out
}

// sent returns the instance or a child without krop's marks, which a function could copy into its answer.
func (p *Pipeline) sent(object *unstructured.Unstructured) *unstructured.Unstructured {
	out := withoutBookkeeping(object)
	out.SetLabels(p.visible(object.GetLabels()))
	out.SetAnnotations(p.visible(object.GetAnnotations()))
	out.SetFinalizers(nilIfEmpty(slices.DeleteFunc(object.GetFinalizers(), p.isReserved)))
	out.SetOwnerReferences(nilIfEmpty(slices.DeleteFunc(object.GetOwnerReferences(), IsBinding)))
	return out
}

func nilIfEmpty[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return list
}

// visible removes the labels or annotations that functions don't see. A change of these needs no function, so that an instance can be
// paused or protected while one is down.
func (p *Pipeline) visible(marks map[string]string) map[string]string {
	maps.DeleteFunc(marks, func(key, _ string) bool { return p.isReserved(key) || key == corev1.LastAppliedConfigAnnotation })
	if len(marks) == 0 {
		return nil
	}
	return marks
}

func (p *Pipeline) isReserved(key string) bool {
	return slices.ContainsFunc(p.Reserved, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// seesChange says whether functions see other labels or annotations after an update. The pipeline may be nil.
func (p *Pipeline) seesChange(old, updated *unstructured.Unstructured) bool {
	return p != nil && (!maps.Equal(p.visible(old.GetLabels()), p.visible(updated.GetLabels())) ||
		!maps.Equal(p.visible(old.GetAnnotations()), p.visible(updated.GetAnnotations())))
}

// sentInstance looks like a composite resource of Crossplane v2.
func (r *production) sentInstance() *unstructured.Unstructured {
	out := r.sent(r.naming.instance)
	if narrowed := r.evaluation.Narrowed(); narrowed != nil {
		out.Object["spec"] = narrowed.Object["spec"]
	}
	v1alpha1.Annotate(out, v1alpha1.AnnotationConsumerCluster, r.naming.consumer.String())
	_ = unstructured.SetNestedField(out.Object, r.composite(), "metadata", "labels", v1alpha1.LabelComposite) // sent has made the maps

	// function-patch-and-transform only makes a Secret of connection details if spec.crossplane exists.
	fields, status := map[string]any{"crossplane": map[string]any{}}, map[string]any{}
	written, _ := out.Object["spec"].(map[string]any)
	maps.Copy(fields, written)
	stored, _ := out.Object["status"].(map[string]any)
	maps.Copy(status, stored)
	maps.Copy(status, r.input.Status)
	delete(status, "composition")
	if r.Composite != nil {
		composite.RestoreStatusNames(status)
	}
	if out.Object["spec"], out.Object["status"] = fields, status; len(status) == 0 {
		delete(out.Object, "status")
	}
	return out
}

// composite is the value of LabelComposite. A nested instance passes on that of its parent.
func (r *production) composite() string {
	own, _, _ := unstructured.NestedString(r.naming.instance.Object, "metadata", "labels", v1alpha1.LabelComposite)
	return cmp.Or(own, BlueprintLabel(r.naming.instance.GetName()))
}

// hash leaves out the schemas and the inputs, for which the program's hashes stand.
func (c *Call) hash(program *Program) string {
	instance, status := maps.Clone(c.Instance.Object), map[string]any{}
	sent, _ := instance["status"].(map[string]any)
	maps.Copy(status, sent)
	for _, own := range []string{"conditions", v1alpha1.FieldBlockedBy, v1alpha1.FieldObservedGeneration} {
		delete(status, own)
	}
	if !readiness.DeclaresState(program.CRD) {
		delete(status, "state")
	}
	instance["status"] = status
	parts := []any{c.Export.String(), c.Consumer, program.SpecHash, program.Kinds.Hash(), instance}
	for _, key := range slices.Sorted(maps.Keys(c.Children)) {
		parts = append(parts, key, c.Children[key].Object)
	}
	reads := make(map[string][]*unstructured.Unstructured, len(c.Reads))
	for kind, objects := range c.Reads {
		reads[kind.String()] = objects
	}
	parts = append(parts, reads)
	if len(c.ChildDetails) > 0 {
		parts = append(parts, c.ChildDetails)
	}
	for i := range c.Steps {
		parts = append(parts, c.Steps[i].Name, c.Steps[i].Credentials, c.Steps[i].RequiredResources)
	}
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(parts) // they are made of JSON values
	return hex.EncodeToString(hash.Sum(nil))
}
