package functionclient

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	// methodV1beta1 takes the same messages as v1. Older functions only serve this one.
	methodV1beta1 = "/apiextensions.fn.proto.v1beta1.FunctionRunnerService/RunFunction"
	// methodHealth is one that most functions don't serve. Their refusal proves that they answer.
	methodHealth = "/grpc.health.v1.Health/Check"
	// maxHeaderBytes bounds the headers of an answer, which have the message of a gRPC error.
	maxHeaderBytes = 64 << 10
)

// reconnect finds a function that is back within a second. Until then, calls fail at once.
var reconnect = backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second}

// Endpoint says how to reach a function.
type Endpoint struct {
	// Address is host:port.
	Address string
	// ServerName is the name in the function's certificate. By default, it is the host of Address.
	ServerName string
	// Plaintext turns TLS off.
	Plaintext bool
	// CA verifies the function. Certificate and Key are the client's. All are PEM.
	CA, Certificate, Key []byte
	// Dial opens each connection. Nil allows any address.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Report gets the error of a call for an instance, in words for the provider. It must not block. May be nil.
	Report func(message string)
}

// Equal compares all fields but Dial and Report.
func (e Endpoint) Equal(other Endpoint) bool {
	return e.Address == other.Address && e.ServerName == other.ServerName && e.Plaintext == other.Plaintext &&
		bytes.Equal(e.CA, other.CA) && bytes.Equal(e.Certificate, other.Certificate) && bytes.Equal(e.Key, other.Key)
}

func (e Endpoint) credentials() (credentials.TransportCredentials, error) {
	if e.Plaintext {
		return insecure.NewCredentials(), nil
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(e.CA) {
		return nil, &Problem{Reason: v1alpha1.ReasonCertificateRejected, Message: "ca.crt has no certificate in PEM"}
	}
	pair, err := tls.X509KeyPair(e.Certificate, e.Key)
	if err != nil {
		return nil, &Problem{Reason: v1alpha1.ReasonCertificateRejected, Message: "tls.crt and tls.key are not a certificate and its key in PEM"}
	}
	return credentials.NewTLS(&tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: e.ServerName, RootCAs: authorities, Certificates: []tls.Certificate{pair},
	}), nil
}

// Problem says why a function can't be called now. A later call may succeed.
type Problem struct {
	// Reason is that of the Function's condition Ready.
	Reason string
	// Message says nothing about krop's network.
	Message string
	// Detail is only for the provider: the function's own words as one bounded line, or the address that was refused. May be empty.
	Detail string
	// wholeDetail is Detail before it was truncated, which may cut a secret in two.
	wholeDetail string
	// Slow says that the function has used up its time.
	Slow bool
	// Cause is for the log; may be nil. It is not wrapped, so that nobody takes it for an error of a child.
	Cause error
}

// Error is the message.
func (p *Problem) Error() string { return p.Message }

// ProblemOf returns the Problem that an error is. It is nil for nil.
func ProblemOf(err error) *Problem {
	if problem, ok := errors.AsType[*Problem](err); ok || err == nil {
		return problem
	}
	return unreachable("it can't be reached", err)
}

func unreachable(message string, cause error) *Problem {
	return &Problem{Reason: v1alpha1.ReasonFunctionUnreachable, Message: message, Cause: cause}
}

func (p *Problem) with(detail string) *Problem {
	p.Detail, p.wholeDetail = text(detail), detail
	return p
}

// Connection is the connection to one function. It connects when it is used, and again after each failure. Safe for concurrent use.
type Connection struct {
	id       uint64 // tells the answers of connections apart in the cache
	endpoint Endpoint
	limits   budget.Limits
	client   *grpc.ClientConn
	breaker  breaker
	isBeta   atomic.Bool
	lastDial atomic.Pointer[dialed]
}

type dialed struct {
	socket net.Conn
	err    error
}

var lastConnectionID atomic.Uint64

// Connect makes a connection, which has to be closed. It doesn't dial yet. The error is a *Problem.
func Connect(endpoint Endpoint, limits budget.Limits) (*Connection, error) {
	transport, err := endpoint.credentials()
	if err != nil {
		return nil, err
	}
	if endpoint.Dial == nil {
		endpoint.Dial = new(net.Dialer).DialContext
	}
	c := &Connection{id: lastConnectionID.Add(1), endpoint: endpoint, limits: limits}
	// With passthrough, gRPC resolves nothing itself, and no address can choose another scheme.
	c.client, err = grpc.NewClient("passthrough:///"+endpoint.Address,
		grpc.WithContextDialer(c.dial), grpc.WithNoProxy(), grpc.WithTransportCredentials(transport), grpc.WithUserAgent("krop"),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: c.timeout()}),
		grpc.WithMaxHeaderListSize(maxHeaderBytes), grpc.WithStatsHandler(trailers{}),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(encoded{}), grpc.MaxCallRecvMsgSize(limits.Of(budget.FunctionBytes))))
	if err != nil {
		return nil, unreachable("its address is not host:port", err)
	}
	return c, nil
}

