package integration

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// plans runs krop plan with an instance, and returns what it prints and its exit code.
func (a actor) plans(instance *unstructured.Unstructured, flags ...string) (string, int) {
	a.t.Helper()
	output, err := bed.Kubectl(a.user).RunWithInput(a.t.Context(), manifestOf(a.t, instance), append([]string{"krop", "plan", "-f", "-"}, flags...)...)
	if failed := (*testbed.CommandError)(nil); errors.As(err, &failed) {
		return output.Stdout + output.Stderr, failed.Code
	}
	must(a.t, err)
	return output.Stdout, 0
}

// changes are what krop plan says of each child, by resource.
func (a actor) changes(instance *unstructured.Unstructured, wantCode int) map[string]v1alpha1.ChildChange {
	a.t.Helper()
	text, _ := a.plans(instance)
	a.t.Log("\n" + text)
	printed, code := a.plans(instance, "-o", "json")
	if code != wantCode {
		a.t.Fatalf("krop plan ends with %d, want %d:\n%s", code, wantCode, printed)
	}
	var plan struct{ v1alpha1.Changes }
	must(a.t, json.NewDecoder(strings.NewReader(printed)).Decode(&plan)) // warnings may follow
	if strings.Contains(text+printed, "acorn") {
		a.t.Errorf("the value of a Secret is shown:\n%s", printed)
	}
	changes := map[string]v1alpha1.ChildChange{}
	for _, child := range plan.Children {
		changes[child.ID] = child
	}
	return changes
}

func TestPlanShowsWhatApplyingWouldDo(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "plans")
	child := func(id, kind, field, value string) map[string]any {
		return map[string]any{"id": id, "template": map[string]any{
			"apiVersion": "v1", "kind": kind, "metadata": map[string]any{"name": "${schema.metadata.name}-" + id}, field: map[string]any{"of": value},
		}}
	}
	extra := child("extra", "ConfigMap", "data", "plain")
	extra["includeWhen"] = []any{"${schema.spec.size < 2}"}
	hidden := configMapOn(v1alpha1.TargetProvider)
	must(t, unstructured.SetNestedField(hidden, "${string(schema.spec.size)}", "template", "data", "size"))
	provider.publish("schemes", "Scheme", hidden, extra,
		child("config", "ConfigMap", "data", "${string(schema.spec.size)}"), child("sealed", "Secret", "stringData", "acorn-${string(schema.spec.size)}"))
	must(t, bindOfferings(t.Context(), consumer.user, "schemes"))

	scheme := instance("Scheme", "grand", map[string]any{"size": int64(1)})
	expect := func(what string, changes map[string]v1alpha1.ChildChange, want map[string]v1alpha1.ChangeAction) {
		t.Helper()
		for id, action := range want {
			if changes[id].Action != action {
				t.Errorf("%s: %s: %+v, want %s", what, id, changes[id], action)
			}
		}
		if len(changes) != len(want) {
			t.Errorf("%s: %d children would change, want %d", what, len(changes), len(want))
		}
	}
	expect("new", consumer.changes(scheme, 1), map[string]v1alpha1.ChangeAction{
		"provider": v1alpha1.ActionCreate, "extra": v1alpha1.ActionCreate, "config": v1alpha1.ActionCreate, "sealed": v1alpha1.ActionCreate,
	})
	must(t, consumer.missing(configMaps, "grand-config"))

	_, err := bed.Kubectl(consumer.user).Apply(t.Context(), manifestOf(t, scheme))
	must(t, err)
	consumer.kubectl("annotate", "scheme", "grand", "example.org/by=others")
	expect("unchanged", consumer.changes(scheme, 0), nil)

	must(t, unstructured.SetNestedField(scheme.Object, int64(2), "spec", "size"))
	changes := consumer.changes(scheme, 1)
	expect("changed", changes, map[string]v1alpha1.ChangeAction{
		"provider": v1alpha1.ActionUpdate, "extra": v1alpha1.ActionDelete, "config": v1alpha1.ActionUpdate, "sealed": v1alpha1.ActionUpdate,
	})
	if fields := changes["config"].Fields; len(fields) != 1 || fields[0].Path != "data.of" || string(fields[0].Old) != `"1"` || string(fields[0].New) != `"2"` {
		t.Errorf("config: %+v", fields)
	}
	if far := changes["provider"]; far.Name != "" || far.Namespace != "" || far.Message != "" || len(far.Fields) > 0 {
		t.Errorf("too much is shown of the provider's child: %+v", far)
	}

	must(t, unstructured.SetNestedField(scheme.Object, "many", "spec", "size"))
	if text, code := consumer.plans(scheme); code < 2 || !strings.Contains(text, "spec.size") {
		t.Errorf("an invalid instance: exit code %d, %s", code, text)
	}
}

func manifestOf(t *testing.T, object *unstructured.Unstructured) string {
	t.Helper()
	text, err := json.Marshal(object.Object)
	must(t, err)
	return string(text)
}
