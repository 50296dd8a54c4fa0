package functionimage

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	// annotationSettings has a digest of the settings, if there are any. Without it, a setting that was removed would pass for a field of
	// the host's operator.
	annotationSettings = v1alpha1.Prefix + "settings"
	dnsPort            = 53
)

// Hosts reads the Hosts of providers.
type Hosts interface {
	Spec(ctx context.Context, key v1alpha1.HostKey) (v1alpha1.HostSpec, error)
}

// granted is the part of spec.runtime that the host's owner has a say in.
type granted struct {
	resources corev1.ResourceRequirements
	egress    []dialer.Network
	// annotations are for the objects that depend on the settings.
	annotations map[string]string
	// denied has what was asked for beyond that.
	denied field.ErrorList
}

func settingsOf(f *v1alpha1.Function) *v1alpha1.FunctionRuntime {
	return cmp.Or(f.Spec.Runtime, &v1alpha1.FunctionRuntime{})
}

// grant is decided for each write, since an owner can take back what it has allowed.
func (r *Runner) grant(ctx context.Context, f *v1alpha1.Function) (g granted, _ error) {
	settings, at := settingsOf(f), field.NewPath("spec", "runtime")
	policy, source, err := r.policyFor(ctx, f)
	if err != nil {
		return g, err
	}
	if g.resources, g.denied = policy.Resources(settings.Resources, at.Child("resources")); f.Spec.Runtime == nil {
		return g, nil
	}
	if settings.Egress {
		if g.egress = policy.Egress.Networks(logicalcluster.From(f)); len(g.egress) == 0 {
			g.denied = append(g.denied, field.Forbidden(at.Child("egress"), source+" allows no network"))
		}
	}
	encoded, err := json.Marshal(struct {
		Settings *v1alpha1.FunctionRuntime
		Egress   []dialer.Network
	}{settings, g.egress})
	g.annotations = map[string]string{annotationSettings: digest(encoded)}
	return g, err
}

// policyFor also says where egress is allowed.
func (r *Runner) policyFor(ctx context.Context, f *v1alpha1.Function) (policy functionspec.Policy, source string, _ error) {
	if f.Spec.Host == "" {
		return r.Policy, "the administrator's --function-egress", nil
	}
	if !settingsOf(f).Egress {
		return policy, "", nil
	}
	host, err := r.Hosts.Spec(ctx, v1alpha1.HostKey{Cluster: logicalcluster.From(f), Name: f.Spec.Host})
	if err == nil {
		policy.Egress, err = dialer.ParseNetworks(host.FunctionEgress)
	}
	return policy, "the Host's spec.functionEgress", err
}

// egressRules add the cluster's DNS to the networks, if there are any.
func egressRules(networks []dialer.Network) (rules []networkingv1.NetworkPolicyEgressRule) {
	if len(networks) == 0 {
		return nil
	}
	for _, network := range networks {
		block := &networkingv1.IPBlock{CIDR: network.Prefix.String()}
		for _, part := range network.Except {
			block.Except = append(block.Except, part.String())
		}
		rules = append(rules, egressTo(networkingv1.NetworkPolicyPeer{IPBlock: block}, network.Port))
	}
	system := &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: metav1.NamespaceSystem}}
	return append(rules, egressTo(networkingv1.NetworkPolicyPeer{NamespaceSelector: system}, dnsPort))
}

func egressTo(peer networkingv1.NetworkPolicyPeer, port uint16) networkingv1.NetworkPolicyEgressRule {
	rule := networkingv1.NetworkPolicyEgressRule{To: []networkingv1.NetworkPolicyPeer{peer}}
	if number := new(intstr.FromInt32(int32(port))); port != 0 {
		rule.Ports = []networkingv1.NetworkPolicyPort{{Protocol: new(corev1.ProtocolTCP), Port: number}, {Protocol: new(corev1.ProtocolUDP), Port: number}}
	}
	return rule
}
