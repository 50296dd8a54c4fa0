package packages

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestADryRunLooksAtInstancesInTheTimeOfARequest(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1")
	request, cancel := context.WithTimeout(s.ctx, requestTime)
	defer cancel()
	s.ctx = request
	_, err := s.write(s.rest, s.manifest("db"), []string{metav1.DryRunAll}, set("version", "^2"))
	if s.must(err); s.fullPreviews.Load() == 0 {
		t.Error("the dry run has not looked at the instances")
	}
}

func TestASlowRegistryIsReportedBeforeTheRequestEnds(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.stalled.Store(true)
	patient := s.ctx
	request, cancel := context.WithTimeout(s.ctx, 4*time.Second)
	defer cancel()
	admission, cancel := withShare(request, admissionShare)
	defer cancel()
	if timeLeft(admission) >= timeLeft(request) {
		t.Error("admission leaves no time to answer")
	}
	s.ctx = request
	s.rejects(s.apply("db", "^1"), apierrors.IsServiceUnavailable, "the registry is not available: it did not answer in time")
	if s.ctx = patient; s.stored("db") != nil || len(s.contents()) > 0 {
		t.Error("something is stored")
	}
}

func TestADryRunSaysWhenItCannotLookAtInstances(t *testing.T) {
	s := start(t)
	silent := function("render", "3")
	annotate(notReady, v1alpha1.ReasonFunctionUnreachable)(silent)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2", calling("render")), function("render", "2"))
	s.push("db 3.0.0", blueprint("db", "3", calling("render")), silent)
	s.install("db", "^1")
	try := func(version string, answer error) error {
		s.reject = func(o *unstructured.Unstructured) error {
			if o.GetKind() == kindBlueprint {
				return answer
			}
			return nil
		}
		_, err := s.write(s.rest, s.manifest("db"), []string{metav1.DryRunAll}, set("version", version))
		return err
	}
	unknown := apierrors.NewServiceUnavailable("krop can't tell whether the change deletes data")
	if s.must(try("^2", nil)); s.warnings != "db would move from 1.0.0 to 2.0.0\n" {
		t.Errorf("with a Function that answers: %s", s.warnings)
	}
	s.rejects(try("^2", unknown), apierrors.IsServiceUnavailable, "can't tell")
	for _, answer := range []error{nil, unknown} {
		s.must(try("^3", answer))
		s.contains(s.warnings, `blueprint "db": krop could not look at what this does to existing instances`, `Function "render"`)
	}
	s.contains(fmt.Sprint(s.assumed), "[render true render true render false render false]")
	s.rejects(try("^3", invalidAt(field.NewPath("spec", "resources"), "wrong")), apierrors.IsInvalid, "wrong")
}

func TestANewBlueprintExcusesNoInvalidOperation(t *testing.T) {
	s := start(t)
	for version, schedule := range map[string]string{"1.0.0": "at night", "2.0.0": "0 3 * * *"} {
		s.push("db "+version, blueprint("db", "1"), function("copy", "1"),
			object(kindOperation, "backup", fmt.Sprintf("for: {blueprint: db}, schedule: %q, steps: [{name: a, function: copy}]", schedule)))
	}
	s.reject = func(o *unstructured.Unstructured) error {
		if o.GetKind() == kindOperation {
			return invalidAt(field.NewPath("spec"), "rejected")
		}
		return nil
	}
	s.rejects(s.apply("db", "^1"), apierrors.IsInvalid, `Operation "backup"`)
	s.must(s.apply("db", "^2"))
	s.contains(s.warnings, `it is checked once blueprint "db" is written`)
}

func TestBlueprintsAreCheckedTogetherAndAPanicOnlyFailsTheRequest(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"), blueprint("net", "1"))
	var both sync.WaitGroup
	both.Add(2)
	s.reject = func(*unstructured.Unstructured) error {
		both.Done()
		both.Wait()
		panic("a bug")
	}
	s.rejects(s.apply("db", "^1"), apierrors.IsServiceUnavailable, "log has the details")
}
