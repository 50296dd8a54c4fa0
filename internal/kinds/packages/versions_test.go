package packages

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// plan returns the changes of a dry run.
func (s *setup) plan(name string, edits ...edit) string {
	s.Helper()
	defer func(plain context.Context) { s.ctx = plain }(s.ctx)
	s.ctx = registry.AskingForChanges(s.ctx)
	answer, err := s.write(s.rest, s.manifest(name), []string{metav1.DryRunAll}, edits...)
	s.must(err)
	found, _, _ := unstructured.NestedMap(answer.Object, "status", v1alpha1.FieldChanges)
	changes, err := v1alpha1.Decode[v1alpha1.PackageChanges](&unstructured.Unstructured{Object: found})
	s.must(err)
	text := fmt.Sprintf("others %v, waits for %v", changes.Others, changes.WaitsFor)
	for _, change := range changes.Packages {
		text += fmt.Sprintf(", %s %s>%s", change.Name, change.From, change.To)
	}
	for _, change := range changes.Objects {
		text += fmt.Sprintf(", %s %s", change.Action, change.Name)
	}
	return text
}

func (s *setup) request(name, annotation, value string) {
	s.Helper()
	s.must(s.edit(name, annotate(annotation, value)))
	s.pass()
}

// lockstep installs version 1 of each package. Version 2 of each needs version 2 of lib.
func (s *setup) lockstep(within string, names ...string) {
	for _, v := range []string{"1", "2"} {
		s.push("lib "+v+".0.0", blueprint("lib", v))
		for _, name := range names {
			if s.push(name+" "+v+".0.0 lib ^"+v, blueprint(name, v)); v == "1" {
				s.install(name, within)
			}
		}
	}
}

func TestInstalledVersionsStayUntilARangeForcesThemOrTheUserAsks(t *testing.T) {
	s := start(t)
	s.push("lib 1.0.0", blueprint("lib", "1"))
	s.push("app 1.0.0 lib ^1", blueprint("app", "1"))
	s.push("other 1.0.0 lib ^1")
	s.install("app", "^1")
	s.push("lib 1.0.0", blueprint("lib", "9"))
	s.push("lib 1.1.0", blueprint("lib", "2"))
	s.push("app 1.1.0 lib ^1", blueprint("app", "2"))
	s.install("app", "^1", set("ca", s.ca+"\n"))
	s.has("app=1 lib=1")

	s.rejects(s.edit("app", annotate(v1alpha1.AnnotationUpgrade, "true")), apierrors.IsInvalid, "expected *")
	s.request("app", v1alpha1.AnnotationUpgrade, "lib")
	s.contains(s.warnings, "lib moves from 1.0.0 to 1.1.0")
	s.has("app=1 lib=2")
	s.request("app", v1alpha1.AnnotationRollbackTo, "1")
	s.install("other", "^1")
	s.install("app", "^1")
	s.has("app=2 lib=1")
	s.request("app", v1alpha1.AnnotationUpgrade, "*")
	s.contains(s.warnings, "also changes package/other")
	if s.has("app=2 lib=2"); metav1.HasAnnotation(s.stored("app").ObjectMeta, v1alpha1.AnnotationUpgrade) {
		t.Error("the request is stored")
	}
}

func TestAnInstalledVersionStaysAlthoughTheRegistryHasDroppedIt(t *testing.T) {
	s := start(t)
	digest := s.push("lib 1.0.0", blueprint("lib", "1"))
	s.push("app 1.0.0 lib ^1")
	s.install("app", "1.0.0")
	s.push("lib 1.1.0", blueprint("lib", "2"))
	s.hidden.Store(&digest)
	s.install("app", "1.0.0", set("ca", s.ca+"\n"))
	s.has("lib=1")
}

func TestExactVersionsNeedNoListOfTags(t *testing.T) {
	s := start(t)
	s.push("lib 1.0.0", blueprint("lib", "1"))
	s.push("app 1.0.0 lib 1.0.0")
	s.hidden.Store(new("/tags/list"))
	s.install("app", "1.0.0")
	s.has("lib=1")
}

