package packages

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAnIdenticalFunctionIsSharedAndGoesWithTheLastPackage(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", function("render", "1"))
	s.push("web 1.0.0", function("render", "1"))
	for _, order := range [][2]string{{"db", "web"}, {"web", "db"}} {
		s.install("db", "^1")
		uid := s.live(kindFunction, "render").GetUID()
		s.install("web", "^1")
		s.says("web", v1alpha1.ReasonInstalled)
		s.remove(order[0], metav1.DeleteOptions{})
		s.contains(s.warnings, `Function "render" stays: Package "`+order[1]+`" needs it`)
		if s.pass(); s.live(kindFunction, "render").GetUID() != uid {
			t.Fatal("the Function was replaced")
		}
		s.says(order[1], v1alpha1.ReasonInstalled)
		s.remove(order[1], metav1.DeleteOptions{})
		s.has("")
	}
}

func TestPackagesThatComeAndGoTogetherShareAFunction(t *testing.T) {
	s := start(t)
	s.push("base 1.0.0", function("render", "1"))
	s.push("db 1.0.0 base ^1", blueprint("db", "1", calling("render")), function("render", "1"))
	s.push("web 1.0.0", blueprint("web", "1", calling("render")), function("render", "1"))
	s.must(s.apply("db", "^1"))
	s.install("web", "^1")
	s.has("db=1 render web=1")
	s.says("db", v1alpha1.ReasonInstalled)
	s.says("web", v1alpha1.ReasonInstalled)
	_, _, err := s.rest.Delete(s.ctx, "db", nil, &metav1.DeleteOptions{})
	s.must(err)
	s.remove("web", metav1.DeleteOptions{})
	s.pass() // the first has ended when db went
	s.has("")
}

func TestAnUpgradeLeavesASharedFunctionToTheOthers(t *testing.T) {
	s := start(t)
	for _, name := range []string{"db", "web"} {
		s.push(name+" 1.0.0", function("render", "1"))
		s.push(name+" 2.0.0", function("render", "2"))
		s.install(name, "^1")
	}
	edited := function("render", "1")
	edited.SetLabels(map[string]string{"tier": "new"})
	s.push("db 1.1.0", edited)
	s.rejects(s.apply("db", "1.1.0"), apierrors.IsInvalid, `Package "web" needs it as it is`)

	renamed := withVersion("render", versionOf(function("render", "2")))
	s.install("db", "^2")
	s.has("render " + renamed)
	s.install("web", "^2")
	s.has(renamed)
}

func TestSharingAFunctionGivesNoRightToOtherObjectsOfItsPackage(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"), function("render", "1"))
	s.push("web 1.0.0", function("render", "1"))
	s.push("web 2.0.0", blueprint("db", "2"), function("render", "1"))
	s.install("db", "^1")
	s.install("web", "^1")
	s.instances["db"] = 1
	s.remove("db", metav1.DeleteOptions{})
	s.rejects(s.apply("web", "^2"), apierrors.IsInvalid, "is part of the package db")
}
