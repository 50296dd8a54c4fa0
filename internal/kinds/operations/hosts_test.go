package operations

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

const jobsOnHost = "writes: [{target: host, host: eu, apiVersion: batch/v1, kind: Job, namespace: NS, wait: true}], "

// oneHost leads to the test's kube-apiserver unless it has a problem.
type oneHost struct {
	connection *plane.HostConnection
	problem    atomic.Pointer[error]
}

func (h *oneHost) Connection(_ context.Context, key v1alpha1.HostKey) (*plane.HostConnection, error) {
	if problem := h.problem.Load(); problem != nil {
		return nil, &plane.HostError{Host: key, Cause: *problem}
	}
	return h.connection, nil
}

func (h *oneHost) Await(context.Context, v1alpha1.HostKey) *plane.HostConnection { return h.connection }

func prepareWithHost(t *testing.T) (*setup, *oneHost) {
	s, host := prepare(t), &oneHost{}
	identity, err := plane.IdentifyHost(s.ctx, discovery.NewDiscoveryClientForConfigOrDie(server.Admin).RESTClient(), "")
	s.must(err)
	host.connection, err = s.config.Planes.ConnectHost(server.Admin, v1alpha1.HostSpec{Identity: identity})
	s.must(err)
	s.Cleanup(host.connection.Close)
	s.config.Planes = s.config.Planes.WithHosts(host)
	s.controller.Planes = s.config.Planes
	return s, host
}

func TestARunWhoseHostIsDownOutlastsItsDeadline(t *testing.T) {
	for name, then := range map[string]struct {
		problem        *error
		state, message string
		jobs           int
	}{
		"unfinished": {nil, "Failed", "(host eu) has not finished", 0},
		"completed":  {nil, "Succeeded", "", 1},
		"given up":   {&plane.ErrHostGone, "Failed", "it was given up", 1},
	} {
		t.Run(name, func(t *testing.T) {
			s, host := prepareWithHost(t)
			stop := s.replica()
			s.answers(returning(job))
			s.create(jobsOnHost)
			s.awaitJobs(1)
			stop()
			host.problem.Store(new(errors.New("it is down")))
			s.editRun(func(status *v1alpha1.OperationRunStatus) { status.Deadline = new(metav1.Now()) })
			s.replica()
			s.await("true", func() string {
				return fmt.Sprint(strings.Contains(s.messages(), `the Host "eu" can't be used: it is down`))
			})
			if s.equal(s.states(), "Running"); then.state == "Succeeded" {
				s.completeJobs()
			}
			host.problem.Store(then.problem)
			s.await(then.state, s.states)
			s.contains(s.messages(), then.message)
			s.equal(len(s.objects(jobs)), then.jobs)
		})
	}
}

func TestARunIsNotRetriedOnAHostThatWasGivenUp(t *testing.T) {
	s, host := prepareWithHost(t)
	s.replica()
	s.answers(returning(job))
	s.create(jobsOnHost)
	s.awaitJobs(1)
	host.problem.Store(&plane.ErrHostGone)
	s.await("Failed", s.states)
	s.equal(s.runs()[0].Status.Attempts, int32(1))
}

func TestAnOperationIsNotReadyWithoutItsHost(t *testing.T) {
	s, _ := prepareWithHost(t)
	s.replica()
	s.create(onRequest + jobsOnHost)
	s.equal(s.messageOf(v1alpha1.ConditionReady), `this workspace has no Host "eu"`)
	s.must(s.config.StoredHosts.Create(s.ctx, s.parse(fmt.Sprintf(
		"{apiVersion: %s, kind: Host, metadata: {name: eu, annotations: {kcp.io/cluster: %s}}, spec: {kubeconfigSecretRef: {namespace: a, name: a}}}", v1alpha1.GroupVersion, provider))))
	s.probed(s.config.StoredHosts, "eu", metav1.ConditionTrue, "")
	s.awaitPass()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonSuspended)
	s.probed(s.config.StoredHosts, "eu", metav1.ConditionFalse, "connection refused")
	s.awaitPass()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonHostNotReady)
	s.contains(s.messageOf(v1alpha1.ConditionReady), "connection refused")
}
