package ui

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
)

var (
	errNoAnswer = errors.New("no answer within " + patience.String())
	// errGone follows the name of an object.
	errGone = errors.New("does not exist")
)

// staleError comes with objects that may be out of date.
type staleError struct {
	cause error
	// since is when they were last known to be current.
	since time.Time
}

func (e *staleError) Error() string { return e.cause.Error() }
func (e *staleError) Unwrap() error { return e.cause }

// problem says why the page has no value, or no newer one.
type problem struct {
	Message string `json:"message"`
	// Detail is the error itself, if Message has other words.
	Detail string `json:"detail,omitempty"`
	// Since is when the value was last known to be current. Without it, the page goes by when it last heard that.
	Since time.Time `json:"since,omitzero"`
	// Partial says that the value is current, and lacks a part.
	Partial bool `json:"partial,omitempty"`
	// Gone says that the object does not exist, so that the page drops what it has of it.
	Gone bool `json:"gone,omitempty"`
}

// problemOf describes an error, which may have come with a value.
func problemOf(err error, hasValue bool) problem {
	out := problem{Message: err.Error(), Partial: hasValue, Gone: errors.Is(err, errGone)}
	if words := outageIn(err); words != "" {
		out.Message, out.Detail = words, err.Error()
	}
	if stale, is := errors.AsType[*staleError](err); is {
		out.Since, out.Partial = stale.since, false
	}
	return out
}

// text is for places that have room for one paragraph.
func (p problem) text() string {
	if p.Detail == "" {
		return p.Message
	}
	return p.Message + " (" + p.Detail + ")"
}

// outageIn is empty for an error that says enough by itself.
func outageIn(err error) string {
	_, isOfConnection := errors.AsType[*url.Error](err)
	switch {
	case errors.Is(err, errNoAnswer), errors.Is(err, context.DeadlineExceeded), utilnet.IsTimeout(err), apierrors.IsTimeout(err):
		return "The server does not answer."
	case isOfConnection:
		return "The server cannot be reached."
	case apierrors.IsUnauthorized(err):
		return "The server does not accept the credentials of your kubeconfig."
	case codeOf(err) >= http.StatusInternalServerError:
		return "The server is not available."
	default:
		return ""
	}
}

// codeOf is 0 unless the error is a server's answer.
func codeOf(err error) int32 {
	if status, is := errors.AsType[*apierrors.StatusError](err); is {
		return status.ErrStatus.Code
	}
	return 0
}
