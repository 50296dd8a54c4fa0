package functionclient

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"github.com/crossplane/function-sdk-go/proto/v1beta1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"k8s.io/client-go/util/keyutil"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
	"go.opendefense.cloud/krop/test/poll"
)

func runnerAt(t *testing.T, endpoint Endpoint) (*Runner, *engine.Call, *Connection) {
	connection := connect(t, endpoint, patient)
	return &Runner{Functions: Static{"a": connection}}, callOf(t, "a"), connection
}

type olderFunction struct {
	v1beta1.UnimplementedFunctionRunnerServiceServer
}

func (olderFunction) RunFunction(_ context.Context, in *v1beta1.RunFunctionRequest) (*v1beta1.RunFunctionResponse, error) {
	return &v1beta1.RunFunctionResponse{Desired: in.GetObserved()}, nil
}

func TestAFunctionWithOnlyV1beta1IsAskedForV1Once(t *testing.T) {
	var unknown atomic.Int32
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		unknown.Add(1)
		return status.Error(codes.Unimplemented, "unknown service")
	}))
	v1beta1.RegisterFunctionRunnerServiceServer(s, olderFunction{})
	runner, call, _ := runnerAt(t, Endpoint{Address: listen(t, s), Plaintext: true})
	for range 2 {
		equal(t, mustRun(t, runner, call).Status, map[string]any{"url": "x"})
	}
	equal(t, unknown.Load(), int32(1))
}

func TestAServerThatIsNoFunctionIsNamed(t *testing.T) {
	runner, call, _ := runnerAt(t, Endpoint{Address: listen(t, grpc.NewServer()), Plaintext: true})
	fails[*engine.UnavailableError](t, runner, call, "neither v1 nor v1beta1")
}

// selfSigned is a certificate that is its own authority, for both sides.
func selfSigned(t *testing.T, name string) (certificate, key []byte) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	succeeds(t, err)
	template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	succeeds(t, err)
	key, err = keyutil.MarshalPrivateKeyToPEM(private)
	succeeds(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key
}

func TestMutualTLS(t *testing.T) {
	serving, servingKey := selfSigned(t, "function.test")
	client, clientKey := selfSigned(t, "client.test")
	stranger, strangerKey := selfSigned(t, "function.test")
	pair, err := tls.X509KeyPair(serving, servingKey)
	succeeds(t, err)
	clients := x509.NewCertPool()
	clients.AppendCertsFromPEM(client)
	s := serve(t, answering(t, `{}`), grpc.Creds(credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert,
	})))
	right := Endpoint{Address: s.address, ServerName: "function.test", CA: serving, Certificate: client, Key: clientKey}

	for name, c := range map[string]struct {
		change func(*Endpoint)
		says   string
	}{
		"another authority": {func(e *Endpoint) { e.CA = stranger }, "TLS handshake"},
		"another name":      {func(e *Endpoint) { e.ServerName = "" }, "TLS handshake"},
		// With TLS 1.3, the server may close before the client has read its alert.
		"another client": {func(e *Endpoint) { e.Certificate, e.Key = stranger, strangerKey }, "unavailable"},
		"plaintext":      {func(e *Endpoint) { e.Plaintext = true }, "unavailable"},
	} {
		t.Run(name, func(t *testing.T) {
			wrong := right
			c.change(&wrong)
			runner, call, connection := runnerAt(t, wrong)
			fails[*engine.UnavailableError](t, runner, call, c.says)
			if connection.Probe(t.Context()) == nil || wrong.Equal(right) {
				t.Error("it passes for the right endpoint")
			}
		})
	}
	runner, call, connection := runnerAt(t, right)
	succeeds(t, connection.Probe(t.Context()))
	equal(t, len(s.requests()), 0)
	mustRun(t, runner, call)

	for _, broken := range []Endpoint{{Certificate: client, Key: clientKey}, {CA: serving, Certificate: client, Key: strangerKey}} {
		_, err := Connect(broken, nil)
		equal(t, ProblemOf(err).Reason, v1alpha1.ReasonCertificateRejected)
	}
}