func TestTheSameNameFromAnotherSourceIsRefused(t *testing.T) {
	s := start(t)
	s.push("base 1.0.0", blueprint("net", "1"))
	s.push("shop 1.0.0 base ^1")
	s.install("shop", "^1")
	s.folder = "blue"
	for _, v := range []string{"1", "2"} {
		s.push("base "+v+".0.0", blueprint("net", "7"))
		s.push("wiki " + v + ".0.0 base ^" + v)
		s.rejects(s.apply("wiki", "^"+v), apierrors.IsInvalid, "spec.source", "/team/base", "/blue/base")
	}
	s.instances["net"] = 1
	s.remove("shop", metav1.DeleteOptions{})
	s.rejects(s.apply("wiki", "^1"), apierrors.IsInvalid, "/team/base", "/blue/base", "rgd/net")
	s.has("net=1")
	s.install("wiki", "^1", annotate(v1alpha1.AnnotationAdopt, "rgd/net"))
	s.has("net=7")
}

func TestAMirrorServesTheSameDigestsAndAnEditedSourceReplacesOnlyItsOwn(t *testing.T) {
	s := start(t)
	for _, s.folder = range []string{"team", "mirror"} {
		s.push("base 1.0.0", blueprint("net", "1"))
		s.push(s.folder + " 1.0.0 base ^1")
		s.install(s.folder, "^1")
	}
	s.push("base 1.1.0", blueprint("net", "2"))
	s.rejects(s.edit("mirror", annotate(v1alpha1.AnnotationUpgrade, "*")), apierrors.IsInvalid, "/mirror/base:1.1.0", "/team/base")
	s.folder = "team"
	s.push("base 1.1.0", blueprint("net", "2"))
	s.request("mirror", v1alpha1.AnnotationUpgrade, "*")
	s.pass()
	s.has("net=2")
	s.says("team", v1alpha1.ReasonInstalled)
	s.contains(currentPins(s.stored("team"))[0].Source, "/team/base")

	s.folder = "fork"
	s.push("base 1.1.0", blueprint("net", "3"))
	s.push("team 1.0.0 base ^1")
	forked := set("source", s.host+"/fork/team")
	s.rejects(s.edit("team", forked), apierrors.IsInvalid, "/fork/base", "/mirror/base")
	s.remove("mirror", metav1.DeleteOptions{})
	s.install("team", "^1", forked)
	s.contains(s.warnings, "/fork/base replaces")
	s.has("net=3")
}

// Storage format 5 has marks without a source, and revisions with a package from the source of another Package.
func TestWhatAnEarlierReleaseHasInstalledContinues(t *testing.T) {
	s := start(t)
	digest := s.push("base 1.0.0", blueprint("net", "1"))
	s.push("shop 1.0.0 base ^1")
	s.install("shop", "^1")
	s.stripMark("net")
	p := s.stored("shop")
	currentPins(p)[0].Source = s.host + "/blue/base"
	s.must(s.controller.objects.Report(s.ctx, p))
	s.hidden.Store(&digest)
	s.push("base 1.0.0", blueprint("net", "2"))

	s.writes = nil
	s.pass()
	s.install("shop", "^1", set("ca", s.ca+"\n"))
	if s.says("shop", v1alpha1.ReasonInstalled); len(s.writes) > 0 || s.stored("shop").Status.Revision != 1 {
		t.Fatalf("written: %v; status: %+v", s.writes, s.stored("shop").Status)
	}
	s.remove("shop", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)})
	s.rejects(s.apply("base", "^1"), apierrors.IsInvalid, "/blue/base", "/team/base")
}

func TestPackagesWithExactVersionsMoveTogetherAndBack(t *testing.T) {
	s := start(t)
	s.lockstep("1.0.0", "a", "b", "c")
	s.contains(s.plan("b", set("version", "2.0.0")), "waits for [a c]", "Update lib")
	s.install("b", "2.0.0")
	s.contains(s.warnings, `Package "a" would fit with version 2.0.0`)
	s.says("b", v1alpha1.ReasonWaitingForPackages, "package/a, package/c")
	s.is("b", kinds.Reconciling)
	s.as("bob")
	s.install("c", "2.0.0")
	s.has("a=1 b=1 c=1 lib=1")
	s.contains(s.plan("a", set("version", "2.0.0")), "others [b c], waits for []", "b 1.0.0>2.0.0", "Update lib", "Update b", "Update c")
	s.writes = nil
	s.must(s.apply("a", "2.0.0"))
	s.install("a", "2.0.0", set("ca", s.ca+"\n")) // before the others have stored their revisions
	s.has("a=2 b=2 c=2 lib=2")
	s.contains(fmt.Sprint(s.writes), "alice b", "bob c")

	s.down.Store(true)
	for _, name := range []string{"a", "b", "c"} {
		s.has("a=2 b=2 c=2 lib=2")
		s.says(name, v1alpha1.ReasonInstalled, "2.0.0")
		s.request(name, v1alpha1.AnnotationRollbackTo, "1")
	}
	s.has("a=1 b=1 c=1 lib=1")
	s.says("a", v1alpha1.ReasonInstalled, "1.0.0")
}

