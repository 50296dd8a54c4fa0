package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/check/plainhttp"
)

// requestTimeout is more than krop takes to compose, and less than the minute for which kcp waits for a krop that hangs.
const requestTimeout = 45 * time.Second

// server is an address of kcp. Only it gets the user's credentials: a redirected watch has a ticket instead.
type server struct {
	address         *url.URL
	user, anonymous http.RoundTripper
}

func newServer(config *rest.Config) (*server, error) {
	address, err := url.Parse(config.Host)
	if err != nil {
		return nil, err
	}
	user, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	anonymous, err := rest.TransportFor(rest.AnonymousClientConfig(config))
	return &server{address: address, user: user, anonymous: anonymous}, err
}

// RoundTrip implements http.RoundTripper.
func (s *server) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Scheme == s.address.Scheme && request.URL.Host == s.address.Host {
		return s.user.RoundTrip(request)
	}
	return s.anonymous.RoundTrip(request)
}

// resource is a collection, or an object in it.
type resource struct {
	server *server
	path   string
	// isKrops makes each answer of another server an unservedError, so that kcp's 404 never counts as an absent instance.
	isKrops bool
}

func (s *server) resource(workspace, path string) resource {
	return resource{server: s, path: "/clusters/" + workspace + path}
}

func (s *server) kropsResource(workspace, path string) resource {
	r := s.resource(workspace, path)
	r.isKrops = true
	return r
}

// named is an object of a collection, or a subresource of an object.
func (r resource) named(name string) resource {
	r.path += "/" + name
	return r
}

// dryRun is a collection whose writes store nothing.
func (r resource) dryRun() resource {
	r.path += "?dryRun=All"
	return r
}

// Create accepts an object that exists: the answer to an earlier attempt may have been lost.
func (r resource) Create(ctx context.Context, manifest string) error {
	err := discard(r.send(ctx, http.MethodPost, "application/yaml", manifest))
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// Patch sends a merge patch.
func (r resource) Patch(ctx context.Context, patch string) error {
	return discard(r.send(ctx, http.MethodPatch, string(types.MergePatchType), patch))
}

// Delete accepts an object that is gone. preconditions may be nil.
func (r resource) Delete(ctx context.Context, preconditions *metav1.Preconditions) error {
	options, err := json.Marshal(metav1.DeleteOptions{Preconditions: preconditions})
	if err != nil {
		return err
	}
	err = discard(r.send(ctx, http.MethodDelete, "application/json", string(options)))
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// Watch returns the stream of the events after a version.
func (r resource) Watch(ctx context.Context, version string) (io.ReadCloser, error) {
	r.path += "?watch=true&resourceVersion=" + url.QueryEscape(version)
	return r.open(ctx)
}

func (r resource) open(ctx context.Context) (io.ReadCloser, error) {
	return r.send(ctx, http.MethodGet, "", "")
}

func get[T readable](ctx context.Context, r resource) (object T, err error) {
	body, err := r.open(ctx)
	if err != nil {
		return object, err
	}
	defer body.Close()
	err = json.NewDecoder(body).Decode(&object)
	return object, err
}

// checkAbsent returns ifPresent for an object that exists.
func (r resource) checkAbsent(ctx context.Context, ifPresent error) error {
	return wantError(discard(r.open(ctx)), apierrors.IsNotFound, ifPresent)
}

// checkGone is pending while an object exists.
func (r resource) checkGone(ctx context.Context, what string) error {
	return r.checkAbsent(ctx, pending(errors.New(what+" still exists")))
}

// wantError turns the result of a request that has to fail into that of a check.
func wantError(err error, isWanted func(error) bool, ifSuccess error) error {
	switch {
	case err == nil:
		return ifSuccess
	case isWanted(err):
		return nil
	default:
		return err
	}
}

func discard(body io.ReadCloser, err error) error {
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.Copy(io.Discard, body) // an answer that is cut off counts as a failure
	return err
}

// send follows redirects, and returns the body of a success.
func (r resource) send(ctx context.Context, method, contentType, body string) (io.ReadCloser, error) {
	request := plainhttp.Request{Method: method, URL: r.server.address.String() + r.path, ContentType: contentType, Body: body, IsOfUser: true}
	response, err := request.Send(ctx, &http.Client{Transport: r.server, Timeout: requestTimeout})
	if err != nil {
		return nil, err
	}
	if err := r.errorIn(response); err != nil {
		response.Body.Close()
		return nil, err
	}
	return response.Body, nil
}

func (r resource) errorIn(response *http.Response) error {
	status := metav1.Status{Code: int32(response.StatusCode), Message: http.StatusText(response.StatusCode)}
	isSuccess := plainhttp.IsSuccess(response)
	if !isSuccess {
		status = plainhttp.ReadStatus(response.Body, response.StatusCode, status.Message)
	}
	isRedirected := response.Request.Response != nil // krop marks only its answers to shards
	if r.isKrops && !isRedirected && !plainhttp.IsServedByKrop(response) {
		return unservedError{status}
	}
	if isSuccess {
		return nil
	}
	return &apierrors.StatusError{ErrStatus: status}
}

// unservedError is an answer for one of krop's kinds that krop has not marked as served. It is no APIStatus on purpose.
type unservedError struct{ status metav1.Status }

func (e unservedError) Error() string {
	return fmt.Sprintf("krop has not served the request, and kcp answers %d: %s", e.status.Code, e.status.Message)
}