// Close ends all calls.
func (c *Connection) Close() { _ = c.client.Close() } // fails only if it is closed already

func (c *Connection) timeout() time.Duration {
	return time.Duration(c.limits.Of(budget.FunctionSeconds)) * time.Second
}

func (c *Connection) dial(ctx context.Context, _ string) (net.Conn, error) {
	if last := c.lastDial.Load(); last != nil && last.err != nil { // the dialer would log each attempt
		ctx = klog.NewContext(ctx, klog.Background().V(2))
	}
	socket, err := c.endpoint.Dial(ctx, "tcp", c.endpoint.Address)
	c.lastDial.Store(&dialed{socket, err})
	return socket, err
}

// Probe checks that the function answers, without running it. The error is a *Problem for the provider.
func (c *Connection) Probe(ctx context.Context) error {
	calling, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	err := c.invoke(calling, methodHealth, new([]byte), new([]byte))
	switch status.Code(err) {
	case codes.OK, codes.Unimplemented:
		return nil
	case codes.DeadlineExceeded:
		// The peer may have vanished without closing. TCP would take minutes to notice.
		if last := c.lastDial.Load(); ctx.Err() == nil && last != nil && last.err == nil {
			_ = last.socket.Close() // gRPC may have closed it
		}
	}
	problem := ProblemOf(c.describe(ctx, err))
	if problem.Reason == v1alpha1.ReasonAddressNotAllowed { // other details can differ each time, and a condition must not
		problem.Message, problem.Detail = ForProvider(problem), ""
	}
	return problem
}

// call sends an encoded request, and returns the encoded answer. The error is a *Problem, unless the call can never succeed.
func (c *Connection) call(ctx context.Context, request []byte) (answer []byte, _ error) {
	calling, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	isBeta := c.isBeta.Load()
	err := c.invoke(calling, method(isBeta), &request, &answer)
	if status.Code(err) == codes.Unimplemented {
		if err = c.invoke(calling, method(!isBeta), &request, &answer); err == nil {
			c.isBeta.Store(!isBeta)
		}
	}
	return answer, c.describe(ctx, err)
}

func method(isBeta bool) string {
	if isBeta {
		return methodV1beta1
	}
	return fnv1.FunctionRunnerService_RunFunction_FullMethodName
}

// describe puts an error of gRPC into words for tenants. gRPC tells some causes apart only in its messages.
func (c *Connection) describe(ctx context.Context, err error) error {
	answered, isAnswered := errors.AsType[answeredError](err)
	if isAnswered {
		err = answered.error
	}
	said, last := status.Convert(err), c.lastDial.Load()
	switch code := said.Code(); {
	case err == nil:
		return nil
	case code == codes.Canceled, hasEnded(ctx):
		return unreachable("the call was ended before it had answered", err)
	case code == codes.DeadlineExceeded:
		problem := unreachable(fmt.Sprintf("it has not answered within %s (--%s)", c.timeout(), budget.FunctionSeconds.Name), err)
		problem.Slow = true
		return problem
	case code == codes.ResourceExhausted && strings.Contains(said.Message(), "larger than max"):
		return fmt.Errorf("its answer is too large, or the request is too large for it: %w", c.limits.More(budget.FunctionBytes))
	case code == codes.Unimplemented:
		return unreachable("it serves neither v1 nor v1beta1 of the function protocol", err)
	case isAnswered:
		return unreachable(fmt.Sprintf("it answers with the gRPC error %s", code), err).with(said.Message())
	case code != codes.Unavailable:
		return unreachable(fmt.Sprintf("it answers with the gRPC error %s", code), err)
	case last != nil && errors.Is(last.err, dialer.ErrNotAllowed):
		return &Problem{Reason: v1alpha1.ReasonAddressNotAllowed, Message: "krop's administrator has not allowed its address", Detail: text(c.endpoint.Address), Cause: err}
	case strings.Contains(said.Message(), "tls: "):
		_, why, _ := strings.Cut(said.Message(), "tls: ")
		return unreachable("the TLS handshake with it fails", err).with(strings.TrimSuffix(why, `"`))
	default:
		return unreachable("it can't be reached", err)
	}
}

// hasEnded also counts a deadline that the function has noticed first.
func hasEnded(ctx context.Context) bool {
	deadline, has := ctx.Deadline()
	return ctx.Err() != nil || has && !time.Now().Before(deadline)
}

// encoded is a gRPC codec for messages that are encoded already. They are hashed, measured and cached in that form.
type encoded struct{}

func (encoded) Name() string { return "proto" }

func (encoded) Marshal(message any) ([]byte, error) { return *message.(*[]byte), nil }

func (encoded) Unmarshal(data []byte, message any) error {
	*message.(*[]byte) = bytes.Clone(data)
	return nil
}
