package remote

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// maxStatusBytes is the size of the largest object, which a Status may quote.
const maxStatusBytes = 3 << 20

// distrusting is a transport to a server that may be no API server.
type distrusting struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper. It drops the target of a redirect, to which client-go would send the token. It also drops the
// body of an error that is no Status, so that nobody can read other web servers through krop's messages.
func (t distrusting) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	response.Header.Del("Location")
	body, err := io.ReadAll(io.LimitReader(response.Body, maxStatusBytes))
	_ = response.Body.Close()
	if err != nil {
		return nil, err
	}
	if !isStatus(body) {
		body = nil
		response.Header.Set("Content-Type", "text/plain")
	}
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return response, nil
}

// WrappedRoundTripper lets client-go close idle connections.
func (t distrusting) WrappedRoundTripper() http.RoundTripper { return t.next }

// protobufPrefix begins what an API server sends in its binary encoding.
const protobufPrefix = "k8s\x00"

func isStatus(body []byte) bool {
	var status metav1.Status
	return bytes.HasPrefix(body, []byte(protobufPrefix)) || json.Unmarshal(body, &status) == nil && status.Kind == "Status"
}
