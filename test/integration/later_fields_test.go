package integration

import (
	"fmt"
	"testing"
)

const passes = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: passes, annotations: {%s}}
spec:
  rollout: {strategy: Manual}
  schema: {group: ` + authoringGroup + `, apiVersion: v1alpha1, kind: Pass, %s}
  resources:
  - id: login
    generate: {password: {%s}}
    template: {apiVersion: v1, kind: Secret, metadata: {name: "${schema.metadata.name}"}}
`

const laterFields = `spec: {note: string, costCenter: string, rotation: integer | default=0}, validations: [{
    rule: "has(self.costCenter) || (oldSelf.hasValue() && !has(oldSelf.value().costCenter))", optionalOldSelf: true,
    fieldPath: .costCenter, reason: FieldValueRequired, message: new instances need a cost center}]`

func TestFieldsOfALaterRevisionBlockNoUpdateAndLoseNoRotation(t *testing.T) {
	t.Parallel()
	provider, user := theOffers(t), newUser(t, "passholder")
	pass := func(name, more string) string {
		return "apiVersion: " + authoringGroup + "/v1alpha1\nkind: Pass\nmetadata: {name: " + name + "}\n" + more
	}
	provider.submits(fmt.Sprintf(passes, "", "spec: {note: string}", ""), true)
	must(t, bindOfferings(t.Context(), user.user, "passes"))
	user.submits(pass("old", "spec: {note: a}"), true)
	user.submits(pass("bare", ""), true)

	provider.submits(fmt.Sprintf(passes, `kro.run/allow-breaking-changes: "true"`, laterFields, `renewOn: "${schema.spec.rotation}"`), true)
	user.awaitsField(authored("passes"), "old", int64(0), "spec", "rotation")
	user.submits(pass("new", "spec: {note: a}"), false, "new instances need a cost center")
	user.submits(pass("new", "spec: {costCenter: a}"), true)
	user.submits(pass("old", "spec: {note: b}"), true)
	user.kubectl("label", authored("passes").Resource, "bare", "team=shop")
	user.patch(authored("passes"), "bare", `{"spec": {"note": "b"}}`)

	password := func() string { return user.kubectl("get", "secret", "old", "-o", "jsonpath={.data.password}") }
	before := password()
	user.submits(pass("old", "spec: {note: b, rotation: 1}"), false, "Forbidden", "spec.rotation renews a generated value")
	user.kubectl("annotate", authored("passes").Resource, "old", "kro.run/graph-revision=latest")
	user.awaitsField(authored("passes"), "old", int64(2), "status", "composition", "graphRevision")
	user.submits(pass("old", "spec: {note: b, rotation: 1}"), true)
	if password() == before {
		t.Error("the password is the first one")
	}
}
