package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed"
)

// requestTimeout is longer than most faults, and short enough to have several requests in a round that hang.
const requestTimeout = 10 * time.Second

// client sends each request once. client-go repeats what is answered with 429 or 503, and a create that is repeated after
// it has succeeded looks like one that came too late.
type client struct {
	http    *http.Client
	url     string
	timeout time.Duration
}

func newClient(bed *testbed.Bed, user testbed.User) (*client, error) {
	config, err := bed.Config(user)
	if err != nil {
		return nil, err
	}
	sender, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("client of %s: %w", user, err)
	}
	return &client{http: sender, url: strings.TrimSuffix(config.Host, "/"), timeout: requestTimeout}, nil
}

// outcome is what is known of a request.
type outcome string

const (
	// done is a success.
	done outcome = "done"
	// rejected requests have had no effect.
	rejected outcome = "rejected"
	// unknown is everything else, such as a timeout, 502 or 503: the request may have had its effect, or will.
	unknown outcome = "unknown"
)

// answer is what came back for one request.
type answer struct {
	outcome
	// code of the response; 0 if there was none.
	code int
	// object of a success.
	object *unstructured.Unstructured
	// err describes everything but a success. It is an *answerError if a server has answered.
	err error
}

// answerError is the Status of a server.
type answerError struct{ metav1.Status }

func (e *answerError) Error() string { return fmt.Sprintf("%d %s: %s", e.Code, e.Reason, e.Message) }

// names says whether the answer is about this object, and not about its namespace or a child.
func (a answer) names(reason metav1.StatusReason, resource, name string) bool {
	var failed *answerError
	return a.looked() && errors.As(a.err, &failed) && failed.Reason == reason &&
		failed.Details != nil && failed.Details.Name == name && failed.Details.Kind == resource
}

// looked says whether somebody has looked at the request: not if nobody listens, or if the kind, its version or the workspace isn't
// served at the moment.
func (a answer) looked() bool {
	var failed *answerError
	if !errors.As(a.err, &failed) {
		return a.outcome != rejected
	}
	return failed.Code != http.StatusNotFound || failed.Details != nil && failed.Details.Name != "" && failed.Details.Kind != "workspaces" &&
		!apierrors.HasStatusCause(&apierrors.StatusError{ErrStatus: failed.Status}, metav1.CauseTypeUnexpectedServerResponse)
}

// missing says whether the object does not exist. A kcp that starts answers 404 for all objects of a kind that it doesn't serve yet.
func (a answer) missing() bool { return a.code == http.StatusNotFound && a.looked() }

// send sends a request. The body, if any, is sent as JSON of the content type, which is that of patches too.
func (c *client) send(ctx context.Context, method, path string, contentType types.PatchType, body any) answer {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return answer{outcome: rejected, err: err}
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, &content)
	if err != nil {
		return answer{outcome: rejected, err: err}
	}
	request.Header.Set("Accept", jsonType)
	request.Header.Set("Content-Type", string(contentType))
	response, err := c.http.Do(request)
	if err != nil {
		return answer{outcome: unsentOrUnknown(err), err: err}
	}
	defer func() { _ = response.Body.Close() }()
	return answered(response)
}

const (
	jsonType   = "application/json"
	mergePatch = types.MergePatchType
	// applyPatch is server-side apply. JSON is YAML.
	applyPatch = types.ApplyYAMLPatchType
)

// unsentOrUnknown is rejected if there was nobody to send the request to.
func unsentOrUnknown(err error) outcome {
	var network *net.OpError
	if errors.As(err, &network) && network.Op == "dial" {
		return rejected
	}
	return unknown
}

// answered reads a response.
func answered(response *http.Response) answer {
	content, err := io.ReadAll(response.Body)
	a := answer{code: response.StatusCode, outcome: outcomeOf(response.StatusCode), err: err}
	if err != nil {
		a.outcome = unknown
		return a
	}
	if a.outcome == done {
		a.object = &unstructured.Unstructured{}
		if a.err = a.object.UnmarshalJSON(content); a.err != nil {
			a.outcome = unknown
		}
		return a
	}
	failed := &answerError{}
	if json.Unmarshal(content, &failed.Status) != nil || failed.Message == "" {
		failed.Message = strings.TrimSpace(string(content))
	}
	failed.Code = int32(response.StatusCode)
	a.err = failed
	return a
}

func outcomeOf(code int) outcome {
	switch {
	case code < http.StatusMultipleChoices:
		return done
	case code < http.StatusInternalServerError:
		return rejected
	default:
		return unknown
	}
}

// get reads an object or a list.
func (c *client) get(ctx context.Context, path string) answer {
	return c.send(ctx, http.MethodGet, path, jsonType, nil)
}

// list reads the items of a list.
func (c *client) list(ctx context.Context, path string) ([]unstructured.Unstructured, error) {
	a := c.get(ctx, path)
	if a.err != nil {
		return nil, fmt.Errorf("GET %s: %w", path, a.err)
	}
	list, err := a.object.ToList()
	if err != nil {
		return nil, fmt.Errorf("GET %s: %w", path, err)
	}
	return list.Items, nil
}

// delete asks for an object's deletion, and says what is wrong unless it is gone.
func (c *client) delete(ctx context.Context, path string) error {
	a := c.send(ctx, http.MethodDelete, path, jsonType, nil)
	if a.missing() || a.code == http.StatusNotFound && strings.Contains(path, "/workspaces/") { // a kcp that starts finds no workspace yet
		return nil
	}
	if a.err != nil {
		return fmt.Errorf("DELETE %s: %w", path, a.err)
	}
	return fmt.Errorf("%s is still there", path)
}
