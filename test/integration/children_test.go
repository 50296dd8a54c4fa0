package integration

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
)

const badgeBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: badges}
spec:
  schema:
    group: ` + authoringGroup + `
    apiVersion: v1alpha1
    kind: Badge
    spec: {token: string}
  resources:
  - id: near
    template: &secret
      apiVersion: v1
      kind: Secret
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      stringData: {user: app, token: "${schema.spec.?token}"}
  - {id: middle, target: provider, template: *secret}
  - {id: far, target: host, template: *secret}
  - id: account
    template:
      apiVersion: v1
      kind: ServiceAccount
      metadata:
        name: ${schema.metadata.name}
        creationTimestamp: null
        ownerReferences: [{apiVersion: "${schema.apiVersion}", kind: Badge, name: "${schema.metadata.name}", uid: "${schema.metadata.uid}"}]
      automountServiceAccountToken: false
  - id: sealed
    updatePolicy: Replace
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}", labels: "${schema.metadata.?labels}"}
      immutable: true
      data: {user: app, token: "${schema.spec.?token}"}
`

func TestChildrenAreWhatTheBlueprintSays(t *testing.T) {
	t.Parallel()
	provider, consumer, badges := theOffers(t), newUser(t, "badge-holder"), authored("badges")
	accounts := corev1.SchemeGroupVersion.WithResource("serviceaccounts")
	provider.submits(badgeBlueprint, true, "the reference to the instance is left out")
	must(t, bindOfferings(t.Context(), consumer.user, "badges"))
	with, without := instance("Badge", "badge", map[string]any{"token": "old"}), instance("Badge", "badge", map[string]any{})
	expectKeys := func(want ...string) {
		t.Helper()
		for node, at := range map[string]actor{"near": consumer, "middle": provider, "far": theHost(t)} {
			data := at.child(secrets, consumer.get(badges, "badge"), node).Object["data"].(map[string]any)
			if got := slices.Sorted(maps.Keys(data)); !slices.Equal(got, want) {
				t.Errorf("%s has the keys %v, want %v", node, got, want)
			}
		}
	}
	for range 2 { // the key comes with a create, and then with an update
		consumer.submits(manifestOf(t, with), true)
		expectKeys("token", "user")
		sealed, changes := consumer.get(configMaps, "badge"), consumer.changes(without, 1)
		if fields := changes["near"].Fields; len(fields) != 1 || fields[0].Path != "data.token" || len(changes) != 4 || changes["sealed"].Action != v1alpha1.ActionReplace {
			t.Errorf("the plan is %+v", changes)
		}
		consumer.submits(manifestOf(t, without), true)
		expectKeys("user")
		if now := consumer.get(configMaps, "badge"); now.GetUID() == sealed.GetUID() || len(now.Object["data"].(map[string]any)) != 1 {
			t.Errorf("the immutable child is %v", now)
		}

		consumer.patch(accounts, "badge", `{"automountServiceAccountToken":null}`)
		eventually(t, "the zero value is back", func() error {
			if consumer.get(accounts, "badge").Object["automountServiceAccountToken"] != false {
				return errors.New("it is missing")
			}
			return nil
		})
	}
	if owners := consumer.get(accounts, "badge").GetOwnerReferences(); len(owners) != 1 || owners[0].Kind != "APIBinding" {
		t.Errorf("the owners are %v", owners)
	}

	consumer.patch(badges, "badge", `{"metadata":{"labels":{"applyset.kubernetes.io/part-of":"a-set","team":"a"}}}`)
	labels := consumer.get(configMaps, "badge").GetLabels()
	if labels["team"] != "a" || strings.Contains(strings.Join(slices.Collect(maps.Keys(labels)), " "), "applyset") {
		t.Errorf("the labels are %v: kubectl apply --prune deletes what is part of a set and not in its files", labels)
	}
	must(t, consumer.in(badges).Delete(t.Context(), "badge", metav1.DeleteOptions{}))
	poll.Within(eventTimeout).Succeeds(t, func() error { return consumer.gone(badges, "badge") })
}
