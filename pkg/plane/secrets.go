package plane

import (
	"io"
	"net/http"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// maxErrorBytes is far more than a Status takes.
const maxErrorBytes = 1 << 20

// secretHider takes the secrets of addresses out of kcp's errors, which krop logs and shows in conditions. kcp quotes the address of an
// endpoint slice when it rejects the slice, or can't reach it.
type secretHider struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (h secretHider) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := h.next.RoundTrip(request)
	if err != nil || response.StatusCode < http.StatusBadRequest {
		return response, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes))
	if err != nil {
		return nil, err
	}
	hidden := *response
	hidden.Body = io.NopCloser(strings.NewReader(wire.HideSecrets(string(body))))
	return &hidden, nil
}

// WrappedRoundTripper lets client-go close idle connections.
func (h secretHider) WrappedRoundTripper() http.RoundTripper { return h.next }
