package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"github.com/fluxcd/pkg/ssa"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/integration/internal/helm"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestGitOpsHelmUpgradesAndRollsBackAnInstance(t *testing.T) {
	t.Parallel()
	gitopsHelmUpgradesAndRollsBackAnInstance(t, newGitopsScene(t, gitopsConsumer, "plain"))
}

func gitopsHelmUpgradesAndRollsBackAnInstance(t *testing.T, s gitopsScene) {
	first := s.instance("Net", "one", `range: "1"`)
	must(t, s.helm.Install(t.Context(), helm.ChartOf(first)))
	must(t, s.helm.Upgrade(t.Context(), helm.ChartOf(s.instance("Net", "one", `range: "2"`))))
	s.hasRange("one", "2")
	must(t, s.helm.Rollback())
	s.hasRange("one", "1")
	must(t, fieldIs(s.read(first), int64(3), "status", "observedGeneration"))
	s.argoSays(first, "Healthy", "ready")
	must(t, s.helm.Uninstall())
	s.awaitsEnd(s.configMap("one"))
}

func TestGitOpsANewInstanceIsNeverTakenForReady(t *testing.T) {
	t.Parallel()
	gitopsANewInstanceIsNeverTakenForReady(t, newGitopsScene(t, gitopsConsumer, "unready"))
}

func gitopsANewInstanceIsNeverTakenForReady(t *testing.T, s gitopsScene) {
	s.helm.Timeout = gitopsFutileWait
	one, other := s.instance("Net", "one", "wait: true"), s.instance("Net", "two", "wait: true")
	if s.helm.Install(t.Context(), helm.ChartOf(one)) == nil || s.fluxWait(one, gitopsFutileWait) == nil {
		t.Error("a tool has reported success")
	}
	s.argoSays(one, "Progressing", "") // so Helm has created it

	created := s.objects(other)[0]
	must(t, s.flux.Client().Create(t.Context(), created))
	if result, err := status.Compute(created); err != nil || result.Status != status.InProgressStatus {
		t.Errorf("the answer to the create is %+v: %v", result, err)
	}
	s.fluxSyncs(s.instance("Net", "two", "wait: false"))
}

func TestGitOpsToolsWaitForAPausedChange(t *testing.T) {
	t.Parallel()
	gitopsToolsWaitForAPausedChange(t, newGitopsScene(t, gitopsConsumer, "paused"))
}

func gitopsToolsWaitForAPausedChange(t *testing.T, s gitopsScene) {
	first, second := s.instance("Net", "one", `range: "1"`), s.instance("Net", "one", `range: "2"`)
	must(t, s.helm.Install(t.Context(), helm.ChartOf(first)))
	s.kubectl("annotate", "-n", s.space, "net/one", v1alpha1.AnnotationPaused+"=true")
	s.argoSays(first, "Suspended", "paused")
	must(t, s.fluxWait(first, eventTimeout)) // nothing is left to do

	s.kubectl("label", "-n", s.space, "net/one", "copied=yes") // changes the child, and no generation
	s.afterSync(func() error { return testbed.ConditionIs(s.read(first), v1alpha1.ConditionReconciling, "True") })
	s.fails(s.fluxWait(first, gitopsFutileWait), "InProgress")
	s.helm.Timeout = gitopsFutileWait
	s.fails(s.helm.Upgrade(t.Context(), helm.ChartOf(second)), "not ready")
	must(t, fieldIs(s.read(first), int64(1), "status", "observedGeneration"))
	s.hasRange("one", "1")

	s.kubectl("annotate", "-n", s.space, "net/one", v1alpha1.AnnotationPaused+"-")
	must(t, s.fluxWait(second, eventTimeout))
	s.hasRange("one", "2")
}

func TestGitOpsFluxFailsEarlyForAFailedInstance(t *testing.T) {
	t.Parallel()
	gitopsFluxFailsEarlyForAFailedInstance(t, newGitopsScene(t, gitopsConsumer, "failed"))
}

func gitopsFluxFailsEarlyForAFailedInstance(t *testing.T, s gitopsScene) {
	app := s.instance("App", "web", "net: one")
	must(t, s.fluxApply(app))
	s.argoSays(app, "Progressing", "does not exist")
	s.fluxSyncs(s.instance("Net", "one", "range: text"))
	s.fails(s.fluxWait(app, eventTimeout), "failed early")
	s.argoSays(app, "Degraded", "int(net.status.range)")

	s.fluxSyncs(s.instance("Net", "one", `range: "1"`))
	s.argoSays(app, "Healthy", "ready")
	again, err := s.flux.Apply(t.Context(), s.objects(app)[0], ssa.DefaultApplyOptions())
	if err != nil || again.Action != ssa.UnchangedAction {
		t.Errorf("applying the same again: %v, %v", again, err)
	}
}

