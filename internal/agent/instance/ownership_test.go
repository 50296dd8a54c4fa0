package instance

import (
	"strings"
	"testing"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func TestATakenNameIsOfferedAnotherNameFirst(t *testing.T) {
	for _, marks := range []map[string]string{nil, {api.AnnotationClusterUID: "cluster"}, {api.AnnotationClusterUID: "another"}} {
		p := passWith(t, "null")
		p.remote.SetAnnotations(marks)
		if err := p.checkOwner(t.Context(), api.ConflictFail); err == nil || !strings.Contains(err.Error(), "use another name. Or, to take it over") {
			t.Errorf("%v: %v", marks, err)
		}
	}
}
