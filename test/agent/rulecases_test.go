package agent

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// ruleCase brings about the event of a row.
type ruleCase struct {
	name string
	// row is how the row begins.
	row             string
	changesAPI      bool
	prepare, happen func(ruleScene)
	// These replace the results in the row.
	plain, data, protected string
}

func (c ruleCase) isFor(row ruleRow) bool { return strings.HasPrefix(row.event, c.row) }

var ruleCases = []ruleCase{
	{name: "deleted", row: "The user deletes the instance", happen: ruleScene.deleteBoth},
	{name: "held", row: "The user deletes the instance", data: resultOrphan, prepare: ruleScene.holdBoth, happen: ruleScene.deleteBoth},
	{name: "changed", row: "The user's change", data: resultDeleted, happen: ruleScene.dropBoth},
	{name: "excluded", row: "The child leaves as a", happen: func(s ruleScene) {
		for _, name := range ruleInstances {
			output, err := s.local.apply(name, "base: false")
			must(s.t, err)
			contains(s.t, output.Stderr, "kept as orphans")
		}
	}},
	{name: "read", row: "The child leaves as a", happen: func(s ruleScene) {
		for _, name := range ruleInstances {
			must(s.t, s.remote.patch(api.ConfigMaps, name+"-input", "data: {names: b}"))
		}
	}},
	{
		name: "revised", row: "The child leaves as a", changesAPI: true, protected: resultNothing,
		prepare: func(s ruleScene) { // krop accepts the edit only while no instance has data
			s.pinBoth(`"1"`)
			s.dropBoth()
			eventually(s.t, func() error { return s.dropChildren("") })
			s.editBoth("wanted: true")
		},
		happen: func(s ruleScene) { s.pinBoth(krop.RevisionLatest) },
	},
	{name: "allowed", row: "The provider's change", changesAPI: true, data: resultDeleted, protected: resultNothing, happen: func(s ruleScene) {
		must(s.t, s.dropChildren(krop.AnnotationAllowDataLoss+": disk"))
	}},
	{name: "unbound", row: "The consumer's last APIBinding", changesAPI: true, plain: resultOrphan, data: resultOrphan, happen: func(s ruleScene) {
		s.remote.prints("delete", "apibinding", s.name)
	}},
	// docs/reference/differences.md has this result.
	{name: "namespace", row: "The namespace,", protected: resultNothing, happen: func(s ruleScene) {
		must(s.t, s.local.delete(api.Namespaces, s.local.namespace))
		s.local.awaitGone(api.Namespaces, s.local.namespace)
	}},
	{name: "forced", row: "The namespace,", changesAPI: true, protected: resultReleased, happen: func(s ruleScene) {
		s.provider.prints("annotate", "rgd", s.name, krop.AnnotationForceDelete+"=true")
		s.provider.prints("delete", "rgd", s.name, "--timeout="+patience.String())
	}},
	{name: "absent", row: "The binding, namespace, provider or instance is", changesAPI: true, happen: func(s ruleScene) {
		s.remote.prints("delete", "apibinding", s.name, "--cascade=orphan")
	}},
}

func (s ruleScene) deleteBoth() {
	if err := s.local.delete(s.local.stores, "protected"); !apierrors.IsConflict(err) {
		s.t.Errorf("deleting the protected instance: %v", err)
	}
	must(s.t, s.local.delete(s.local.stores, "ordinary"))
	s.local.awaitGone(s.local.stores, "ordinary")
}

func (s ruleScene) editBoth(spec string) {
	for _, name := range ruleInstances {
		must(s.t, s.local.edit(name, spec))
		s.local.awaitStore(name, isReady)
	}
}

func (s ruleScene) dropBoth() {
	for _, name := range ruleInstances {
		if err := s.local.edit(name, "wanted: false"); !apierrors.IsForbidden(err) {
			s.t.Fatalf("got %v without a consent", err)
		}
		must(s.t, s.local.patch(s.local.stores, name, "{spec: {wanted: false}, metadata: {annotations: {"+krop.AnnotationAllowDataLossOnce+": disk}}}"))
		s.local.awaitStore(name, isReady, annotation(krop.AnnotationAllowDataLossOnce, nil))
	}
}

func (s ruleScene) pinBoth(revision string) {
	for _, name := range ruleInstances {
		s.local.annotate(name, krop.AnnotationGraphRevision, revision)
	}
}

// dropChildren publishes a revision that has no children at the provider.
func (s ruleScene) dropChildren(annotations string) error {
	edited, _, _ := strings.Cut(blueprint(s.name, "rule"), "  - id: disk")
	return bed.Apply(s.t.Context(), testbed.Provider, strings.Replace(edited, "metadata: {", "metadata: {annotations: {"+annotations+"}, ", 1))
}

// holdBoth takes krop and the cluster's specs back to before an edit. With the latest spec, the agent would end the hold.
func (s ruleScene) holdBoth() {
	data, backup := filepath.Join(bed.Dir(), "data", "krop"), filepath.Join(s.t.TempDir(), "krop")
	s.whileKropIsDown(func() { must(s.t, exec.Command("cp", "-a", data, backup).Run()) })
	s.editBoth("text: second")
	s.whileKropIsDown(func() {
		must(s.t, os.RemoveAll(data))
		must(s.t, exec.Command("cp", "-a", backup, data).Run())
		for _, name := range ruleInstances {
			must(s.t, s.local.edit(name, "text: first"))
		}
	})
	for _, name := range ruleInstances {
		s.local.awaitStore(name, condition("Stalled", "True/"+krop.ReasonHeld))
	}
}

// whileKropIsDown also waits for the shared API, which later tests expect to be synced.
func (s ruleScene) whileKropIsDown(do func()) {
	await := func(ready string) {
		s.awaitBinding(ready)
		s.local.await(api.ClusterBindings, sharedAPI, condition("Ready", ready))
	}
	must(s.t, bed.Krop.Stop())
	defer func() {
		must(s.t, bed.Krop.Start(context.Background()))
		await("True/")
	}()
	await("False/")
	do()
}
