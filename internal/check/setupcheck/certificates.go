package setupcheck

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/certexpiry"
)

const (
	forwarderFlag   = "--virtual-resource-endpoint-client-cert-file"
	forwarderAdvice = "If the shard has the flag " + forwarderFlag + ", it shows that certificate instead: set the flag and " +
		"--virtual-resource-endpoint-client-key-file, as docs/admin/install.md says."
)

// checkCertificates goes by what the shard and krop do. The kubeconfig's CA says nothing, since they may trust other ones.
func (r *route) checkCertificates(ctx context.Context) Outcome {
	unknown := notChecked("krop has served no request of the shard")
	if r.workspace == "" {
		return unknown
	}
	switch got := r.probe(ctx, r.workspace); {
	case got.servedByKrop:
		outcome := passed("the shard trusts krop, and krop knows it as a shard")
		outcome.Warning = expiryWarning(got.expiring)
		return outcome
	case got.code == http.StatusUnauthorized:
		return failed("the shard's client certificate is rejected at "+r.target(),
			"Check that the shard's --shard-client-cert-file has not expired, and that krop's --client-ca-file has its CA. "+forwarderAdvice+" "+
				"A router needs that CA too, and krop needs the router in --shard-router-names and its CA in --requestheader-client-ca-file.")
	case apierrors.HasStatusCause(got.err, v1alpha1.CauseTypeNotFromShard):
		return failed("krop accepts the certificate, but takes the shard for a user",
			"Add the common name of the shard's --shard-client-cert-file to krop's --shard-names, or that of its "+forwarderFlag+" if it has one. If the shard has a router, add the router to --shard-router-names.")
	case got.code == http.StatusBadGateway && r.ping(ctx).reachesKrop:
		return r.explainServingCertificate(r.ping(ctx))
	default:
		return unknown
	}
}

// expiryWarning is empty if no certificate expires soon.
func expiryWarning(expiring []certexpiry.Expiry) string {
	if len(expiring) == 0 {
		return ""
	}
	var text strings.Builder
	for _, expiry := range expiring {
		verb := "expires"
		if expiry.Time.Before(time.Now()) {
			verb = "expired"
		}
		fmt.Fprintf(&text, "The certificate %q %s at %s. ", expiry.Name, verb, expiry.Time.Format(time.RFC3339))
	}
	return text.String() + "See docs/admin/monitor.md for what to renew."
}

// explainServingCertificate says why the shard cannot connect to an address at which krop answers.
func (r *route) explainServingCertificate(seen pingResult) Outcome {
	certificate, subject := seen.certificate, "the certificate at "+r.address
	if now := time.Now(); now.Before(certificate.NotBefore) || now.After(certificate.NotAfter) {
		return failed(fmt.Sprintf("%s is valid only from %s to %s", subject, certificate.NotBefore.Format(time.RFC3339), certificate.NotAfter.Format(time.RFC3339)),
			"Renew the certificate in that server's --tls-cert-file.")
	}
	if err := certificate.VerifyHostname(seen.host); err != nil {
		return failed(subject+" has the wrong name: "+quoted(err), "Give that server a --tls-cert-file for the name "+seen.host+".")
	}
	return failed("krop answers from here, but the shard cannot connect: it probably does not trust "+subject,
		fmt.Sprintf("Add the CA %q to the shard's --shard-virtual-workspace-ca-file, and give the shard a --shard-client-cert-file. "+
			`If it has both, look for "proxy error" in its log.`, certificate.Issuer))
}
