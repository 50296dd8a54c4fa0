package integration

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/test/poll"
)

const sprinklerCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: sprinklers.garden.example.org}
spec:
  group: garden.example.org
  scope: Namespaced
  names: {kind: Sprinkler, plural: sprinklers}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              schedule: {type: string}
              settings: {x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-sprinklers}
rules: [{apiGroups: [garden.example.org], resources: [sprinklers], verbs: [get, list, watch, create, update, patch, delete]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-sprinklers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-sprinklers}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}]
`

const cactusBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: prickles}
spec:
  schema:
    group: ` + authoringGroup + `
    apiVersion: v1alpha1
    kind: Cactus
    plural: prickles
    spec: {schedule: string}
  resources:
  - id: sprinkler
    target: provider
    template:
      apiVersion: garden.example.org/v1
      kind: Sprinkler
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      spec:
        schedule: '${has(schema.spec.schedule) ? dyn(schema.spec.schedule) : null}'
        settings: {mode: drip, timer: null}
  - id: report
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}"}
      data: {watering: '${sprinkler.spec.settings.mode} ${sprinkler.spec.?schedule.orValue("never")}'}
`

func TestAuthoringOfPluralAndNull(t *testing.T) {
	alone(t) // until a new CRD is established, kcp has no OpenAPI for the shared workspace
	provider, consumer, prickles := theOffers(t), newUser(t, "cactus-keeper"), authored("prickles")
	provider.submits(sprinklerCRD, true)
	poll.Within(eventTimeout).Succeeds(t, func() error { // until the kind and the rights are known
		_, err := bed.Kubectl(provider.user).RunWithInput(t.Context(), cactusBlueprint, "apply", "-f", "-")
		return err
	})
	must(t, bindOfferings(t.Context(), consumer.user, "prickles"))
	edited := func(from, to string) string { return strings.ReplaceAll(cactusBlueprint, from, to) }
	provider.submits(edited("timer: null", `"${zone}": a`), false, "is not evaluated")
	provider.submits(edited("plural: prickles", "plural: spines"), false, "plural is immutable")
	provider.submits(edited("plural: prickles", ""), false, "plural is immutable")
	provider.submits(edited("prickles", "spines"), false, `"prickles" publishes this kind`)

	waters := func(want string) {
		t.Helper()
		poll.Within(eventTimeout).Succeeds(t, func() error { return consumer.has(configMaps, "one", want, "data", "watering") })
	}
	_, err := consumer.in(prickles).Create(t.Context(), instance("Cactus", "one", map[string]any{}), metav1.CreateOptions{})
	must(t, err)
	waters("drip never")
	consumer.patch(prickles, "one", `{"spec":{"schedule":"weekly"}}`)
	waters("drip weekly")
	consumer.patch(prickles, "one", `{"spec":{"schedule":null}}`)
	waters("drip never")
	must(t, consumer.in(prickles).Delete(t.Context(), "one", metav1.DeleteOptions{}))
	poll.Within(eventTimeout).Succeeds(t, func() error { return consumer.gone(prickles, "one") })
}
