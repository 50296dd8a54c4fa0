package integration

import (
	"fmt"
	"strings"
	"testing"
)

// hull is a blueprint with optional parts: another field of the status, another resource, and another label of the first one.
func hull(name, text string, more bool) string {
	status, label, resource := "", "", ""
	if more {
		status = `, more: "${config.metadata.name}"`
		label = `, labels: {more: "true"}`
		resource = `- {id: more, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-more"}}}`
	}
	return fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %s}
spec:
  schema: {group: %s, apiVersion: v1alpha1, kind: H%s, status: {name: "${config.metadata.name}"%s}}
  resources:
  - {id: config, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"%s}, data: {text: %s}}}
  %s
`, name, authoringGroup, strings.TrimSuffix(name[1:], "s"), status, label, text, resource)
}

// TestAfterARollbackABlueprintIsWhatIsApplied also if the revision had parts that the next file doesn't have.
func TestAfterARollbackABlueprintIsWhatIsApplied(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	for name, args := range map[string][]string{"hulls": nil, "hatches": {"--server-side", "--force-conflicts"}} {
		t.Run(strings.Join(append([]string{"apply"}, args...), " "), func(t *testing.T) {
			apply := func(text string, more bool) {
				t.Helper()
				_, err := bed.Kubectl(provider.user).Apply(t.Context(), hull(name, text, more), args...)
				must(t, err)
			}
			parts := func(revision int) string {
				t.Helper()
				provider.kubectl("wait", "rgd/"+name, fmt.Sprintf("--for=jsonpath={.status.rollout.revision}=%d", revision), "--timeout=60s")
				return provider.kubectl("get", "rgd/"+name, "-o", "jsonpath={.spec.schema.status} {.spec.resources}")
			}
			apply("one", true)
			if got := parts(1); strings.Count(got, "more") < 3 {
				t.Fatalf("the first revision is %s", got)
			}
			apply("two", false)
			if got := parts(2); strings.Contains(got, "more") {
				t.Errorf("the second revision is %s", got)
			}
			provider.kubectl("krop", "rollback", "rgd/"+name, "--to=1")
			if got := parts(3); strings.Count(got, "more") < 3 {
				t.Errorf("after the rollback, the blueprint is %s", got)
			}
			apply("three", false)
			if got := parts(4); strings.Contains(got, "more") {
				t.Errorf("the blueprint has parts that were not applied: %s", got)
			}
		})
	}
}
