package cli

import (
	"net/http"

	"github.com/spf13/cobra"
)

// interruptible ends reads with the command. kubectl's libraries send them without a context, so no signal would end one that hangs.
type interruptible struct {
	next    http.RoundTripper
	command *cobra.Command
}

// RoundTrip implements http.RoundTripper.
func (t interruptible) RoundTrip(request *http.Request) (*http.Response, error) {
	if ctx := t.command.Context(); ctx != nil && request.Method == http.MethodGet && request.Context().Done() == nil {
		request = request.WithContext(ctx)
	}
	return t.next.RoundTrip(request)
}

// WrappedRoundTripper lets client-go cancel requests, and close idle connections.
func (t interruptible) WrappedRoundTripper() http.RoundTripper { return t.next }
