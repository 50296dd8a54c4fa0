package compose_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// behindAnApp has a disk that waits until the app runs the instance's version. The user and the object mode can both drop it.
const behindAnApp = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {version: string, disk: boolean}}
  resources:
  - id: mode
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: mode}}
  - id: app
    readyWhen: ["${app.data.?running.orValue('1') == app.data.version}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {version: "${schema.spec.version}"}}
  - id: disk
    holdsData: true
    forEach: [{part: "${['disk'].filter(d, schema.spec.disk && mode.data.theirs == '1')}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${NAME}"}, data: {app: "${app.metadata.name}"}}
`

func TestAWaitIsNoRequestAndHidesNone(t *testing.T) {
	const awaited = "app.metadata.name == 'app' ? part : ''"
	for name, c := range map[string]struct {
		name      string
		userDrops bool
		keptFor   v1alpha1.Cause
	}{
		"the reference drops it":                     {name: "part", keptFor: v1alpha1.CauseReferenceChanged},
		"the reference drops it, and the name waits": {name: awaited, keptFor: v1alpha1.CauseNoConsent},
		"the user drops it":                          {name: "part", userDrops: true},
		"the user drops it, but the name waits":      {name: awaited, userDrops: true, keptFor: v1alpha1.CauseNoConsent},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, strings.Replace(behindAnApp, "NAME", c.name, 1), map[string]any{"version": "1", "disk": true})
			set := func(object, data string) {
				_, err := f.client.CoreV1().ConfigMaps(f.consumerNamespace).Patch(t.Context(), object, types.MergePatchType, []byte(`{"data":`+data+`}`), metav1.PatchOptions{})
				f.succeeds(err)
				f.settle()
			}
			f.create(f.consumerNamespace, "mode")
			f.write()
			f.userWrites(map[string]any{"version": "2", "disk": !c.userDrops})
			if !c.userDrops {
				set("mode", `{"theirs":"0"}`)
			}
			set("app", `{"running":"2"}`)
			if c.keptFor != "" {
				f.expectOrphaned("disk", c.keptFor)
			} else {
				f.expectConsumers("app", "mode")
			}
		})
	}
}

func TestRetainTakesAChildFromTheSiblingThatOwnsIt(t *testing.T) {
	f, engines := newOperated(t, "all", "label", `
  - id: owned
    template:
      apiVersion: all.label.example.org/v1
      kind: Engine
      metadata: {name: owned, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: metrics, uid: "${metrics.metadata.uid}"}]}`)
	expectOwners := func(want int) {
		t.Helper()
		if owned, err := engines.Get(t.Context(), "owned", metav1.GetOptions{}); err != nil || len(owned.GetOwnerReferences()) != want {
			t.Fatalf("got %v, %v, want %d owners", owned, err, want)
		}
	}
	f.write()
	expectOwners(1)
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
	f.teardown()
	expectOwners(0)
}
