package functionclient

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

func TestOnlyTheProviderSeesAFunctionsOwnWords(t *testing.T) {
	for _, code := range []codes.Code{codes.Unknown, codes.Unavailable} {
		s := serve(t, func(context.Context, *request) (*response, error) {
			return nil, status.Error(code, "no module\x1bjsn\n"+strings.Repeat("x", 30_000))
		})
		var reported string
		connection := connect(t, Endpoint{Address: s.address, Plaintext: true, Report: func(message string) { reported = message }}, patient)
		err := failure[*engine.UnavailableError](t, &Runner{Functions: Static{"a": connection}, Limits: patient}, callOf(t, "a"), code.String())
		if strings.Contains(err.Error(), "jsn") || !strings.Contains(reported, "App shop in consumer") {
			t.Errorf("the consumer sees %.200q, and the provider %.200q", err, reported)
		}
		for _, seen := range []string{ForProvider(err), reported} {
			if !strings.Contains(seen, ": no module jsn x") || len(seen) > 5000 {
				t.Errorf("the provider sees %d bytes: %.200q", len(seen), seen)
			}
		}
	}
}

func TestTheProviderSeesARefusedAddressButNotKropsNetwork(t *testing.T) {
	for cause, want := range map[error]string{dialer.ErrNotAllowed: "its address: 127.0.0.1:9443", errors.New("no route from 10.0.0.1"): "it can't be reached"} {
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, cause }
		connection := connect(t, Endpoint{Address: "127.0.0.1:9443", Plaintext: true, Dial: refuse}, patient)
		err := failure[*engine.UnavailableError](t, &Runner{Functions: Static{"a": connection}, Limits: patient}, callOf(t, "a"))
		if probed := connection.Probe(t.Context()); !strings.HasSuffix(ForProvider(err), want) || !strings.HasSuffix(probed.Error(), want) {
			t.Errorf("got %q and %q, want %q", ForProvider(err), probed, want)
		}
	}
}
