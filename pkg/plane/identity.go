package plane

import (
	"net/http"
	"strings"

	"k8s.io/client-go/rest"
)

// userAgent names krop in the audit logs of the planes.
const userAgent = "krop"

// KcpUser is identity for krop's user in kcp. A /clusters/... in its host is cut off.
func KcpUser(config *rest.Config) (*rest.Config, error) {
	user, err := identity(config)
	if err != nil {
		return nil, err
	}
	user.Wrap(func(next http.RoundTripper) http.RoundTripper { return secretHider{next} })
	server, _, _ := strings.Cut(user.Host, "/clusters/")
	return at(user, server), nil
}

// identity has the credentials of config, by which krop is one of its users. Rate limits of the client are off: krop's own
// in-flight limits bound what reaches it, and the server knows best what it can bear. client-go shares connections among all
// clients with the same credentials.
func identity(config *rest.Config) (*rest.Config, error) {
	own := rest.CopyConfig(config)
	own.QPS, own.Burst, own.RateLimiter = -1, 0, nil
	own.UserAgent = userAgent
	own.WarningHandler = rest.NoWarnings{}
	base, _, err := rest.DefaultServerUrlFor(own)
	if err != nil {
		return nil, err
	}
	return at(own, base.String()), nil
}

// at is the same user's configuration for another address.
func at(user *rest.Config, address string) *rest.Config {
	config := rest.CopyConfig(user)
	config.Host = strings.TrimRight(address, "/")
	return config
}