func TestAWaitEndsWithTheOtherPackageOrWithTheEarlierSpec(t *testing.T) {
	s := start(t)
	s.lockstep("1.0.0", "a", "b")
	s.push("lib 3.0.0")
	s.push("a 3.0.0 lib ^3")
	s.push("new 1.0.0 lib ^2")
	s.rejects(s.apply("a", "3.0.0"), apierrors.IsInvalid, `No version of Package "b" fits`)
	s.rejects(s.apply("new", "1.0.0"), apierrors.IsInvalid, `Package "b" would fit with version 2.0.0`)
	s.install("a", "2.0.0")
	s.install("a", "1.0.0")
	s.says("a", v1alpha1.ReasonInstalled)

	s.push("util 1.0.0", blueprint("util", "1"))
	s.push("a 2.1.0 lib ^2 util ^1", blueprint("a", "2"))
	s.install("a", "2.1.0")
	if unused, err := s.controller.deleteUnused(s.ctx, nil); err != nil || len(unused) != 1 {
		t.Errorf("got %v, %v: only a 2.0.0 is unused", unused, err)
	}
	s.push("util 1.1.0", blueprint("util", "2"))
	s.install("util", "^1")
	s.down.Store(true)
	s.remove("b", metav1.DeleteOptions{})
	s.contains(s.warnings, "lib moves from 1.0.0 to 2.0.0")
	s.has("a=2 lib=2 util=2")
	s.says("a", v1alpha1.ReasonInstalled, "2.1.0")
}

func TestAnotherPackageMovesUpWithinItsRangeIfItHasTo(t *testing.T) {
	s := start(t)
	s.lockstep(">=1", "a", "b")
	s.push("c 1.0.0 lib ^1")
	s.push("c 2.0.0 lib ^2")
	s.install("c", ">=1")
	s.has("a=1 b=1 lib=1")
	s.request("a", v1alpha1.AnnotationUpgrade, "*")
	s.contains(s.warnings, "b moves from 1.0.0 to 2.0.0")
	s.has("a=2 b=2 lib=2")
	s.install("a", "1.0.0")
	s.says("a", v1alpha1.ReasonWaitingForPackages)
	s.has("a=2 b=2 lib=2")
}

func TestAPlanShowsWhatOtherPackagesLose(t *testing.T) {
	s := start(t)
	s.push("lib 1.0.0", blueprint("lib", "1"), blueprint("old", "1"), function("render", "1"))
	s.push("a 1.0.0 lib ^1", blueprint("a", "1", calling("render")))
	s.install("a", "^1")
	s.push("lib 1.1.0", blueprint("lib", "2"), function("render", "2"))
	s.push("b 1.0.0 lib ^1.1")
	s.contains(s.plan("b", set("version", "^1")), "others [a]", "lib 1.0.0>1.1.0", "Update lib", "Update a", "Delete old", "Delete render")
}

func TestAWriteDoesNotWaitForABlueprintThatIsBeingInstalled(t *testing.T) {
	s := start(t)
	s.push("lib 1.0.0", blueprint("lib", "1"))
	s.push("b 1.0.0 lib ^1")
	s.must(s.apply("lib", "^1"))
	s.reject = func(*unstructured.Unstructured) error { return apierrors.NewTimeoutError("it is locked", 1) }
	s.must(s.apply("b", "^1"))
}

func TestADryRunReadsAgainWhatTheControllerHasJustWritten(t *testing.T) {
	s := start(t)
	s.push("lib 1.0.0", function("render", "1"))
	s.push("b 1.0.0 lib ^1")
	s.must(s.apply("lib", "^1"))
	var hasPassed atomic.Bool
	s.reject = func(*unstructured.Unstructured) error {
		if !hasPassed.Swap(true) {
			s.pass()
		}
		return nil
	}
	s.install("b", "^1")
	s.says("b", v1alpha1.ReasonInstalled)
}
