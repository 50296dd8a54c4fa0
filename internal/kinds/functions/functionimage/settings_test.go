package functionimage

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/kcp-dev/logicalcluster/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

func (s *scene) set(runtime string) {
	s.f.Spec.Runtime = nil
	must(s.t, yaml.UnmarshalStrict([]byte(runtime), &s.f.Spec.Runtime))
}

func (s *scene) allow(limits map[string]string, egress ...string) {
	var err error
	s.Policy, err = functionspec.ParsePolicy(egress, nil, limits)
	must(s.t, err)
}

func (s *scene) podSpec() corev1.PodSpec {
	return get[appsv1.Deployment](s, deployments).Spec.Template.Spec
}

func (s *scene) egress() []networkingv1.NetworkPolicyEgressRule {
	return get[networkingv1.NetworkPolicy](s, networkPolicies).Spec.Egress
}

// Any difference would restart the pods of all Functions when krop is upgraded.
func TestWithoutSettingsTheDeploymentIsTheReleasedOne(t *testing.T) {
	s := newScene(t)
	s.allow(nil, "*")
	text, err := os.ReadFile("testdata/released.yaml")
	must(t, err)
	released, at := &appsv1.Deployment{}, s.site()
	must(t, yaml.UnmarshalStrict(text, released))
	at.namespace = released.Namespace
	at.granted, err = s.grant(t.Context(), s.f)
	must(t, err)
	if diff := cmp.Diff(released, at.deployment(nil)); diff != "" || at.networkPolicy().Spec.Egress != nil {
		t.Errorf("%s\n%+v", diff, at.networkPolicy())
	}
}

func TestSettingsComeAndGo(t *testing.T) {
	s := newScene(t)
	s.allow(map[string]string{"memory": "4Gi"}, "*:443")
	s.set(`{mirror: "mirror.test:5000/a/b", args: [--debug, -v], env: [{name: A, value: a}, {name: B}], egress: true, resources: {limits: {cpu: 1, memory: 1.5Gi}}}`)
	must(t, s.Admit(t.Context(), s.f))
	s.deploy()
	c := s.startPod().Spec.Containers[0]
	if got := fmt.Sprintf("%.29s %v %s %s %s", c.Image, c.Args, c.Env[1].Value, c.Resources.Limits.Cpu(), c.Resources.Limits.Memory()); got != "mirror.test:5000/a/b@sha256:a [--debug -v] a 1 1536Mi" {
		t.Error(got)
	}
	if rules := s.egress(); len(rules) != 3 || !slices.Contains(rules[0].To[0].IPBlock.Except, "10.0.0.0/8") || rules[0].Ports[0].Port.IntVal != 443 {
		t.Errorf("%+v", rules)
	}
	before := s.versions()
	s.deploy()
	s.f.Spec.Runtime.Args, s.f.Spec.Runtime.Env = []string{"--debug"}, []v1alpha1.FunctionVariable{{Name: "A"}}
	if must(t, s.Admit(t.Context(), s.f)); !maps.Equal(before, s.versions()) {
		t.Errorf("%v became %v", before, s.versions())
	}
	s.deploy()
	if c = s.podSpec().Containers[0]; len(c.Args) != 1 || len(c.Env) != 2 || c.Env[1].Value != "" {
		t.Errorf("%+v", c)
	}
	s.set("null")
	s.deploy()
	if c = s.podSpec().Containers[0]; c.Image != image || len(c.Args) > 0 || len(c.Env) != 1 || c.Resources.Limits.Memory().String() != "1Gi" || len(s.egress()) > 0 {
		t.Errorf("%+v, %+v", c, s.egress())
	}
}

