package packages

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

func TestAnAdoptedBlueprintKeepsItsSettingsAndOutlastsThePackage(t *testing.T) {
	s := start(t)
	s.editBlueprint("db", set("limits", map[string]any{"instances": int64(9)}))
	s.editBlueprint("web")
	before := s.live(kindBlueprint, "db")
	s.push("db 1.0.0")
	s.push("db 2.0.0", blueprint("db", "0", "limits: {instances: 1}"))
	s.push("db 3.0.0", blueprint("db", "3"), blueprint("web", "3"), blueprint("new", "3"))
	s.install("db", "^1")
	s.contains(s.plan("db", set("version", "^2")), "Adopt db")
	s.install("db", "^2")
	s.contains(s.warnings, "becomes part of the package")
	if live := s.live(kindBlueprint, "db"); live.GetUID() != before.GetUID() || live.GetGeneration() != before.GetGeneration() || packageOf(live) != "db" {
		t.Fatalf("got %v", live)
	}
	s.rejects(s.apply("db", "^3", annotate(v1alpha1.AnnotationAdopt, "rgd/other")), apierrors.IsInvalid, "add rgd/web")
	s.install("db", "^3", annotate(v1alpha1.AnnotationAdopt, "rgd/other, rgd/web"))
	s.has("db=3 new=3 web=3")
	s.request("db", v1alpha1.AnnotationRollbackTo, "1")
	s.has("db=3 web=3")
	s.remove("db", metav1.DeleteOptions{})
	s.contains(s.warnings, `blueprint "db" stays: it was there before the package`)
	s.has("db=3 web=3")
}

func TestNothingIsOverwrittenOrRemovedSilently(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.push("other 2.0.0")
	byHand, orphan := set("schema", specOf(blueprint("db", "7"))["schema"]), metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}
	s.install("db", "^1")
	s.editBlueprint("db", byHand)
	s.install("db", "^2")
	s.contains(s.warnings, "overwrites the edit")
	s.remove("db", orphan)
	s.install("db", "^1")
	s.contains(s.warnings, "left from db 2.0.0, and moves to db 1.0.0")
	s.remove("db", orphan)
	s.editBlueprint("db", byHand)
	s.rejects(s.apply("db", "^2", annotate(v1alpha1.AnnotationAdopt, "db")), apierrors.IsInvalid, "add rgd/db")
	s.contains(s.warnings, `"db" is no object`)
	s.install("db", "^2", annotate(v1alpha1.AnnotationAdopt, "rgd/db"))
	s.rejects(s.edit("db", annotate(v1alpha1.AnnotationAllowBreakingOnce, "yes")), apierrors.IsInvalid, `"true"`)
	s.rejects(s.edit("db", set("source", s.host+"/team/typo")), apierrors.IsInvalid, "spec.source")
	s.install("db", "^2", set("source", s.host+"/team/other"))
	s.contains(s.warnings, "db 2.0.0 is removed")
}

