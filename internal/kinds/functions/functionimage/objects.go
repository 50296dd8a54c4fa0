package functionimage

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

var (
	secrets         = kind{resource: corev1.SchemeGroupVersion.WithResource("secrets"), name: "Secret"}
	pullSecrets     = kind{resource: secrets.resource, name: secrets.name, suffix: "-pull"}
	services        = kind{resource: corev1.SchemeGroupVersion.WithResource("services"), name: "Service"}
	deployments     = kind{resource: workloads.Deployments, name: workloads.Deployment.Kind}
	networkPolicies = kind{resource: networkingv1.SchemeGroupVersion.WithResource("networkpolicies"), name: "NetworkPolicy"}
	pods            = corev1.SchemeGroupVersion.WithResource("pods")
)

// Functions expect this port and user from Crossplane.
const (
	port = 9443
	user = 2000
)

const (
	certificatesDir = "/tls/server"
	// annotationCertificate rolls the pods when their certificate changes, which a function only reads at its start.
	annotationCertificate = v1alpha1.Prefix + "certificate"
	// drainSeconds keeps a pod answering until the Service no longer leads to it.
	drainSeconds = 10
	// readableLength leaves room for prefix and hash in the 63 characters of a Service's name.
	readableLength = 40
)

// nameOf differs between providers, which share the administrator's namespace.
func nameOf(f *v1alpha1.Function) string {
	readable := strings.ReplaceAll(f.Name[:min(len(f.Name), readableLength)], ".", "-")
	return "fn-" + readable + "-" + digest([]byte(v1alpha1.FunctionKey{Cluster: logicalcluster.From(f), Name: f.Name}.String()))
}

func digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:8])
}

func (s *site) selector() map[string]string { return map[string]string{v1alpha1.LabelFunction: s.name} }

// metadata has two marks of children: with them, no blueprint adopts the object, and none of another provider reads it.
func (s *site) metadata() metav1.ObjectMeta {
	labels, provider := s.selector(), logicalcluster.From(s.function).String()
	labels[v1alpha1.LabelProviderCluster], labels[v1alpha1.LabelConsumerCluster] = provider, provider
	return metav1.ObjectMeta{Namespace: s.namespace, Name: s.name, Labels: labels}
}

func (s *site) metadataWithSettings() metav1.ObjectMeta {
	metadata := s.metadata()
	metadata.Annotations = s.granted.annotations
	return metadata
}

func (s *site) secret(keys keySet) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: s.metadata(), Data: keys}
}

// networkPolicy lets the function open only the connections that are granted. Callers need the client's certificate, wherever they come from.
func (s *site) networkPolicy() *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{ObjectMeta: s.metadataWithSettings(), Spec: networkingv1.NetworkPolicySpec{
		PodSelector: metav1.LabelSelector{MatchLabels: s.selector()},
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress},
		Egress:      egressRules(s.granted.egress),
		Ingress: []networkingv1.NetworkPolicyIngressRule{{
			Ports: []networkingv1.NetworkPolicyPort{{Protocol: new(corev1.ProtocolTCP), Port: new(intstr.FromInt32(port))}},
		}},
	}}
}

// service has a load balancer on a provider's Host, since krop runs outside of that cluster.
func (s *site) service() *corev1.Service {
	service := &corev1.Service{ObjectMeta: s.metadata(), Spec: corev1.ServiceSpec{
		Selector: s.selector(),
		Ports:    []corev1.ServicePort{{Name: "tls", Protocol: corev1.ProtocolTCP, Port: port, TargetPort: intstr.FromInt32(port)}},
	}}
	if s.function.Spec.Host != "" {
		service.Spec.Type = corev1.ServiceTypeLoadBalancer
	}
	return service
}

// deployment leaves the number of replicas to the host's operator. A pod only ends when its successor is ready.
func (s *site) deployment(keys keySet) *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: s.metadataWithSettings(), Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: s.selector()},
		Strategy: appsv1.DeploymentStrategy{
			Type:          appsv1.RollingUpdateDeploymentStrategyType,
			RollingUpdate: &appsv1.RollingUpdateDeployment{MaxUnavailable: new(intstr.FromInt32(0)), MaxSurge: new(intstr.FromInt32(1))},
		},
		Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: s.metadata().Labels, Annotations: map[string]string{annotationCertificate: digest(keys[serverCertificate])}},
			Spec:       s.pod(),
		},
	}}
}

// pod meets the restricted Pod Security Standard, and gets neither the authority's key nor the client's.
func (s *site) pod() corev1.PodSpec {
	var files []corev1.KeyToPath
	for _, key := range []string{caCertificate, serverCertificate, serverKey} {
		files = append(files, corev1.KeyToPath{Key: key, Path: key})
	}
	var logins []corev1.LocalObjectReference
	if settingsOf(s.function).PullSecretRef != nil {
		logins = append(logins, s.pullReference())
	}
	return corev1.PodSpec{
		ImagePullSecrets: logins, AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot: new(true), RunAsUser: new(int64(user)), RunAsGroup: new(int64(user)),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{s.container()},
		Volumes: []corev1.Volume{
			{Name: "tls", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: s.name, Items: files}}},
			{Name: "tmp", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{SizeLimit: new(resource.MustParse("256Mi"))}}},
		},
	}
}

// container has limits, so that one provider's function can't starve another's.
func (s *site) container() corev1.Container {
	settings := settingsOf(s.function)
	env := []corev1.EnvVar{{Name: functionspec.CertificatesVariable, Value: certificatesDir}}
	for _, variable := range settings.Env {
		env = append(env, corev1.EnvVar{Name: variable.Name, Value: variable.Value})
	}
	return corev1.Container{
		Name: "function", Image: functionspec.Image(s.function.Spec), Args: settings.Args, Env: env,
		Ports:        []corev1.ContainerPort{{Name: "grpc", Protocol: corev1.ProtocolTCP, ContainerPort: port}},
		VolumeMounts: []corev1.VolumeMount{{Name: "tls", MountPath: certificatesDir, ReadOnly: true}, {Name: "tmp", MountPath: "/tmp"}},
		// Functions have no health service.
		ReadinessProbe: &corev1.Probe{
			ProbeHandler:  corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(port)}},
			PeriodSeconds: 2,
		},
		Lifecycle: &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: drainSeconds}}},
		Resources: s.granted.resources,
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
	}
}
