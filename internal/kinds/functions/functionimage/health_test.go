package functionimage

import (
	"net/http"
	"path"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

const (
	available = `{"replicas": 1, "updatedReplicas": 1, "readyReplicas": 1, "availableReplicas": 1}`
	crashed   = `{"terminated": {"exitCode": 80}}`
	running   = `{"running": {"startedAt": "2020-01-01T00:00:00Z"}}`
)

func (s *scene) reportDeployment(status string) {
	s.t.Helper()
	_, err := s.admin.AppsV1().Deployments(s.Namespace).Patch(s.t.Context(), s.name, types.MergePatchType, []byte(`{"status": `+status+`}`), metav1.PatchOptions{}, "status")
	must(s.t, err)
}

func (s *scene) reportContainer(state string) {
	s.t.Helper()
	status := `{"status": {"containerStatuses": [{"name": "function", "state": ` + state + `}]}}`
	_, err := s.admin.CoreV1().Pods(s.Namespace).Patch(s.t.Context(), s.name, types.MergePatchType, []byte(status), metav1.PatchOptions{}, "status")
	must(s.t, err)
}

// startPod does what the host's controllers would. The namespace rejects a pod that is not restricted.
func (s *scene) startPod() *corev1.Pod {
	deployment := get[appsv1.Deployment](s, deployments)
	template := deployment.Spec.Template
	below := func(owner metav1.Object, kind string) metav1.ObjectMeta {
		controller := metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))
		return metav1.ObjectMeta{Name: s.name, Labels: template.Labels, OwnerReferences: []metav1.OwnerReference{*controller}}
	}
	set, err := s.admin.AppsV1().ReplicaSets(s.Namespace).Create(s.t.Context(), &appsv1.ReplicaSet{
		ObjectMeta: below(deployment, "Deployment"), Spec: appsv1.ReplicaSetSpec{Selector: deployment.Spec.Selector, Template: template},
	}, metav1.CreateOptions{})
	must(s.t, err)
	pod, err := s.admin.CoreV1().Pods(s.Namespace).Create(s.t.Context(), &corev1.Pod{ObjectMeta: below(set, "ReplicaSet"), Spec: template.Spec}, metav1.CreateOptions{})
	must(s.t, err)
	return pod
}

// forbid answers the requests that match with 403.
func (s *scene) forbid(matches func(resource, fields string) bool) {
	between := planetest.NewWorkspaces(s.t, server.Admin)
	between.Fail(func(response http.ResponseWriter, request *http.Request) bool {
		isForbidden := matches(path.Base(request.URL.Path), request.URL.Query().Get("fieldSelector"))
		if isForbidden {
			response.WriteHeader(http.StatusForbidden)
		}
		return isForbidden
	})
	var err error
	s.Planes, err = plane.New(plane.Config{Kcp: server.Admin, Host: between.User(server.Admin), Consumers: planetest.Consumers(server.Admin.Host)})
	must(s.t, err)
}

func (s *scene) says(message string) {
	s.t.Helper()
	fails(s.t, s.Ensure(s.t.Context(), s.f), v1alpha1.ReasonPodsNotReady, message)
}

func TestAStuckPodIsExplained(t *testing.T) {
	for name, denied := range map[string][]string{"with all rights": nil, "with the rights of earlier charts": {"events", "replicasets"}} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.forbid(func(resource, _ string) bool { return slices.Contains(denied, resource) })
			s.deploy()
			s.startPod()
			so := ", so the Deployment " + s.site().String() + " has no ready pod: "
			for _, try := range []string{`"ErrImagePull", "message": "not\nfound"`, `"ImagePullBackOff", "message": "backing off"`} {
				s.reportContainer(`{"waiting": {"reason": ` + try + `}}`)
				s.says("an image is not found or can't be pulled" + so + "not found")
			}
			s.reportContainer(running)
			s.says("a container does not pass its readiness probe" + so)
			s.reportContainer(crashed)
			s.says("a container crashes" + so + "container function exited with code 80")
		})
	}
}

func TestOnlyTheEventsOfTheStuckPodAreRead(t *testing.T) {
	s := newScene(t)
	s.forbid(func(resource, fields string) bool { return resource == "events" && fields == "" })
	s.deploy()
	_, err := s.admin.CoreV1().Events(s.Namespace).Create(t.Context(), &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: "probe"}, InvolvedObject: corev1.ObjectReference{Namespace: s.Namespace, UID: s.startPod().UID},
		Type: corev1.EventTypeWarning, Reason: "Unhealthy", Message: "connection refused", LastTimestamp: metav1.Now(),
	}, metav1.CreateOptions{})
	must(t, err)
	s.reportContainer(running)
	s.says("has no ready pod: connection refused")
}

func TestBesideAReadyPodOnlyAFailureIsReported(t *testing.T) {
	s := newScene(t)
	s.deploy()
	s.startPod()
	s.reportDeployment(`{"replicas": 2, "updatedReplicas": 1, "readyReplicas": 1, "availableReplicas": 1}`)
	s.reportContainer(running)
	must(t, s.Ensure(t.Context(), s.f))
	s.reportContainer(crashed)
	s.says("can't start a pod: container function exited with code 80")
}

func TestTheDeploymentsTroubleIsReported(t *testing.T) {
	s := newScene(t)
	s.deploy()
	s.reportDeployment(available)
	must(t, s.Ensure(t.Context(), s.f))
	s.reportDeployment(`{"conditions": [{"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": "exceeded quota"}]}`)
	s.says("can't start a pod: exceeded quota")
	s.reportDeployment(`{"conditions": [{"type": "Progressing", "status": "False", "message": "timed out"}]}`)
	s.says("can't start a pod: timed out")
}