func TestTheAdministratorCanTakeBackWhatWasAllowed(t *testing.T) {
	s := newScene(t)
	s.allow(map[string]string{"memory": "4Gi"}, "192.0.2.0/24")
	s.set(`{egress: true, resources: {limits: {memory: 4Gi}}}`)
	s.deploy()
	s.allow(map[string]string{"memory": "32Mi"}, "provider2=192.0.2.0/24")
	fails(t, s.Ensure(t.Context(), s.f), v1alpha1.ReasonRuntimeNotAllowed, "--function-egress")
	if got := s.podSpec().Containers[0].Resources; got.Limits.Memory().String() != "32Mi" || len(s.egress()) > 0 {
		t.Errorf("%+v, %+v", got, s.egress())
	}
	for runtime, field := range map[string]string{
		`{egress: true}`: "egress", `{resources: {limits: {memory: 33Mi}}}`: "resources.limits.memory", `{resources: {requests: {cpu: 1}}}`: "resources.requests.cpu",
		`{resources: {limits: {cpu: 0}}}`: "resources.limits.cpu", `{resources: {limits: {cpu: "1e-3"}}}`: "resources.limits.cpu",
	} {
		s.set(runtime)
		if err := s.Admit(t.Context(), s.f); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "spec.runtime."+field) {
			t.Errorf("%s: %v", runtime, err)
		}
	}
}

// oneCluster lets the host stand for the workspace of provider1.
type oneCluster struct{ plane.Planes }

func (o oneCluster) For(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (plane.Plane, error) {
	if export.Cluster == "provider1" {
		target = v1alpha1.TargetHost
	}
	return o.Planes.For(ctx, target, export, consumer)
}

func TestOnlyTheLoginForTheImageIsCopied(t *testing.T) {
	s := newScene(t)
	s.Planes = oneCluster{s.Planes}
	stored := s.admin.CoreV1().Secrets(s.Namespace)
	copied := func() string { return string(get[corev1.Secret](s, pullSecrets).Data[corev1.DockerConfigJsonKey]) }
	reference := fmt.Sprintf(`{pullSecretRef: {namespace: %s, name: login}}`, s.Namespace)
	store := func(password string) {
		_, err := stored.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "login"}, StringData: map[string]string{
			corev1.DockerConfigKey: `{"*.example.org": {"username": "u", "password": "` + password + `"}, "other.test": {"username": "u", "password": "other"}}`,
		}}, metav1.CreateOptions{})
		must(t, err)
	}
	s.set(reference)
	for _, password := range []string{"first", "rotated"} {
		store(password)
		s.deploy()
		must(t, stored.Delete(t.Context(), "login", metav1.DeleteOptions{}))
		fails(t, s.Ensure(t.Context(), s.f), v1alpha1.ReasonSecretUnavailable, "does not exist")
		if got := copied(); !strings.Contains(got, password) || strings.Contains(got, "other") || s.podSpec().ImagePullSecrets[0].Name != s.name+"-pull" {
			t.Errorf("the copy is %s, and the pod names %v", got, s.podSpec().ImagePullSecrets)
		}
	}
	store("last")

	other := *s
	other.f = functionOf("provider2", s.f.Name)
	other.set(fmt.Sprintf(`{pullSecretRef: {namespace: %s, name: %s-pull}}`, s.Namespace, s.name))
	fails(t, other.Ensure(t.Context(), other.f), v1alpha1.ReasonSecretUnavailable, "can't be used")
	if slices.Equal(other.podSpec().ImagePullSecrets, s.podSpec().ImagePullSecrets) || get[corev1.Secret](&other, pullSecrets).Name != "" {
		t.Error("another provider has got the login")
	}

	s.f.Spec.Runtime.Mirror = "mirror.test/a/b"
	fails(t, s.Ensure(t.Context(), s.f), v1alpha1.ReasonSecretUnavailable, "the Secret has no login for mirror.test")
	s.set("null")
	if s.deploy(); copied() != "" || len(s.podSpec().ImagePullSecrets) > 0 {
		t.Error("the copy outlasts the reference")
	}
	s.set(reference)
	s.deploy()
	if must(t, s.Remove(t.Context(), s.f)); copied() != "" {
		t.Error("the copy outlasts the Function")
	}
}
