package apiserver

import (
	"net/http"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/transport/certexpiry"
)

// certificates are all that the flags name. docs/admin/monitor.md lists them.
func (o *Options) certificates() map[string]certexpiry.Source {
	serving := []string{o.SecureServing.ServerCert.CertKey.CertFile}
	for _, named := range o.SecureServing.SNICertKeys {
		serving = append(serving, named.CertFile)
	}
	return map[string]certexpiry.Source{
		"serving":          certexpiry.Chain(serving...),
		"client-ca":        certexpiry.Authorities(o.ClientCAFile),
		"requestheader-ca": certexpiry.Authorities(o.RequestHeader.ClientCAFile),
		"proxy-client":     certexpiry.Chain(o.VirtualWorkspaces.ProxyCertFile),
		"kcp-client":       certexpiry.KubeconfigChain(o.Kubeconfig),
		"kcp-ca":           certexpiry.KubeconfigAuthorities(o.Kubeconfig),
		"host-client":      certexpiry.KubeconfigChain(o.HostKubeconfig),
		"host-ca":          certexpiry.KubeconfigAuthorities(o.HostKubeconfig),
		"etcd-client":      certexpiry.Chain(o.Etcd.CertFile),
		"etcd-ca":          certexpiry.Authorities(o.Etcd.CAFile),
	}
}

// withCertificates notes the shards' certificates, and tells a probe of the route which ones expire soon.
func withCertificates(handler http.Handler, certificates *certexpiry.Monitor) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if callerFrom(r.Context()).isShard() {
			certificates.ObserveShard(r)
			if r.URL.Query().Get("labelSelector") == kcp.LabelProbe {
				certificates.Announce(w.Header(), r)
			}
		}
		handler.ServeHTTP(w, r)
	})
}
