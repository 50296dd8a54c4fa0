package operationplan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// objects are on all planes, and all kinds have namespaces.
type objects []*unstructured.Unstructured

func (objects) Resolve(_ context.Context, at Place) (Resolved, error) {
	resource, _ := meta.UnsafeGuessKindToResource(at.Kind)
	return Resolved{Resource: resource, Namespaced: true}, nil
}

func (o objects) Get(context.Context, Place, string, string) (*unstructured.Unstructured, error) {
	return cmp.Or(o...), nil
}

func (o objects) List(context.Context, Place, labels.Selector) ([]*unstructured.Unstructured, error) {
	return slices.Clone(o), nil
}

// parse reads YAML in which CM stands for the kind ConfigMap.
func parse[T any](t *testing.T, text string) *T {
	t.Helper()
	parsed := new(T)
	if err := yaml.UnmarshalStrict([]byte("{"+strings.ReplaceAll(text, "CM", "apiVersion: v1, kind: ConfigMap")+"}"), parsed); err != nil {
		t.Fatal(err)
	}
	return parsed
}

const forAll = "for: {blueprint: databases}, "

// newRun can read the ConfigMap a/site, which has this metadata too.
func newRun(t *testing.T, spec, metadata string) *Run {
	t.Helper()
	site := parse[unstructured.Unstructured](t, "CM, metadata: {namespace: a, name: site, uid: its, "+metadata+"}")
	r := &Run{Scope: Scope{Source: objects{site}, Provider: "provider"}, Name: "run", Operation: parse[v1alpha1.Operation](t, "metadata: {name: op, uid: first}, spec: {"+spec+"}")}
	if r.Operation.Spec.Watch != nil {
		r.Watched = site
	}
	if r.Operation.Spec.For != nil {
		r.Program = &engine.Program{CRD: parse[apiextensionsv1.CustomResourceDefinition](t, "spec: {names: {kind: Database, plural: databases}}")}
		r.Instance = parse[unstructured.Unstructured](t, "kind: Database, metadata: {namespace: a, name: db, uid: one, annotations: {kcp.io/cluster: alpha}}")
		r.Composition.NamespaceUID = "original"
	}
	if _, err := r.Call(t.Context()); err != nil {
		t.Fatal(err)
	}
	return r
}

func plan(t *testing.T, r *Run, returned ...string) ([]Planned, error) {
	t.Helper()
	answer := map[string]engine.DesiredObject{}
	for i, text := range returned {
		answer[fmt.Sprint(i)] = engine.DesiredObject{Object: parse[unstructured.Unstructured](t, text)}
	}
	return r.Plan(t.Context(), answer)
}

