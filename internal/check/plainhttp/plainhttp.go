// Package plainhttp sends single requests for the checks of an installation. They cannot use client-go, which hides the headers of an
// answer, and repeats a request that gets 503.
package plainhttp

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/kcp"
)

// maxAnswerBytes is more than etcd stores of one object.
const maxAnswerBytes = 4 << 20

// Request is a GET without a body, unless its fields say otherwise.
type Request struct {
	Method, URL, ContentType, Body string
	// IsOfUser sends client-go's user agent instead of the client's own. krop redirects only the watches of clients that it knows.
	IsOfUser bool
}

// Send returns an answer with any code. The caller closes its body, which fails after maxAnswerBytes. The client decides about
// credentials and redirects. An error does not quote the URL, which may have a ticket.
func (r Request) Send(ctx context.Context, client *http.Client) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, r.URL, strings.NewReader(r.Body))
	if err != nil {
		return nil, withoutURL(err)
	}
	request.Header.Set("Accept", "application/json, */*")
	if r.IsOfUser {
		request.Header.Set("User-Agent", rest.DefaultKubernetesUserAgent())
	}
	if r.ContentType != "" {
		request.Header.Set("Content-Type", r.ContentType)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, withoutURL(err)
	}
	response.Body = http.MaxBytesReader(nil, response.Body, maxAnswerBytes)
	return response, nil
}

func withoutURL(err error) error {
	if failure, is := errors.AsType[*url.Error](err); is {
		return failure.Err
	}
	return err
}

// Headers is Send if the body does not count. The answer's body is closed.
func (r Request) Headers(ctx context.Context, client *http.Client) (*http.Response, error) {
	response, err := r.Send(ctx, client)
	if err == nil {
		_ = response.Body.Close()
	}
	return response, err
}

// IsSuccess is false for a redirect too.
func IsSuccess(response *http.Response) bool { return response.StatusCode < http.StatusMultipleChoices }

// IsServedByKrop says whether krop has marked an answer as its own.
func IsServedByKrop(response *http.Response) bool {
	return response.Header.Get(kcp.HeaderServedBy) != ""
}

// ReadStatus decodes the body of a failure. Proxies send no Status, so it starts with the answer's code and a message.
func ReadStatus(body io.Reader, code int, message string) metav1.Status {
	status := metav1.Status{Code: int32(code), Message: message}
	_ = json.NewDecoder(body).Decode(&status)
	return status
}
