package blueprint

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAnEditOfUnknownFieldsCountsAsBreaking(t *testing.T) {
	taking := func(paths ...string) *v1alpha1.Schema {
		return &v1alpha1.Schema{APIVersion: "v1", From: &v1alpha1.KindFields{Resource: "main", Spec: paths}}
	}
	known, unknown := versionFields{"v1": {"spec": {Type: "object"}}}, versionFields{"v1": {"spec": nil}}
	for name, c := range map[string]struct {
		after     *v1alpha1.Schema
		published versionFields
		want      int
	}{"not served": {taking("a"), unknown, 1}, "the same schema": {taking("a", "b"), unknown, 0}, "served": {taking("a"), known, 0}} {
		if got := uncomparedChoice(taking("a", "b"), c.after, c.published); len(got) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
