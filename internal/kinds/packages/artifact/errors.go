package artifact

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

var (
	// ErrUnavailable says that the same request may succeed later.
	ErrUnavailable = errors.New("the registry is not available")
	// ErrDenied says that credentials are missing or wrong.
	ErrDenied = errors.New("the registry denies access")
	// ErrUntrusted says that the registry's certificate can't be verified.
	ErrUntrusted = errors.New("the registry's certificate is not trusted")
	// ErrPlaintext says that a connection would have no TLS.
	ErrPlaintext = errors.New("the registry, or a server that it refers to, doesn't use HTTPS")
	// ErrDamaged says that a package is not what its digest or its format says.
	ErrDamaged = errors.New("the package is damaged")
	// ErrUnsigned says that a package has no valid signature of the key.
	ErrUnsigned = errors.New("no valid signature of the key")

	errTooLarge  = errors.New("the registry's answer is too large")
	errReferral  = errors.New("the registry refers to a token server or a storage")
	errRedirects = errors.New("the registry redirects too often")
	errRejected  = errors.New("the registry rejects the request")
)

// maxQuoted is the length of a package's own text in a message.
const maxQuoted = 256

func damaged(how string) error { return fmt.Errorf("%w: %s", ErrDamaged, how) }

// quoted makes text of a package fit for a message.
func quoted(text string) string { return quote.Shorten(quote.Printable(text), maxQuoted) }

// connectError says which server was refused or can't be reached.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// withAddress adds host and port to an error of the dialer or a proxy. The rest of an address can hold tokens.
func withAddress(request *http.Request, err error) error {
	address := quote.Text(net.JoinHostPort(request.URL.Hostname(), cmp.Or(request.URL.Port(), "443")))
	if failed, is := errors.AsType[*net.OpError](err); is && failed.Op == "proxyconnect" { // the user's own proxy
		err = fmt.Errorf("%w: %w", &dialer.ProxyError{}, failed.Err)
	}
	switch {
	case errors.Is(err, dialer.ErrUnreachable):
		return connectError{fmt.Errorf("%w: %s: %w", ErrUnavailable, address, err)}
	case !errors.Is(err, dialer.ErrNotAllowed):
		return err
	case isPing(request):
		return connectError{fmt.Errorf("%s: %w", address, err)}
	default:
		return connectError{fmt.Errorf("%w at %s: %w", errReferral, address, err)}
	}
}

// explain replaces the error of a request. The library's own texts quote answers and addresses, which can hold tokens.
func explain(err error) error {
	if refused, is := errors.AsType[connectError](err); is {
		return refused
	}
	for _, own := range []error{errTooLarge, ErrPlaintext, errRedirects, context.Canceled} {
		if errors.Is(err, own) {
			return own
		}
	}
	answer, certificate, dial := (*transport.Error)(nil), (*tls.CertificateVerificationError)(nil), (*net.OpError)(nil)
	switch {
	case err == nil:
		return nil
	case errors.As(err, &answer):
		return explainAnswer(answer)
	case errors.As(err, &certificate):
		return fmt.Errorf("%w: %s", ErrUntrusted, quoted(certificate.Err.Error()))
	case errors.As(err, &tls.RecordHeaderError{}), errors.Is(err, http.ErrSchemeMismatch):
		return ErrPlaintext
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: it did not answer in time", ErrUnavailable)
	case errors.As(err, &dial) && dial.Op == "dial": // only without a guarded dialer
		return fmt.Errorf("%w: %w", ErrUnavailable, dial)
	case strings.Contains(err.Error(), "realm"): // the library has no type for this
		return errors.New("the registry names no token server that may be used: that needs HTTPS, and a name if its address is private")
	default:
		return fmt.Errorf("%w: the connection broke, or the answer was not that of a registry", ErrUnavailable)
	}
}

// explainAnswer quotes the reasons that keepOnlyReasons has left.
func explainAnswer(answer *transport.Error) error {
	code := answer.StatusCode
	status := fmt.Sprintf("%d %s", code, http.StatusText(code))
	var reasons []string
	for _, reason := range answer.Errors {
		reasons = append(reasons, reason.Message)
	}
	if said := quote.Text(strings.Join(reasons, "; ")); said != "" {
		status += ": " + said
	}
	switch {
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return deniedError{status, "check the credentials, and that the repository exists"}
	case code == http.StatusNotFound:
		return resolve.ErrNotFound
	case isOutage(code):
		return fmt.Errorf("%w (%s)", ErrUnavailable, status)
	default:
		return fmt.Errorf("%w (%s)", errRejected, status)
	}
}

func isOutage(code int) bool {
	return code == http.StatusRequestTimeout || code == http.StatusTooManyRequests || code >= http.StatusInternalServerError
}

// deniedError is ErrDenied with the registry's answer.
type deniedError struct{ status, advice string }

func (e deniedError) Error() string { return fmt.Sprintf("%v (%s): %s", ErrDenied, e.status, e.advice) }

func (e deniedError) Unwrap() error { return ErrDenied }
