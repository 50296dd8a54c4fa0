package operations

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/test/poll"
)

// probed stores the result of a probe, and waits until it is in the cache, from which passes read.
func (s *setup) probed(records *registry.Records, name string, status metav1.ConditionStatus, message string) {
	key := v1alpha1.InstanceKey{Cluster: provider, Name: name}
	stored, err := records.Get(s.ctx, key)
	s.must(err)
	next, err := withStatus(stored, &v1alpha1.FunctionStatus{Conditions: []metav1.Condition{
		{Type: v1alpha1.ConditionReady, Status: status, Reason: "Probed", Message: message, LastTransitionTime: metav1.Now()},
	}})
	s.must(err)
	stored, err = records.Record(s.ctx, stored, next)
	s.must(err)
	poll.Within(time.Minute).Holds(s.T, "the cache has the probe's result", func() bool {
		cached, err := records.GetCached(s.ctx, key)
		return err == nil && cached.GetResourceVersion() == stored.GetResourceVersion()
	})
}

func TestAnOperationIsNotReadyWithoutItsFunction(t *testing.T) {
	s := start(t)
	s.probed(s.config.StoredFunctions, "f", metav1.ConditionFalse, "connection refused")
	s.create(onRequest)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonFunctionUnavailable)
	s.contains(asJSON(s.operation().Status), "is not ready: connection refused")
	s.equal(s.run(anyRun).Status.State, v1alpha1.RunSucceeded)

	s.probed(s.config.StoredFunctions, "f", metav1.ConditionTrue, "")
	s.awaitPass()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonSuspended)
}

func TestAnOperationIsNotReadyWithoutItsRights(t *testing.T) {
	s := prepare(t)
	s.create(onRequest + writesConfigMaps)
	s.proxy.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
		r.Header.Set("Impersonate-User", "without-rights")
		return false
	})
	stop := s.replica()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonNoAccess)
	s.contains(asJSON(s.operation().Status), `"message":"spec.writes[0]: krop's user may not get, create, patch configmaps`)

	stop()
	s.proxy.Fail(nil)
	s.replica()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonSuspended)
}

func TestAnOperationIsNotReadyWhileItCannotWatch(t *testing.T) {
	s := prepare(t)
	s.create(`watch: {namespace: NS, selector: {matchLabels: {watched: "true"}}, ` + ofConfigMaps + `}`)
	var isRevoked atomic.Bool
	s.proxy.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/configmaps") && (isRevoked.Load() || r.URL.Query().Has("watch")) { // a running watch would outlast the right
			r.Header.Set("Impersonate-User", "without-rights")
		}
		return false
	})
	s.replica()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	isRevoked.Store(true)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonCannotRun)
	isRevoked.Store(false)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
}

// messages are those of all runs, oldest first.
func (s *setup) messages() string {
	var all []string
	for _, run := range s.runs() {
		all = append(all, fmt.Sprintf("%s(%s)", run.Status.State, run.Status.Message))
	}
	return strings.Join(all, " ")
}

func TestARunSaysWhyItWaits(t *testing.T) {
	for spec, second := range map[string]struct{ instance, want string }{
		"concurrencyPolicy: Forbid":                {"db", "waiting for an earlier run, since spec.concurrencyPolicy is Forbid"},
		"concurrencyPolicy: Allow":                 {"db", "waiting for another run of the instance"},
		"concurrencyPolicy: Allow, parallelism: 1": {"other", "waiting for other runs, since spec.parallelism is 1"},
	} {
		t.Run(spec, func(t *testing.T) {
			s := start(t)
			s.instance("alpha/db", "", "")
			s.instance("alpha/other", "", "")
			release := s.holds()
			s.create(onRequest + forAll + spec)
			ask := func(id, instance string) {
				s.must(s.ask(v1alpha1.RunRequest{ID: id, Instance: &v1alpha1.RunObject{Name: instance}}.String()))
			}
			s.config.Catalog.Configure(databases, registry.Settings{Paused: true})
			ask("1", "db")
			s.await(`Pending(waiting: the blueprint "databases" is paused)`, s.messages)

			s.config.Catalog.Configure(databases, registry.Settings{})
			s.setClock(s.clock.Now().Add(time.Second))
			s.awaitCalls(1)
			ask("2", second.instance)
			s.await("Running() Pending("+second.want+")", s.messages)
			release()
			s.await("Succeeded() Succeeded()", s.messages)
		})
	}
}

func TestAnOperationIsNotReadyWithoutTheResourceThatItReads(t *testing.T) {
	s := prepare(t)
	s.create(forAll + `reads: [{id: login, child: login, apiVersion: v1, kind: Secret}]`)
	s.program.Nodes = nil
	s.replica()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonNoAccess)
	s.contains(asJSON(s.operation().Status), "the blueprint has no resource with this id")
}