func gitopsBlueprint(moreFields, expression string) string {
	return fmt.Sprintf(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: cards}
spec:
  schema: {group: gitops.example.org, apiVersion: v1, kind: Card, spec: {text: string%s}}
  resources:
  - id: map
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {range: "${%s}"}}
`, moreFields, expression)
}

func TestGitOpsToolsFollowTheRolloutOfABlueprint(t *testing.T) {
	t.Parallel()
	p := newGitopsScene(t, gitopsProvider, "rollout")
	good, broken := gitopsBlueprint("", "schema.spec.text"), gitopsBlueprint("", "string(int(schema.spec.text))")
	must(t, p.helm.Install(t.Context(), helm.ChartOf(good)))
	// With each binding, kcp relabels all ConfigMaps of the workspace. Other tests would take that for a write of krop.
	consumer := bed.NewConsumer(t, "gitops-rollout", gitopsProvider)
	must(t, gitopsBind(consumer, "cards"))
	c := newGitopsScene(t, consumer, "rollout")
	card := c.instance("Card", "one", "text: hello")
	c.fluxSyncs(card)

	for range 2 { // also when it has stopped before
		p.fails(p.helm.Upgrade(t.Context(), helm.ChartOf(broken)), "can't get revision 2")
	}
	p.fails(p.fluxWait(broken, eventTimeout), "failed early")
	p.argoSays(broken, "Degraded", "can't get revision 2")
	must(t, p.helm.RollbackTo(1))
	p.helm.RollbackOnFailure = true
	p.fails(p.helm.Upgrade(t.Context(), helm.ChartOf(broken)), "has been rolled back")
	p.argoSays(good, "Healthy", "published")

	p.helm.RollbackOnFailure = false
	must(t, p.helm.Upgrade(t.Context(), helm.ChartOf(gitopsBlueprint(", more: string", "schema.spec.text + '!'"))))
	c.hasRange("one", "hello!") // Helm has waited for the rollout
	err := p.helm.RollbackTo(1)
	p.fails(err, v1alpha1.AnnotationAllowBreaking)
	p.kubectl("annotate", "rgd/cards", v1alpha1.AnnotationAllowBreaking+"="+consentIn(t, err.Error()))
	must(t, p.helm.RollbackTo(1))
	c.hasRange("one", "hello")

	held := gitopsBlueprint("", "schema.spec.text + '?'") + "  rollout: {paused: true}\n"
	must(t, p.fluxApply(held))
	p.argoSays(held, "Suspended", "0 of 1")
	p.fails(p.fluxWait(held, gitopsFutileWait), "InProgress")

	p.fails(p.fluxDelete(good), v1alpha1.AnnotationWaitForOthers)
	p.kubectl("annotate", "rgd/cards", v1alpha1.AnnotationWaitForOthers+"=true")
	uninstalled := make(chan error, 1)
	go func() { uninstalled <- p.helm.Uninstall() }()
	p.argoSays(good, "Progressing", "must be deleted first")
	c.hasRange("one", "hello")
	must(t, c.fluxDelete(card))
	must(t, <-uninstalled)
	p.awaitsEnd(good)
	c.kubectl("delete", "apibinding", "cards")
}

func TestGitOpsReplacingAnInstanceCausesNoWarning(t *testing.T) {
	t.Parallel()
	gitopsReplacingAnInstanceCausesNoWarning(t, newGitopsScene(t, gitopsConsumer, "replaced"))
}

func gitopsReplacingAnInstanceCausesNoWarning(t *testing.T, s gitopsScene) {
	s.fluxSyncs(s.instance("Net", "one", ""))
	output, err := bed.Kubectl(s.user).RunWithInput(t.Context(), s.instance("Net", "one", "range: b"), "replace", "-f", "-")
	if err != nil || strings.Contains(output.Stderr, "Warning") {
		t.Errorf("kubectl replace: %q, %v", output.Stderr, err)
	}
	s.afterSync(func() error {
		if finalizers := s.read(s.instance("Net", "one", "")).GetFinalizers(); len(finalizers) != 1 {
			return fmt.Errorf("finalizers %v, want krop's", finalizers)
		}
		return nil
	})
}
