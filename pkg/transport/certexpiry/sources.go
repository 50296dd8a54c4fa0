package certexpiry

import (
	"crypto/x509"
	"maps"
	"os"
	"slices"
	"time"

	"k8s.io/client-go/util/cert"

	"go.opendefense.cloud/krop/pkg/transport/kubeconfig"
)

// Source reads when something expires. The time is zero if it has no certificate, as a kubeconfig with a token.
type Source func() (time.Time, error)

// Chain is for files with a certificate and its intermediates. Empty names are skipped.
func Chain(files ...string) Source {
	return func() (time.Time, error) {
		var all []*x509.Certificate
		for _, file := range files {
			chain, err := read(nil, file)
			if err != nil {
				return time.Time{}, err
			}
			all = append(all, chain...)
		}
		return endOfChain(all), nil
	}
}

// Authorities is for a file with trusted authorities. Its name may be empty.
func Authorities(file string) Source {
	return func() (time.Time, error) {
		bundle, err := read(nil, file)
		return endOfBundle(bundle), err
	}
}

// KubeconfigChain is Chain for the user of a kubeconfig.
func KubeconfigChain(file string) Source {
	return func() (time.Time, error) {
		config, err := kubeconfig.TLS(file)
		if err != nil {
			return time.Time{}, err
		}
		chain, err := read(config.CertData, config.CertFile)
		return endOfChain(chain), err
	}
}

// KubeconfigAuthorities is Authorities for the server of a kubeconfig.
func KubeconfigAuthorities(file string) Source {
	return func() (time.Time, error) {
		config, err := kubeconfig.TLS(file)
		if err != nil {
			return time.Time{}, err
		}
		bundle, err := read(config.CAData, config.CAFile)
		return endOfBundle(bundle), err
	}
}

func read(embedded []byte, file string) ([]*x509.Certificate, error) {
	if len(embedded) > 0 {
		return cert.ParseCertsPEM(embedded)
	}
	if file == "" {
		return nil, nil
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return cert.ParseCertsPEM(content)
}

func endOfChain(chain []*x509.Certificate) (end time.Time) {
	for _, certificate := range chain {
		if end.IsZero() || certificate.NotAfter.Before(end) {
			end = certificate.NotAfter
		}
	}
	return end
}

// endOfBundle is when the next authority expires that has no successor of the same name. Bundles often keep expired authorities, so
// these count only if no valid one is left.
func endOfBundle(bundle []*x509.Certificate) (end time.Time) {
	byName := map[string]time.Time{}
	for _, authority := range bundle {
		if name := string(authority.RawSubject); authority.NotAfter.After(byName[name]) {
			byName[name] = authority.NotAfter
		}
	}
	for _, end = range slices.SortedFunc(maps.Values(byName), time.Time.Compare) {
		if end.After(time.Now()) {
			break
		}
	}
	return end
}
