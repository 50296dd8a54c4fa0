package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestLongEndlessChangesAreNamedAndNotLostAndTheInstanceRecovers(t *testing.T) {
	alone(t) // a kcp that is busy with other tests takes the changes too slowly for them to count as endless
	meters := schema.GroupVersionResource{Group: "restless.example.org", Version: "v1alpha1", Resource: "meters"}
	provider, a := theOffers(t), newUser(t, "restless")
	provider.offersFile(testdata("restless.yaml"))
	provider.createOwned(configMaps, "of-another-tenant")
	provider.patch(configMaps, "of-another-tenant", `{"metadata":{"labels":{"restless":"true"}}}`)
	a.createOwned(configMaps, "read")
	must(t, bed.Apply(t.Context(), a.user, fmt.Sprintf(strings.NewReplacer("rigs.host.", "meters.restless.", "rigs", "meters").Replace(rigBinding), offers)))
	meter := bundle("meter", nil)
	meter.SetGroupVersionKind(meters.GroupVersion().WithKind("Meter"))
	eventually(t, "the binding is served", func() error {
		_, err := a.in(meters).Create(t.Context(), meter, metav1.CreateOptions{})
		return err
	})
	responsive := func() *metav1.Condition {
		return meta.FindStatusCondition(statusConditions(a.get(meters, "meter")), v1alpha1.ConditionResponsive)
	}

	ticks := 0
	tick := func() {
		time.Sleep(200 * time.Millisecond) // faster changes count as one
		ticks++
		patch := fmt.Sprintf(`{"data":{"tick":"%d"}}`, ticks)
		a.patch(configMaps, "child", patch)
		a.patch(configMaps, "read", patch)
		provider.patch(configMaps, "of-another-tenant", patch)
	}
	// Package poll would pause so long between the changes that krop forgives most of them.
	for deadline := time.Now().Add(3 * eventTimeout); ; {
		tick()
		const names = ": ConfigMap default/child, ConfigMap default/read, the provider's ConfigMap"
		got := responsive()
		if got != nil && got.Status == metav1.ConditionFalse && strings.HasSuffix(got.Message, names) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("after %d changes the condition is %v", ticks, got)
		}
	}

	const more = 10
	versions := map[string]bool{}
	for range more {
		tick()
		versions[a.get(meters, "meter").GetResourceVersion()] = true
	}
	if len(versions) > more/2 {
		t.Errorf("%d more changes have led to %d versions of the instance", more, len(versions))
	}
	eventually(t, "the last changes arrive, and the condition goes", func() error {
		time.Sleep(200 * time.Millisecond)
		if got := responsive(); got != nil {
			return errors.New(got.Message)
		}
		return a.has(meters, "meter", fmt.Sprint(ticks, ticks, ticks), "status", "ticks")
	})
}
