// Package jobs starts an exposed CronJob now, or repeats an exposed Job that has failed, when a consumer asks for that.
package jobs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

// requestTimeout ends before the server's own limit, so that the answer can name what was started.
const requestTimeout = 30 * time.Second

// Statuses changes stored instances.
type Statuses interface {
	// EditStatus stores what edit makes of the status of the instance as it is now. It may call edit several times, and returns its error.
	EditStatus(ctx context.Context, of *exposed.Instance, edit func(*unstructured.Unstructured) error) error
}

// Starter starts Jobs. The caller has authorized the user. Safe for concurrent use.
type Starter struct {
	Finder   exposed.Finder
	Statuses Statuses
	Events   exposed.Recorder
}

// Request names one exposed resource.
type Request struct {
	Key v1alpha1.InstanceKey
	// Resource may be empty if only one exposes run.
	Resource string
	// User is empty if kcp does not say who asks.
	User string
}

// Start starts each child of the resource that it can. It fails if that is none, and otherwise warns of the others. Errors are for the
// consumer.
func (s *Starter) Start(ctx context.Context, request Request) (runs wire.Runs, _ error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := s.Finder.Find(ctx, exposed.Query{Key: request.Key, Exposure: v1alpha1.ExposeRun, Resource: request.Resource})
	if err != nil {
		return runs, err
	}
	if err := found.CheckOneResource(); err != nil {
		return runs, err
	}
	var failures []error
	for _, child := range found.FirstChildren(ctx) {
		job, err := s.start(ctx, found.Query, child)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		runs.Jobs = append(runs.Jobs, job)
		found.Record(ctx, s.Events, deedOf(request.User, child, job))
	}
	if len(runs.Jobs) == 0 {
		return runs, append(failures, errAbsent)[0]
	}
	for _, failure := range failures {
		warning.AddWarning(ctx, "", failure.Error())
	}
	return runs, nil
}

var errAbsent error = apierrors.NewBadRequest("the exposed CronJob or Job does not exist now: krop why says what the instance waits for")

func (s *Starter) start(ctx context.Context, query exposed.Query, child exposed.Child) (wire.StartedJob, error) {
	job := wire.StartedJob{Resource: child.Path, Name: child.Name}
	if child.Of.Paused != "" {
		return job, conflict("krop starts no Job now: the instance is " + child.Of.Paused)
	}
	var err error
	switch (schema.GroupKind{Group: child.GVR().Group, Kind: child.Kind}) {
	case workloads.CronJob:
		job.Name, err = s.instantiate(ctx, query, child)
	case workloads.Job:
		job.IsRepeat = true
		err = s.repeat(ctx, child)
	default:
		err = errAbsent
	}
	return job, err
}

// repeat leaves the replacement to the instance's next pass, which asks the rule of deletion and survives a crash.
func (s *Starter) repeat(ctx context.Context, child exposed.Child) error {
	err := s.Statuses.EditStatus(ctx, child.Of, func(instance *unstructured.Unstructured) error { return engine.RequestRepeat(instance, child.Key()) })
	if errors.Is(err, engine.ErrNotFailed) || errors.Is(err, engine.ErrRunKept) {
		return conflict(fmt.Sprintf("the Job %s %v", child.Name, err))
	}
	return err
}

func deedOf(user string, child exposed.Child, job wire.StartedJob) exposed.Deed {
	text := "has started the Job " + job.Name
	if job.IsRepeat {
		text = "has asked to repeat the Job " + job.Name
	}
	return exposed.Deed{User: user, Child: child, Reason: v1alpha1.ReasonRunRequested, Text: text}
}

func conflict(message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: http.StatusConflict, Reason: metav1.StatusReasonConflict, Message: message}}
}