func TestEachDialPassesTheAllowList(t *testing.T) {
	s := serve(t, answering(t, `{}`))
	list, err := dialer.Parse([]string{"allowed=" + s.address})
	succeeds(t, err)
	runner, call, connection := runnerAt(t, Endpoint{Address: s.address, Plaintext: true, Dial: list.For("other").DialContext})
	fails[*engine.UnavailableError](t, runner, call, "has not allowed its address")
	equal(t, ProblemOf(connection.Probe(t.Context())).Reason, v1alpha1.ReasonAddressNotAllowed)
	equal(t, len(s.requests()), 0)

	runner, call, _ = runnerAt(t, Endpoint{Address: s.address, Plaintext: true, Dial: list.For("allowed").DialContext})
	mustRun(t, runner, call)
}

func TestAFunctionThatIsDownIsUnavailableUntilItIsBack(t *testing.T) {
	first, second := serve(t, answering(t, `{}`)), serve(t, answering(t, `{}`))
	var behind atomic.Pointer[server]
	behind.Store(first)
	runner, call, _ := runnerAt(t, Endpoint{Address: first.address, Plaintext: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		if s := behind.Load(); s != nil {
			return new(net.Dialer).DialContext(ctx, network, s.address)
		}
		return nil, dialer.ErrUnreachable
	}})
	mustRun(t, runner, call)
	behind.Store(nil)
	first.grpc.Stop()
	for range 2 {
		down := failure[*engine.UnavailableError](t, runner, call, `step "a"`, `function "a"`, "can't be reached")
		equal(t, ProblemOf(down).Slow, false)
	}
	behind.Store(second)
	poll.Within(time.Minute).Succeeds(t, func() error {
		_, err := runner.Run(t.Context(), call)
		return err
	})
}

func TestTheTextOfAGRPCErrorIsOnlyForTheLog(t *testing.T) {
	runner, call := pipeline(t, serve(t, func(context.Context, *request) (*response, error) {
		return nil, status.Error(codes.Internal, "KeyError in /app/main.py")
	}))
	err := failure[*engine.UnavailableError](t, runner, call, "gRPC error Internal")
	if strings.Contains(err.Error(), "KeyError") || !strings.Contains(err.Cause.Error(), "KeyError") {
		t.Errorf("the consumer gets %q, and the log %q", err, err.Cause)
	}
}

func TestAnUnknownFunctionIsUnavailable(t *testing.T) {
	fails[*engine.UnavailableError](t, &Runner{Functions: Static{}}, callOf(t, "a"), `function "a"`)
}

// silent is a connection whose peer can vanish without closing it.
type silent struct {
	net.Conn
	gone *atomic.Bool
}

func (s silent) Write(data []byte) (int, error) {
	if s.gone.Load() {
		return len(data), nil
	}
	return s.Conn.Write(data)
}

func TestAProbeReplacesADeadConnection(t *testing.T) {
	t.Parallel()
	s := grpc.NewServer()
	fnv1.RegisterFunctionRunnerServiceServer(s, &server{})
	var latest atomic.Pointer[atomic.Bool]
	connection := connect(t, Endpoint{Address: listen(t, s), Plaintext: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		socket, err := new(net.Dialer).DialContext(ctx, network, address)
		latest.Store(new(atomic.Bool))
		return silent{socket, latest.Load()}, err
	}}, budget.Limits{budget.FunctionSeconds: 1})
	answers := func() error { return connection.Probe(t.Context()) }
	poll.Within(time.Minute).Succeeds(t, answers)
	latest.Load().Store(true)
	equal(t, ProblemOf(connection.Probe(t.Context())).Slow, true)
	poll.Within(time.Minute).Succeeds(t, answers)
}