func TestAnObjectThatWasGivenIsPatchedOrRefused(t *testing.T) {
	both := func(at string) string {
		return "reads: [{CM, namespace: a, " + at + "}], writes: [{CM, namespace: a, " + at + "}]"
	}
	const patched, onEU = "Patch a/site.", "{CM, namespace: a, target: host, host: eu}"
	for _, c := range []struct{ spec, live, returned, want string }{
		{spec: both(""), want: patched},
		{spec: both(""), returned: "namespace: a", want: patched},
		{spec: both("target: host, host: eu"), want: patched},
		{spec: "watch: " + onEU + ", writes: [" + onEU + "]", want: patched},
		{spec: "watch: {CM}, writes: [{CM}]", want: patched},
		{spec: both("target: host"), want: "providers share"},
		{spec: "watch: {CM, target: host}, writes: [{CM, target: host}]", want: "providers share"},
		{spec: both(""), live: "labels: {" + v1alpha1.LabelInstanceUID + ": other}", want: "belongs to an instance"},
		{spec: forAll + both(""), want: "metadata.uid"},
		{spec: forAll + both(""), returned: "uid: its", want: patched},
		{spec: forAll + both(""), returned: "uid: its", live: "annotations: {" + v1alpha1.AnnotationRunOwner + ": other}", want: "another Operation or instance"},
		{spec: forAll + "reads: [{CM, name: site}], writes: [{CM}]", want: "metadata.uid"},
		{spec: forAll + "watch: {CM}, writes: [{CM}]", want: patched},
		{spec: "reads: [{CM}], writes: [{CM, namespace: b}]", returned: "namespace: a", want: "no entry for its namespace"},
		{spec: "reads: [{CM}], writes: [{CM, namespace: b}]", want: "Create b/site."},
		{spec: "reads: [{CM}], writes: [{CM, namespace: a}, {CM, namespace: b}]", returned: "namespace: b", want: "Create b/site."},
		{spec: "reads: [{CM}], writes: [" + onEU + "]", returned: "namespace: a", want: "Create a/site-"},
	} {
		planned, err := plan(t, newRun(t, c.spec, c.live), "CM, metadata: {name: site, "+c.returned+"}")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s %s/%s.", planned[0].Write.Action, planned[0].Object.GetNamespace(), planned[0].Object.GetName())
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAReferenceHoldsOrIsRefused(t *testing.T) {
	for _, c := range []struct{ kind, spec, field string }{
		{"ConfigMap", "containers: [{envFrom: [{configMapRef: {name: NAME}}]}]", "spec.containers[0].envFrom[0].configMapRef.name"},
		{"ConfigMap", "volumes: [{configMap: {name: NAME}}]", "spec.volumes[0].configMap.name"},
		{"Secret", "secretKeyRef: {name: NAME}", "spec.secretKeyRef.name"},
		{"Secret", "imagePullSecrets: [{name: NAME}]", "spec.imagePullSecrets[0].name"},
		{"Secret", "secret: {secretName: NAME}", "spec.secret.secretName"},
		{"Secret", "credentialsRef: {name: NAME}", "spec.credentialsRef.name"},
		{"PersistentVolumeClaim", "claimName: NAME", "spec.claimName"},
		{"ServiceAccount", "serviceAccountName: NAME", "spec.serviceAccountName"},
		{"StorageClass", "storageClassName: NAME", "spec.storageClassName"},
		{"VolumeSnapshot", "dataSource: {kind: VolumeSnapshot, name: NAME}", "spec.dataSource.name"},
		{"ConfigMap", "containers: [{name: NAME}], database: NAME, secretRef: {name: NAME}, labels: {configMap: NAME}", ""},
		{"Role", "roleRef: {kind: ClusterRole, name: NAME}", ""},
	} {
		r := newRun(t, "writes: [{target: host, namespace: a, apiVersion: v1, kind: Pod}, {target: host, namespace: a, apiVersion: v1, kind: "+c.kind+"}]", "")
		with := func(name string) ([]Planned, error) {
			return plan(t, r, "apiVersion: v1, kind: "+c.kind+", metadata: {name: "+name+"}",
				strings.ReplaceAll("apiVersion: v1, kind: Pod, metadata: {name: NAME}, spec: {"+c.spec+"}", "NAME", name))
		}
		if _, err := with("dump"); (err == nil) != (c.field == "") || !strings.Contains(fmt.Sprint(err), c.field) {
			t.Errorf("%+v: %v", c, err)
		}
		suffix, _, _ := unstructured.NestedString(r.Context(), runContext, "suffix")
		if planned, err := with("dump" + suffix); err != nil || planned[0].Write.Name != "dump"+suffix {
			t.Errorf("%+v, with the suffix: %v, %v", c, planned, err)
		}
	}
}

func TestObjectsAreOwnedByNameWithinOneWorkspaceAndConsumer(t *testing.T) {
	const spec = forAll + "writes: [{CM, target: host, exactNames: true}]"
	planned, err := plan(t, newRun(t, spec, ""), "CM, metadata: {name: report}")
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*Run){
		"applied again": func(r *Run) { r.Operation.UID = "second"; r.Instance.SetUID("two") },
		"provider":      func(r *Run) { r.Provider = "other" },
		"operation":     func(r *Run) { r.Operation.Name = "other" },
		"kind":          func(r *Run) { r.Program.CRD.Spec.Group = "other" },
		"consumer":      func(r *Run) { v1alpha1.Annotate(r.Instance, v1alpha1.AnnotationCluster, "beta") },
		"namespace":     func(r *Run) { r.Instance.SetNamespace("b") },
		"namespace UID": func(r *Run) { r.Composition.NamespaceUID = "other" },
		"instance":      func(r *Run) { r.Instance.SetName("other") },
		"no instance":   func(r *Run) { r.Instance = nil },
	} {
		r := newRun(t, spec, "")
		if change(r); r.Owns(planned[0].Object) != (name == "applied again") {
			t.Errorf("%s: owned is %t", name, r.Owns(planned[0].Object))
		}
	}
}

func TestObjectsWithTheMarksOfFormat5AreStillOwned(t *testing.T) {
	const ofOp = v1alpha1.LabelOperation + ": op, "
	for _, c := range []struct {
		spec, owner, labels string
		want                bool
	}{
		{forAll, "a0b785cbf745", ofOp, true},
		{forAll, "0123456789ab", ofOp, false},
		{"", "887560c7b428", "", true},
		{"", "0123456789ab", ofOp, true},
		{"", "0123456789ab", v1alpha1.LabelOperation + ": other", false},
		{"", "0123456789ab", ofOp + v1alpha1.LabelProviderCluster + ": other", false},
		{"", "0123456789ab", ofOp + v1alpha1.LabelConsumerCluster + ": alpha", false},
		{"", "", ofOp, false},
	} {
		live := parse[unstructured.Unstructured](t, fmt.Sprintf("CM, metadata: {labels: {%s}, annotations: {%s: %q}}", c.labels, v1alpha1.AnnotationRunOwner, c.owner))
		if newRun(t, c.spec, "").Owns(live) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestTheObjectsOfARunAreBounded(t *testing.T) {
	_, err := plan(t, newRun(t, "writes: [{CM, namespace: a}]", ""), slices.Repeat([]string{"CM"}, budget.RunObjects.Default+1)...)
	if over, is := errors.AsType[*budget.Over](err); !is || over.Bound != budget.RunObjects {
		t.Error(err)
	}
}
