package functionimage

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// The keys of the Secret. A function reads files with the names of the first three.
const (
	caCertificate     = corev1.ServiceAccountRootCAKey
	serverCertificate = corev1.TLSCertKey
	serverKey         = corev1.TLSPrivateKeyKey
	caKey             = "ca.key"
	clientCertificate = "client.crt"
	clientKey         = "client.key"
)

const (
	// serverName is the same for all functions, whatever their address is. The authority tells them apart.
	serverName = "function.krop.opendefense.cloud"
	// validity is that of the server's and the client's certificate.
	validity = 90 * 24 * time.Hour
	// renewBefore leaves a month to repair a rollout that is stuck.
	renewBefore = 30 * 24 * time.Hour
	// authorityValidity outlasts the Function. With one authority, old and new pods accept the old and the new client.
	authorityValidity = 100 * 365 * 24 * time.Hour
	// clockSkew is how far the clock of a node may be behind krop's.
	clockSkew = time.Hour
)

// keySet is the data of the Secret, all in PEM.
type keySet map[string][]byte

// authority returns nil unless there is a usable one for the Function. Pods of an earlier Function of the same name may have another image.
func (k keySet) authority(function types.UID) *tls.Certificate {
	pair, err := tls.X509KeyPair(k[caCertificate], k[caKey])
	if err != nil || !pair.Leaf.IsCA || pair.Leaf.Subject.CommonName != string(function) {
		return nil
	}
	return &pair
}

func (k keySet) isOf(function types.UID) bool { return k.authority(function) != nil }

// renewed returns the same keys, as long as they are complete and last.
func (k keySet) renewed(function types.UID, now time.Time) (keySet, error) {
	if !k.isOf(function) {
		k = keySet{}
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: string(function)}, NotBefore: now.Add(-clockSkew), NotAfter: now.Add(authorityValidity),
			IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		}
		if err := k.issue(caCertificate, caKey, template, nil); err != nil {
			return nil, err
		}
	}
	authority := k.authority(function)
	return k, errors.Join(
		k.renew(serverCertificate, serverKey, x509.ExtKeyUsageServerAuth, authority, now),
		k.renew(clientCertificate, clientKey, x509.ExtKeyUsageClientAuth, authority, now))
}

func (k keySet) renew(certificate, key string, usage x509.ExtKeyUsage, authority *tls.Certificate, now time.Time) error {
	pair, err := tls.X509KeyPair(k[certificate], k[key])
	if err == nil && pair.Leaf.CheckSignatureFrom(authority.Leaf) == nil && pair.Leaf.NotAfter.Sub(now) > renewBefore {
		return nil
	}
	return k.issue(certificate, key, &x509.Certificate{
		Subject: pkix.Name{CommonName: serverName}, DNSNames: []string{serverName}, NotBefore: now.Add(-clockSkew), NotAfter: now.Add(validity),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}, authority)
}

// issue stores a new key and its certificate, which is self-signed without an issuer.
func (k keySet) issue(certificate, key string, template *x509.Certificate, issuer *tls.Certificate) error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, private.Public(), issuer.PrivateKey)
	if err != nil {
		return err
	}
	k[certificate] = pem.EncodeToMemory(&pem.Block{Type: cert.CertificateBlockType, Bytes: signed})
	k[key], err = keyutil.MarshalPrivateKeyToPEM(private)
	return err
}
