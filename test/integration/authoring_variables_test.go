package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

var larders = authored("larders")

// TestAuthoringWithVariablesAndOptionalParts follows one instance from its creation to its deletion.
func TestAuthoringWithVariablesAndOptionalParts(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "larderer")
	blueprint := readTestdata(t, "larders.yaml")
	provider.applies(blueprint)
	must(t, bindOfferings(t.Context(), consumer.user, "larders"))
	home := instance("Larder", "home", map[string]any{})
	eventually(t, "the claims are applied", func() error { _, err := consumer.tries(larders, home); return err })

	if plan, _ := consumer.plans(home); !strings.Contains(plan, "home-store") || strings.Contains(plan, "sesame") {
		t.Errorf("want a plan that hides what a variable reads of the Secret:\n%s", plan)
	}
	consumer.makesOwn("Larder", "home")
	consumer.awaitsField(configMaps, "home-store", "sesame", "data", "code")
	consumer.awaitsField(larders, "home", "home-store", "status", "store")
	must(t, consumer.has(configMaps, "home-store", "home", "metadata", "labels", "larder"))

	t.Log("after waits for readyWhen")
	must(t, errors.Join(consumer.stateOf(larders, "home", "sign", "Pending"), consumer.missing(configMaps, "home-store-sign")))
	store := consumer.patch(configMaps, "home-store", `{"data": {"open": "yes"}}`)
	eventually(t, "the instance is ready", func() error { return conditionIs(consumer.get(larders, "home"), "Ready", "True") })

	t.Log("rules answer with their messages")
	for spec, want := range map[string]string{`{"shelves": 3}`: "must be even", `{"shelves": 10, "locked": false}`: "a large larder needs a lock"} {
		if err := consumer.triesPatch(larders, "home", `{"spec": `+spec+`}`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", spec, err, want)
		}
	}

	t.Log("without the optional part, its dependents and all data stay")
	consumer.patch(larders, "home", `{"spec": {"locked": false}}`)
	eventually(t, "the lock is gone", func() error {
		return errors.Join(consumer.missing(secrets, "home"), consumer.has(configMaps, "home-store", "none", "data", "code"),
			consumer.stateOf(larders, "home", "sign", "Ready"))
	})
	must(t, consumer.has(configMaps, "home-store", string(store.GetUID()), "metadata", "uid"))
	must(t, consumer.has(configMaps, "home-journal", nil, "metadata", "deletionTimestamp"))

	t.Log("edits are checked against the instance")
	provider.submits(strings.Replace(blueprint, "}-store", "}-room", 1), false, "spec.resources[store]", "the data of 1 instance")
	provider.submits(strings.Replace(blueprint, "optional: [lock]", "", 1), false, "spec.resources[store]", "the data of 1 instance")
	provider.submits(strings.Replace(blueprint, "< 10", "< 1", 1), false, "a large larder needs a lock", "breaks existing instances")
	provider.submits(strings.Replace(blueprint, "A store", "A cool store", 1), true)
	eventually(t, "kubectl explain has the new description", func() error {
		if got, err := bed.Kubectl(consumer.user).Run(t.Context(), "explain", "larders"); err != nil || !strings.Contains(got.Stdout, "A cool store with an optional lock.") {
			return fmt.Errorf("got %v, %v", got, err)
		}
		return nil
	})

	t.Log("after orders the deletion")
	consumer.patch(larders, "home", `{"spec": {"locked": true}}`)
	eventually(t, "the journal is a child again", func() error { return consumer.stateOf(larders, "home", "journal", "Ready") })
	consumer.patch(configMaps, "home-store-sign", `{"metadata": {"finalizers": ["example.org/hold"]}}`)
	consumer.delete(larders, "home")
	eventually(t, "the sign is deleted first", func() error {
		if consumer.get(configMaps, "home-store-sign").GetDeletionTimestamp() == nil {
			return errors.New("it has no deletionTimestamp")
		}
		return consumer.stateOf(larders, "home", "sign", "Deleting")
	})
	must(t, consumer.has(configMaps, "home-store", nil, "metadata", "deletionTimestamp"))
	consumer.patch(configMaps, "home-store-sign", `{"metadata": {"finalizers": null}}`)
	eventually(t, "all is gone", func() error {
		return errors.Join(consumer.missing(larders, "home"), consumer.missing(configMaps, "home-store"))
	})
}
