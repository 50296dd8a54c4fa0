package setupcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/check/plainhttp"
	"go.opendefense.cloud/krop/pkg/transport/certexpiry"
)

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
	request := plainhttp.Request{Method: method, URL: a.REST.Host + "/clusters/" + workspace + path, ContentType: "application/json", Body: string(body)}
	response, err := request.Send(ctx, a.http)
	if err != nil {
		return answer{err: err}
	}
	defer response.Body.Close()
	got := answer{code: response.StatusCode, servedByKrop: plainhttp.IsServedByKrop(response), expiring: certexpiry.Announced(response.Header)}
	if got.body, err = io.ReadAll(response.Body); err != nil {
		return answer{err: err}
	}
	if !plainhttp.IsSuccess(response) {
		got.err = &apierrors.StatusError{ErrStatus: plainhttp.ReadStatus(bytes.NewReader(got.body), got.code, response.Status)}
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
