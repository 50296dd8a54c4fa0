package footprint

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestRevisionsAreContentAndSettingsAreNot(t *testing.T) {
	const own, blueprint = "krop.opendefense.cloud/v1alpha1", "ResourceGraphDefinition"
	for _, c := range []struct {
		version, kind, before, after string
		addsContent                  bool
	}{
		{own, blueprint, `"resources":[{"id":"a"},{"id":"b"}]`, `"resources":[{"id":"a"}]`, true},
		{own, blueprint, ``, `"rollout":{"paused":true},"limits":{"instances":1}`, false},
		{own, blueprint, ``, `"rollout":{"restartedAt":"2026-01-01T00:00:00Z"}`, true},
		{own, blueprint, ``, `"dataPolicy":{"default":"Retain"}`, false},
		{own, "Host", ``, `"unschedulable":true`, false},
		{own, "Operation", ``, `"suspend":true`, false},
		{"example.org/v1", "Operation", ``, `"suspend":true`, true},
	} {
		with := func(spec string) *unstructured.Unstructured {
			object := &unstructured.Unstructured{}
			if err := object.UnmarshalJSON([]byte(`{"apiVersion":"` + c.version + `","kind":"` + c.kind + `","spec":{` + spec + `}}`)); err != nil {
				t.Fatal(err)
			}
			return object
		}
		if got, err := changeOf(with(c.after), with(c.before)); err != nil || got.addsContent != c.addsContent {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
}
