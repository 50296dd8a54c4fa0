package integration

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestStagingGetsARevisionBeforeProduction(t *testing.T) {
	t.Parallel()
	const stages = `{stepTimeout: 10s, stages: [{name: staging, workspaces: ["root:*-staging"], soak: 2h}, {name: production, needsApproval: true}]}`
	staging := newOffering(t, "Kiosk", "kiosks", newUser(t, "kiosks-staging"))
	production := *staging
	production.consumer = newUser(t, "kiosks-production")
	must(t, bindOfferings(t.Context(), production.consumer.user, "kiosks"))
	staging.fill(t, 2)
	production.fill(t, 2)
	provider := staging.provider
	expect := func(o *offering, revision int64, count int) {
		t.Helper()
		if got := o.with(t, revision); len(got) != count {
			t.Fatalf("the revisions are %v, want %d times %d", o.revisions(t), count, revision)
		}
	}

	// A revision that breaks staging reaches no instance in production, not even a new one.
	staging.publish(t, edition{text: "two", readyWhen: `${config.data.text == "one"}`, rollout: stages})
	production.create(t, "during", nil)
	wantTexts(t, staging.reaches(t, 2, v1alpha1.RolloutStopped).Message, "stage staging", "in workspace root:kiosks-staging")
	production.create(t, "after", nil)
	expect(&production, 1, 4)

	// Its correction soaks, and no client has to wait for that.
	staging.publish(t, edition{text: "three", rollout: stages})
	staging.reaches(t, 3, v1alpha1.RolloutWaiting)
	var blueprint v1alpha1.ResourceGraphDefinition
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(provider.blueprint("kiosks").Object, &blueprint))
	if found := meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionReconciling); found != nil {
		t.Errorf("during the soak: %v", found)
	}
	production.create(t, "later", nil)
	expect(staging, 3, 2)
	expect(&production, 1, 5)
	for _, text := range []string{"stage staging soaks until", "2 instances in root:kiosks-staging", "krop rollout approve rgd/kiosks --stage=production --revision=3"} {
		provider.runsKrop(true, text, "rollout", "status", "rgd/kiosks", "--watch=false")
	}
	provider.runsKrop(true, "approved", "rollout", "approve", "rgd/kiosks", "--stage=production", "--revision=3")
	staging.reaches(t, 3, v1alpha1.RolloutComplete)
	expect(&production, 3, 5)

	// The approval was for that revision only. A return to it needs none.
	staging.publish(t, edition{text: "four", rollout: stages})
	staging.reaches(t, 4, v1alpha1.RolloutWaiting)
	expect(&production, 3, 5)
	provider.runsKrop(true, "rolled back", "rollback", "rgd/kiosks")
	staging.reaches(t, 5, v1alpha1.RolloutComplete)
	expect(&production, 5, 5)
}
