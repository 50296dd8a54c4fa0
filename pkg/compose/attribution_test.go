package compose_test

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// withoutData is an instance whose next revision has dropped the resources store and archive.
func withoutData(t *testing.T, allowed map[string]int64) *fixture {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.program.Revision = 2
	f.write()
	head, _, _ := strings.Cut(sized, "  - id: store")
	_, note, _ := strings.Cut(sized, "  - id: note")
	f.program = f.compile(head + "  - id: note" + note)
	f.program.Revision, f.program.AllowDataLoss = 3, allowed
	f.settle()
	return f
}

func (f *fixture) expectOrphaned(node string, cause v1alpha1.Cause) {
	f.Helper()
	uid := f.child(node).UID
	if got := rows(f.T, f.store.get())[node]; len(got) != 1 || got[0].UID != uid || got[0].State != v1alpha1.StateOrphaned || got[0].Cause != cause {
		f.Errorf("%s has the rows %+v, want an orphan with the cause %s", node, got, cause)
	}
}

func TestARevisionOnlyDeletesDataThatAllowDataLossHasNamedSinceTheLastOne(t *testing.T) {
	f := withoutData(t, map[string]int64{"store": 3, "archive": 2})
	f.expectOrphaned("archive", v1alpha1.CauseRevisionChanged)
	if left := f.configMaps(f.providerNamespace); len(left) != 1 {
		t.Errorf("the provider has %v, want only the archive", left)
	}
}

func TestTheDataPolicyAlsoKeepsOrphansOfAnEarlierRevision(t *testing.T) {
	f := withoutData(t, nil)
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
	chosen := f.store.get()
	f.succeeds(f.program.ChooseDataPolicy(chosen))
	f.store.put(chosen)
	if done, left := f.teardown(), f.configMaps(f.providerNamespace); !done || len(left) != 2 {
		t.Errorf("the teardown is done: %t. It has left %v, want both children with data", done, left)
	}
}

// optionalData has data while its spec says so, which reads a child that can be switched off too.
const optionalData = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {parts: string}}
  resources:
  - id: settings
    includeWhen: ["${schema.spec.parts.contains('settings')}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
  - id: disk
    holdsData: true
    includeWhen: ["${schema.spec.parts.contains('disk')}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: disk}, data: {settings: "${settings.metadata.name}"}}
`

func TestSwitchingOffWhatDataReadsKeepsTheDataAndWarns(t *testing.T) {
	f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
	f.write()
	if warned := f.userWrites(map[string]any{"parts": "disk"}); !strings.Contains(warned, "kept as orphans") {
		t.Errorf("the warnings are %q", warned)
	}
	f.expectOrphaned("disk", v1alpha1.CauseDependencyExcluded)
}

func TestAnUpdateByItsParentDeletesDataOfANestedInstanceOnlyForAUser(t *testing.T) {
	for _, cause := range []v1alpha1.Cause{v1alpha1.CauseRevisionChanged, v1alpha1.CauseReferenceChanged, v1alpha1.CauseNoConsent, v1alpha1.CauseInstanceChanged} {
		t.Run(string(cause), func(t *testing.T) {
			f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
			f.store.instance.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
			before := f.write().Instance
			f.change(map[string]any{"parts": "settings"})
			f.annotateInstance(v1alpha1.AnnotationDesiredHash, "changed")
			f.annotateInstance(v1alpha1.AnnotationCause, string(cause))
			request := f.request()
			request.Before, request.Admission, request.Stored = before, true, true
			admitted, err := f.composer.Preflight(t.Context(), request)
			f.succeeds(err)
			f.store.put(admitted.Instance)
			f.settle()
			if cause == v1alpha1.CauseInstanceChanged {
				f.expectConsumers("settings")
			} else {
				f.expectOrphaned("disk", cause)
			}
		})
	}
}