func TestAnAdoptionHoldsFromItsWriteUntilThePackageIsDeleted(t *testing.T) {
	s := start(t)
	s.editBlueprint("db")
	s.push("db 1.0.0", blueprint("db", "0"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.must(s.apply("db", "^1"))
	s.rejects(s.apply("db", "^2"), apierrors.IsServiceUnavailable, "still being adopted")
	s.pass()
	s.remove("db", metav1.DeleteOptions{})
	s.rejects(s.apply("db", "^2"), apierrors.IsInvalid, "add rgd/db")
}

func (s *setup) hasConsent(name, key string, want bool) {
	s.Helper()
	if _, has := s.live(kindBlueprint, name).GetAnnotations()[key]; has != want {
		s.Fatalf("blueprint %s has %s: %t", name, key, has)
	}
}

// stripMark leaves a blueprint as storage format 5 has it.
func (s *setup) stripMark(name string) {
	_, err := s.controller.Installable[kindBlueprint].Records.EditMetadata(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: name}, func(o *unstructured.Unstructured) {
		v1alpha1.Annotate(o, v1alpha1.AnnotationPackageContent, mark{Hash: markOf(o).Hash}.String())
	})
	s.must(err)
}

func TestAConsentForOneWriteCoversNoOther(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.push("app 1.0.0 db *")
	s.install("db", "^1")
	s.install("app", "^1")
	s.reject = func(o *unstructured.Unstructured) error {
		if o.GetAnnotations()[v1alpha1.AnnotationAllowBreakingOnce] == "true" {
			return nil
		}
		return invalidAt(annotationPath(v1alpha1.AnnotationAllowBreaking), "it breaks")
	}
	s.install("db", "^2", annotate(v1alpha1.AnnotationAllowBreakingOnce, "true"))
	s.has("db=2")
	s.says("app", v1alpha1.ReasonInstalled)
	s.hasConsent("db", v1alpha1.AnnotationAllowBreaking, false)
	s.rejects(s.apply("db", "^1"), apierrors.IsInvalid, "it breaks")
}

func TestAValueThatIsTiedToAChangeCanBeSetOnAPackageBeforehand(t *testing.T) {
	s := start(t)
	const key, tied = v1alpha1.AnnotationAllowDataLoss, "disk@1234567"
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1", annotate(key, "cache,"+tied))
	s.reject = func(o *unstructured.Unstructured) error {
		if got := o.GetAnnotations()[v1alpha1.AnnotationAllowDataLossOnce]; got != tied {
			return invalidAt(annotationPath(key), "it has the consent "+got)
		}
		return nil
	}
	s.install("db", "^2", annotate(key, "cache,"+tied))
	s.has("db=2")
	s.hasConsent("db", key, false)
}

func image(version, settings string) *unstructured.Unstructured {
	return object(kindFunction, "render", fmt.Sprintf("image: 'example.org/render@sha256:%s', runtime: {%s}", strings.Repeat(version, 64), settings))
}

func setTo(field, value string) edit { return set(field, specOf(object("Value", "value", value))) }

// runs checks the runtime of the Function that a blueprint calls.
func (s *setup) runs(blueprint, want string) {
	s.Helper()
	called := s.live(kindFunction, textAt(stepsOf(s.live(kindBlueprint, blueprint))[0], "function"))
	if got := specOf(called)["runtime"]; !equality.Semantic.DeepEqual(got, specOf(image("0", want))["runtime"]) {
		s.Fatalf("%s has %v, want %s", called.GetName(), got, want)
	}
}

func TestAProvidersRuntimeOutlastsUpgradesAndAPublisherNamesNoSecret(t *testing.T) {
	s := start(t)
	const theirs, mine = "pullSecretRef: {namespace: default, name: admin}, egress: true, mirror: example.org/theirs, ", "pullSecretRef: {namespace: default, name: pull}, "
	for _, v := range []string{"1", "2", "3"} {
		s.push("db "+v+".0.0", blueprint("db", "1", calling("render")), image(v, theirs+"args: [v"+v+"], env: [{name: V"+v+"}]"))
	}
	s.install("db", "^1")
	s.contains(s.warnings, "ignores the package's spec.runtime.pullSecretRef")
	s.runs("db", "args: [v1], env: [{name: V1}]")
	_, err := s.write(s.controller.Installable[kindFunction].Storage, image("1", ""), nil, setTo("runtime", mine+"args: [v1], env: [{name: MINE}]"))
	s.must(err)
	for _, v := range []string{"2", "3"} {
		s.install("db", "^"+v)
		s.runs("db", mine+"args: [v"+v+"], env: [{name: MINE}]")
	}
	s.push("web 1.0.0", blueprint("web", "1", calling("render")), image("4", "args: [web]"))
	s.install("web", "^1")
	s.runs("web", "args: [web]")
}

func TestOverridesReachEveryVersionOfASharedFunction(t *testing.T) {
	s := start(t)
	s.push("lib 1.0.0", blueprint("lib", "1", calling("render")), image("1", "args: [v1]"))
	s.push("web 1.0.0 lib *")
	s.install("lib", "^1")
	const mine = "pullSecretRef: {namespace: default, name: pull}, args: [mine]"
	overrides := setTo("overrides", "functions: [{name: render, runtime: {"+mine+"}}, {name: typo, runtime: {}}]")
	s.denied = []string{"alice get secrets"}
	s.rejects(s.apply("web", "^1", overrides), apierrors.IsForbidden, "default/pull")
	s.denied, s.writes = nil, nil
	s.install("web", "^1", overrides)
	s.contains(s.warnings, `no Function "typo"`)
	s.pass()
	if s.runs("lib", mine); len(s.writes) != 1 {
		t.Errorf("got the writes %v, want one", s.writes)
	}
	s.push("lib 2.0.0", blueprint("lib", "1", calling("render")), image("2", "args: [v2]"))
	s.install("lib", "^2")
	s.runs("lib", mine)
	s.install("web", "^1", setTo("overrides", ""))
	s.runs("lib", "args: [v2]")
	s.install("web", "^1", setTo("overrides", "functions: [{name: render, runtime: {args: [], egress: true}}]"))
	s.runs("lib", "egress: true")
	s.reject = func(*unstructured.Unstructured) error { return invalidAt(specPath("runtime").Child("args"), "wrong") }
	s.rejects(s.edit("web", overrides), apierrors.IsInvalid, "spec.overrides")
}

func TestAPackageNamesACRDThatIsNotApplied(t *testing.T) {
	s := start(t)
	definition := object(kindCRD, "disks.kro.run", "group: kro.run, names: {kind: Disk}, versions: [{name: v1, served: true}]")
	definition.SetAPIVersion("apiextensions.k8s.io/v1")
	s.push("db 1.0.0", definition)
	s.install("db", "^1")
	s.contains(s.warnings, "disks.kro.run", "--crds")
	s.says("db", v1alpha1.ReasonInstalled, "disks.kro.run", "--crds")
	if s.pass().Has("db") {
		t.Error("krop would not look again")
	}
	s.hasCRDs = true
	if idle := s.pass(); !idle.Has("db") || len(s.stored("db").Status.MissingCRDs) > 0 {
		t.Errorf("idle: %v; status: %+v", idle, s.stored("db").Status)
	}
}

// probe makes a pass when the test asks for one.
type probe struct{ *reconciler }

func (probe) Reconcile(context.Context) (time.Duration, error) { return 0, nil }

func TestAnIdlePackageIsNeitherPolledNorUnpackedAgain(t *testing.T) {
	s := start(t)
	loops := kinds.NewController(s.controller.Runtime, kinds.Options{Kind: "Package", Timeout: passTimeout}, func(loop *kinds.Loop) probe {
		return probe{&reconciler{Controller: s.controller, loop: loop}}
	})
	loops.Open(s.Context())
	r, _ := loops.Follow(kinds.Key{Cluster: provider})
	digest := s.push("db 1.0.0", blueprint("db", "1"))
	s.install("db", "^1")
	r.last = []*v1alpha1.Package{s.stored("db")} // the backoff belongs to the loop's goroutine
	r.hasEvents.Store(true)
	for range 2 {
		if pause, err := r.reconciler.Reconcile(s.Context()); pause != 0 || err != nil {
			t.Fatalf("got a pause of %s, and %v", pause, err)
		}
		s.must(s.controller.Contents.Put(s.ctx, etcd.BlobKey{Owner: provider, Name: digest}, []byte("{}")))
	}
	r.hasEvents.Store(true)
	if _, err := r.reconciler.Reconcile(s.Context()); !errors.Is(err, errNoContent) {
		t.Errorf("after an event: %v", err)
	}
}
