package compose_test

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/poll"
)

// operated has a custom resource that reads an optional child.
const operated = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {metrics: boolean, engine: boolean}}
  dataPolicy: {allowed: [Retain]}
  resources:
  - id: metrics
    includeWhen: ["${schema.spec.metrics}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: metrics}}
  - id: engine
    includeWhen: ["${schema.spec.engine}"]
    template: {apiVersion: GROUP/v1, kind: Engine, metadata: {name: engine, labels: {metrics: "${metrics.metadata.name}"}}}
`

// newOperated installs the kind, with a category and a field, and returns an instance and a client for its engine.
func newOperated(t *testing.T, category, field, more string) (*fixture, dynamic.ResourceInterface) {
	t.Helper()
	client, group := dynamic.NewForConfigOrDie(server.Admin), strings.ToLower(category+"."+field)+".example.org"
	definition := &unstructured.Unstructured{}
	err := yaml.Unmarshal(fmt.Appendf(nil, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: engines.%[1]s}
spec:
  group: %[1]s
  scope: Namespaced
  names: {kind: Engine, plural: engines, categories: [%s]}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
      disks: {type: array, items: {type: object, properties: {%s: {type: string}}}}}}}}`, group, category, field), definition)
	if err == nil {
		definitions := definition.GroupVersionKind().GroupVersion().WithResource("customresourcedefinitions")
		_, err = client.Resource(definitions).Apply(t.Context(), definition.GetName(), definition, metav1.ApplyOptions{FieldManager: "test"})
	}
	f := newFixture(t, sized, map[string]any{"metrics": true, "engine": true})
	f.succeeds(err)
	poll.Within(time.Minute).Succeeds(t, func() error {
		_, err := f.client.Discovery().ServerResourcesForGroupVersion(group + "/v1")
		return err
	})
	f.program = f.compile(strings.Replace(operated, "GROUP", group, 1) + more)
	return f, client.Resource(schema.GroupVersionResource{Group: group, Version: "v1", Resource: "engines"}).Namespace(f.consumerNamespace)
}

func TestASideEffectKeepsCustomResourcesWithASignOfData(t *testing.T) {
	const otherData = "  - {id: other, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: other}}}"
	for name, c := range map[string]struct {
		category, field, more                 string
		finalizer, protected, requested, kept bool
	}{
		"no sign":                        {kept: true},
		"it is replaced when it changes": {more: "    updatePolicy: Replace"},
		"the category":                   {category: "managed", kept: true},
		"a storage class":                {field: "storageClassName", kept: true},
		"a finalizer that has gone":      {finalizer: true, kept: true},
		"protected":                      {protected: true, kept: true},
		"protected, with other data":     {protected: true, more: otherData, kept: true},
		"the author says no":             {category: "managed", finalizer: true, protected: true, more: "    holdsData: false"},
		"its own condition is off too":   {category: "managed", requested: true},
	} {
		t.Run(name, func(t *testing.T) {
			f, engines := newOperated(t, cmp.Or(c.category, "all"), cmp.Or(c.field, "label"), c.more)
			f.annotateInstance(v1alpha1.AnnotationProtected, strconv.FormatBool(c.protected))
			if f.write(); c.finalizer {
				for _, finalizers := range []string{`["example.org/volumes"]`, "null"} {
					_, err := engines.Patch(t.Context(), "engine", types.MergePatchType, []byte(`{"metadata":{"finalizers":`+finalizers+`}}`), metav1.PatchOptions{})
					f.succeeds(err)
					f.settle()
				}
			}
			warned := f.userWrites(map[string]any{"metrics": false, "engine": !c.requested})
			_, err := engines.Get(t.Context(), "engine", metav1.GetOptions{})
			row := rows(t, f.store.get())["engine"][0]
			if apierrors.IsNotFound(err) == c.kept || (row.State == v1alpha1.StateOrphaned) != c.kept || strings.Contains(warned, "kept as orphans") != c.kept {
				t.Errorf("want kept=%t: the child is %s (%v), and the write warns of %q", c.kept, row.State, err, warned)
			}
		})
	}
}

func TestRetainKeepsACustomResourceThatAnEarlierReleaseTookForNoData(t *testing.T) {
	f, engines := newOperated(t, "all", "label", "")
	instance := f.write().Instance
	composition, err := engine.CompositionOf(instance)
	for i := range composition.Resources {
		composition.Resources[i].DataBasis = ""
	}
	f.succeeds(errors.Join(err, engine.SetComposition(instance, composition)))
	f.store.put(instance)
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Retain")
	f.teardown()
	if kept, err := engines.Get(t.Context(), "engine", metav1.GetOptions{}); err != nil || kept.GetAnnotations()[v1alpha1.AnnotationRetained] == "" {
		t.Errorf("got %v, %v", kept, err)
	}
}
