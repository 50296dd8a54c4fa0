package functionimage

import (
	"maps"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

func TestAFunctionRunsRestrictedAndWithoutANetwork(t *testing.T) {
	s := newScene(t)
	must(t, s.Admit(t.Context(), s.f))
	if written := s.versions(); len(written) > 0 {
		t.Errorf("admission has written %v", written)
	}
	s.deploy()
	pod := s.startPod()
	if pod.Spec.Containers[0].Image != image || *pod.Spec.AutomountServiceAccountToken {
		t.Errorf("the pod is %+v", pod.Spec)
	}
	policy := get[networkingv1.NetworkPolicy](s, networkPolicies).Spec
	if len(policy.PolicyTypes) != 2 || len(policy.Egress) > 0 || len(policy.Ingress) != 1 || policy.Ingress[0].Ports[0].Port.IntVal != port {
		t.Errorf("the policy is %+v", policy)
	}
	service := get[corev1.Service](s, services).Spec
	for _, selector := range []map[string]string{policy.PodSelector.MatchLabels, service.Selector} {
		found, err := s.admin.CoreV1().Pods(s.Namespace).List(t.Context(), metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(&metav1.LabelSelector{MatchLabels: selector})})
		if must(t, err); len(selector) == 0 || len(found.Items) != 1 {
			t.Errorf("%v selects %d pods", selector, len(found.Items))
		}
	}
	endpoint, err := s.Endpoint(t.Context(), s.f)
	if must(t, err); service.Type != corev1.ServiceTypeClusterIP || endpoint.Address != service.ClusterIP+":9443" {
		t.Errorf("%s leads to %+v", endpoint.Address, service)
	}
}

func TestDriftIsRevertedAndNothingElseIsWritten(t *testing.T) {
	s := newScene(t)
	s.deploy()
	_, err := s.admin.AppsV1().Deployments(s.Namespace).Patch(t.Context(), s.name, types.StrategicMergePatchType,
		[]byte(`{"spec": {"replicas": 3, "template": {"spec": {"automountServiceAccountToken": true}}}}`), metav1.PatchOptions{})
	must(t, err)
	must(t, s.admin.NetworkingV1().NetworkPolicies(s.Namespace).Delete(t.Context(), s.name, metav1.DeleteOptions{}))
	s.deploy()
	if spec := get[appsv1.Deployment](s, deployments).Spec; *spec.Replicas != 3 || *spec.Template.Spec.AutomountServiceAccountToken || len(s.versions()) != 4 {
		t.Errorf("after the repair: %v, %+v", s.versions(), spec)
	}

	between := planetest.NewWorkspaces(t, server.Admin)
	s.Planes, err = plane.New(plane.Config{Kcp: server.Admin, Host: between.User(server.Admin), Consumers: planetest.Consumers(server.Admin.Host)})
	must(t, err)
	s.reportDeployment(available)
	must(t, s.Ensure(t.Context(), s.f))
	if seen := between.Seen(); len(seen) != 4 || strings.Count(strings.Join(seen, " "), "GET") != 4 {
		t.Errorf("an idle function costs %v", seen)
	}
}

func TestThePolicyOutlastsThePodsAndOthersStay(t *testing.T) {
	s := newScene(t)
	other := *s
	other.f = functionOf("provider2", s.f.Name)
	other.deploy()
	before := other.versions()
	s.deploy()
	s.startPod()
	fails(t, s.Remove(t.Context(), s.f), v1alpha1.ReasonPodsNotReady, "its pods are ending")
	if left := s.versions(); len(left) != 2 || left[networkPolicies.name] == "" {
		t.Errorf("while a pod runs, there are %v", left)
	}
	must(t, s.admin.CoreV1().Pods(s.Namespace).Delete(t.Context(), s.name, metav1.DeleteOptions{}))
	must(t, s.Remove(t.Context(), s.f))
	must(t, s.Remove(t.Context(), s.f))
	if len(s.versions()) > 0 || len(before) != 4 || !maps.Equal(before, other.versions()) {
		t.Errorf("left are %v, and of another provider's %v: %v", s.versions(), before, other.versions())
	}
}

func TestObjectsOfOthersAreNeitherUsedNorDeleted(t *testing.T) {
	s := newScene(t)
	_, err := s.admin.CoreV1().Secrets(s.Namespace).Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: s.name}}, metav1.CreateOptions{})
	must(t, err)
	before := s.versions()
	fails(t, s.Ensure(t.Context(), s.f), v1alpha1.ReasonDeployFailed, "another Secret")
	_, err = s.Endpoint(t.Context(), s.f)
	fails(t, err, v1alpha1.ReasonDeployFailed, "another Secret")
	must(t, s.Remove(t.Context(), s.f))
	if !maps.Equal(before, s.versions()) {
		t.Errorf("%v became %v", before, s.versions())
	}
}

func TestAMissingHostProvesNoRemoval(t *testing.T) {
	s := newScene(t)
	s.f.Spec.Host = "eu"
	fails(t, s.Remove(t.Context(), s.f), v1alpha1.ReasonHostNotReady, `"eu"`)
}

func TestWhatCannotRunIsRejected(t *testing.T) {
	s := newScene(t)
	powerless, err := plane.New(plane.Config{Kcp: server.Admin, Host: server.Krop, Consumers: planetest.Consumers(server.Admin.Host)})
	must(t, err)
	for want, change := range map[string]func(*Runner, *v1alpha1.FunctionSpec){
		"spec.image: Invalid value":  func(_ *Runner, spec *v1alpha1.FunctionSpec) { spec.Image = "templating:v0.13" },
		`spec.host: Not found: "eu"`: func(_ *Runner, spec *v1alpha1.FunctionSpec) { spec.Host = "eu" },
		"--function-namespace":       func(r *Runner, _ *v1alpha1.FunctionSpec) { r.Namespace = "" },
		`"missing" not found`:        func(r *Runner, _ *v1alpha1.FunctionSpec) { r.Namespace = "missing" },
		`cannot get resource`:        func(r *Runner, _ *v1alpha1.FunctionSpec) { r.Planes = powerless },
	} {
		runner, f := &Runner{Planes: s.Planes, Namespace: s.Namespace}, s.f.DeepCopy()
		change(runner, &f.Spec)
		if err := runner.Admit(t.Context(), f); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	must(t, s.Admit(t.Context(), functionOf("provider1", "0"+strings.Repeat(".a", 126))))
}
