package setupcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/clients/certexpiry"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// Requests are plain HTTP, since client-go hides the headers of an answer, and repeats a request that gets 503.

// maxAnswerBytes is more than etcd stores of one object.
const maxAnswerBytes = 4 << 20

const rootWorkspace = "root"

// answer is the result of a request to kcp.
type answer struct {
	// code is zero if no answer has arrived.
	code int
	// servedByKrop says that krop has accepted the request as a shard's.
	servedByKrop bool
	// expiring are the certificates that krop warns of.
	expiring []certexpiry.Expiry
	body     []byte
	// err is nil for a success, and a StatusError for other answers.
	err error
}

func refuseRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func (a *attempt) send(ctx context.Context, method, workspace, path string, body []byte) answer {
	request, err := http.NewRequestWithContext(ctx, method, a.REST.Host+"/clusters/"+workspace+path, bytes.NewReader(body))
	if err != nil {
		return answer{err: err}
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", "application/json")
	response, err := a.http.Do(request)
	if err != nil {
		return answer{err: errors.Unwrap(err)} // without the long URL
	}
	defer func() { _ = response.Body.Close() }()
	got := answer{code: response.StatusCode, servedByKrop: response.Header.Get(kcp.HeaderServedBy) != ""}
	got.expiring = certexpiry.Announced(response.Header)
	if got.body, err = io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes)); err != nil {
		return answer{err: err}
	}
	if got.code >= http.StatusMultipleChoices {
		status := metav1.Status{Code: int32(got.code), Message: response.Status}
		_ = json.Unmarshal(got.body, &status) // proxies send no Status
		got.err = &apierrors.StatusError{ErrStatus: status}
	}
	return got
}

func decode[T any](got answer) (object T, err error) {
	if err = got.err; err == nil {
		err = json.Unmarshal(got.body, &object)
	}
	return object, err
}

func get[T any](ctx context.Context, a *attempt, workspace, path string) (T, error) {
	return decode[T](a.send(ctx, http.MethodGet, workspace, path, nil))
}

// review posts an object that kcp answers and does not store.
func review[T any](ctx context.Context, a *attempt, workspace, path string, question T) (T, error) {
	body, err := json.Marshal(question)
	if err != nil {
		return question, err
	}
	return decode[T](a.send(ctx, http.MethodPost, workspace, path, body))
}
