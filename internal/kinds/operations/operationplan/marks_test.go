package operationplan

import (
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const pin = v1alpha1.AnnotationGraphRevision

func TestADroppedAnnotationGetsAWarningUnlessTheObjectHasIt(t *testing.T) {
	const paused = v1alpha1.AnnotationPaused
	for _, c := range []struct{ name, returned, want string }{
		{"site", pin + ": '1'", ""},
		{"site", pin + ": '2'", pin},
		{"site", paused + ": ''", paused},
		{"site", pin + ": '2', " + paused + ": 'true'", paused + ", " + pin},
		{"site", "example.org/note: a, " + v1alpha1.AnnotationRunOwner + ": copied", ""},
		{"new", pin + ": '1'", pin},
	} {
		run := newRun(t, "reads: [{CM, namespace: a}], writes: [{CM, namespace: a}]", "annotations: {"+pin+": '1'}")
		planned, err := plan(t, run, "CM, metadata: {name: "+c.name+", annotations: {"+c.returned+"}}")
		if err != nil {
			t.Fatal(err)
		}
		if got := droppedIn(planned[0]); got != c.want {
			t.Errorf("%+v: got %q", c, planned[0].Warning)
		}
		if written := planned[0].Object.GetAnnotations(); written[pin]+written[paused] != "" {
			t.Errorf("%+v: it is written with %v", c, written)
		}
	}
}

func TestARunThatWouldPinItsInstanceGetsAWarning(t *testing.T) {
	const database = "apiVersion: example.org/v1, kind: Database"
	for revision, want := range map[string]string{"1": "", "2": pin} {
		run := newRun(t, forAll+"writes: [{target: consumer, "+database+"}]", "")
		run.Program.CRD = parse[apiextensionsv1.CustomResourceDefinition](t, "spec: {group: example.org, names: {kind: Database, plural: databases}}")
		v1alpha1.Annotate(run.Instance, pin, "1")
		planned, err := plan(t, run, database+", metadata: {name: db, annotations: {"+pin+": '"+revision+"'}}")
		if err != nil || droppedIn(planned[0]) != want {
			t.Errorf("revision %s: got %+v, %v", revision, planned, err)
		}
	}
}

// droppedIn returns the annotations that the warning names.
func droppedIn(planned Planned) string {
	_, rest, _ := strings.Cut(planned.Warning, " without ")
	names, _, _ := strings.Cut(rest, ": ")
	return names
}

func TestARunGivesAConsentOnlyForItsOwnWrite(t *testing.T) {
	const stored, once = v1alpha1.AnnotationAllowDataLoss, v1alpha1.AnnotationAllowDataLossOnce
	run := newRun(t, "reads: [{CM, namespace: a}], writes: [{CM, namespace: a}]", "")
	planned, err := plan(t, run, "CM, metadata: {name: site, annotations: {"+stored+": disk, "+once+": disk}}")
	if err != nil {
		t.Fatal(err)
	}
	if written := planned[0].Object.GetAnnotations(); written[stored] != "" || written[once] != "disk" {
		t.Errorf("it is written with %v", written)
	}
}
