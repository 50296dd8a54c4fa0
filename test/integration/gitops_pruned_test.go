package integration

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAPrunedBlueprintIsEditedRolledBackAndKept(t *testing.T) {
	t.Parallel()
	slips := strings.NewReplacer("cards", "slips", "Card", "Slip")
	first := waitingForOthers(slips.Replace(gitopsBlueprint("", "schema.spec.text")))
	second := waitingForOthers(slips.Replace(gitopsBlueprint(", more: string | default=x", "schema.spec.text + schema.spec.more")))
	p := newGitopsScene(t, gitopsProvider, "pruned")
	p.fluxSyncs(first)
	consumer := bed.NewConsumer(t, "gitops-pruned", gitopsProvider)
	must(t, gitopsBind(consumer, "slips"))
	c := newGitopsScene(t, consumer, "pruned")
	c.fluxSyncs(c.instance("Slip", "one", "text: a"))
	child := c.read(c.configMap("one")).GetUID()
	rollsOut := func(want string) {
		t.Helper()
		p.kubectl("krop", "rollout", "status", "rgd/slips", "--timeout="+(2*eventTimeout).String())
		c.hasRange("one", want)
	}

	must(t, p.fluxDelete(first))
	must(t, p.fluxApply(second))
	rollsOut("ax")
	p.argoSays(second, "Progressing", "To cancel the deletion")
	c.fluxSyncs(c.instance("Slip", "one", "text: a, more: b"))
	p.kubectl("krop", "rollback", "rgd/slips")
	rollsOut("a")
	wantTexts(t, c.kubectl("krop", "why", "-n", c.space, "slip/one"), v1alpha1.ConditionFieldsIgnored, "spec.more")

	p.kubectl("annotate", "rgd/slips", v1alpha1.AnnotationWaitForOthers+"-")
	p.fluxSyncs(second)
	rollsOut("ab")
	c.fluxSyncs(c.instance("Slip", "two", "text: c"))
	if conditions := c.kubectl("get", "-n", c.space, "slip/one", "-o=jsonpath={.status.conditions}"); strings.Contains(conditions, v1alpha1.ConditionFieldsIgnored) {
		t.Errorf("the field is back, but the conditions are %s", conditions)
	}
	if c.read(c.configMap("one")).GetUID() != child {
		t.Error("the child was replaced")
	}
}
