package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestWhyExplainsAFunction(t *testing.T) {
	const stuck = `status: "False", reason: PodsNotReady, message: a container crashes`
	for _, c := range []struct{ metadata, ready, want string }{
		{"generation: 1", `status: "True"`, `^function/kcl is ready.\n$`},
		{"generation: 2", `status: "True"`, `is not ready.*has not looked at it yet\n$`},
		{"generation: 1", stuck, `is not ready.*a container crashes.*kubectl edit function/kcl\n$`},
		{"generation: 1", `status: "False", reason: HostNotReady, message: no host`, `no host.*krop's administrator.\n$`},
		{`deletionTimestamp: "2026-01-02T03:04:05Z"`, `status: "False", reason: PodsNotReady, message: ending`, `is being deleted.*ending\n$`},
	} {
		function := &unstructured.Unstructured{}
		text := fmt.Sprintf(`{kind: Function, metadata: {name: kcl, %s}, status: {observedGeneration: 1, conditions: [{type: Ready, %s}]}}`, c.metadata, c.ready)
		if err := yaml.Unmarshal([]byte(text), function); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := explainFunction(function).Write(&out); err != nil || !regexp.MustCompile("(?s)"+c.want).MatchString(out.String()) {
			t.Errorf("%s: got %q, %v", text, out.String(), err)
		}
	}
}
