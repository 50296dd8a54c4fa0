package kubeconfig

import (
	"errors"
	"net/http"
)

// ErrRejected is the error of a request that a server has answered with 401.
var ErrRejected = errors.New("the server rejects krop's credentials (401 Unauthorized): renew them")

// WithoutUnauthorized turns 401 into ErrRejected. krop passes a Status of another server on to its users, who would be told to
// log in. This way, all callers treat the server as one that can't be reached.
func WithoutUnauthorized(next http.RoundTripper) http.RoundTripper { return withoutUnauthorized{next} }

type withoutUnauthorized struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (w withoutUnauthorized) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(request)
	if err == nil && response.StatusCode == http.StatusUnauthorized {
		_ = response.Body.Close()
		return nil, ErrRejected
	}
	return response, err
}
