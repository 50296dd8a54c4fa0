package apiserver

import (
	"crypto/x509"
	"net/http"

	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/request/headerrequest"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
)

// namelessProxy authenticates the user whom a proxy without a common name sends in headers.
//
// Only its authority tells such a proxy from a user. So the proxies' authority must have signed the certificate itself: if it is
// a root, an intermediate may be one for users. And the clients' authority must not verify the certificate too.
func (i identities) namelessProxy() authenticator.Request {
	headers := i.headers(headerrequest.StaticStringSlice{""})
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
			return nil, false, nil
		}
		chain := r.TLS.PeerCertificates
		if chain[0].Subject.CommonName != "" || !verifies(i.proxies.CAContentProvider, chain[:1]) || verifies(i.clientCA, chain) {
			return nil, false, nil
		}
		return headers.AuthenticateRequest(r)
	})
}

// verifies takes a client's certificate, followed by its intermediates.
func verifies(authority dynamiccertificates.CAContentProvider, chain []*x509.Certificate) bool {
	options, loaded := authority.VerifyOptions()
	if !loaded {
		return false
	}
	options.Intermediates = x509.NewCertPool()
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	_, err := chain[0].Verify(options)
	return err == nil
}
