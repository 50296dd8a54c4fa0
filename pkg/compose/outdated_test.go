package compose_test

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAfterWaitsWhileTheStatusBehindAReadyWhenIsOutdated(t *testing.T) {
	const withRelease = lenientWorkload + `
  - {id: release, after: [web], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: release, namespace: CONSUMER}, data: {of: "web:1"}}}`
	for name, test := range map[string]struct {
		edits     []string
		meanwhile string
	}{
		"after":                 {nil, "web:1"},
		"after and a read":      {[]string{"{of:", `{name: "${web.metadata.name}", of:`}, "web:1"},
		"only a read":           {[]string{"after:", "optional:", "{of:", `{name: "${web.?kind}", of:`}, "web:2"},
		"no readyWhen":          {[]string{"readyWhen:", "#"}, "web:2"},
		"the author's decision": {[]string{"availableReplicas", "observedGeneration"}, "web:2"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRevised(t)
			expect := func(want string) {
				t.Helper()
				r.pass()
				release, err := r.client.CoreV1().ConfigMaps(r.consumerNamespace).Get(t.Context(), "release", metav1.GetOptions{})
				r.succeeds(err)
				if release.Data["of"] != want {
					t.Fatalf("the release is of %s, want %s", release.Data["of"], want)
				}
			}
			blueprint := strings.NewReplacer(test.edits...).Replace(withRelease)
			r.program = r.compile(blueprint)
			r.program.Revision = 2
			expect("web:1")
			r.program = r.compile(strings.ReplaceAll(blueprint, "web:1", "web:2"))
			r.program.Revision = 3
			expect(test.meanwhile)
			r.hasPods(1, 1)
			expect("web:2")
		})
	}
}

func TestAnEditIsCheckedInTheChildThatWillWaitForAnOutdatedStatus(t *testing.T) {
	const withRelease = lenientWorkload + `
  - {id: release, after: [web], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: release, namespace: CONSUMER, labels: {of: "web-${schema.spec.name}"}}}}`
	r := newRevised(t)
	r.program = r.compile(strings.Replace(withRelease, "{containers:", `{nodeSelector: {any: "${string(size(schema.spec.name))}"}, containers:`, 1))
	r.program.Revision = 2
	r.pass()
	r.hasPods(1, 1)
	r.pass()
	if err := r.update(map[string]any{"name": "no label"}); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), `"release"`) {
		t.Errorf("got %v, want the release's label rejected", err)
	}
}

func TestAPassRecordsARefusalUnlessTheOperatorIsPaused(t *testing.T) {
	r := newRevised(t, "web:1", "web:2")
	r.expectStability(v1alpha1.Stability{RollingOut: "web"})
	for reason, want := range map[string]v1alpha1.Stability{"ReconcileError": {Refused: "web"}, "ReconcilePaused": {Ready: true}} {
		r.hasPods(1, 1)
		client := r.client.AppsV1().Deployments(r.consumerNamespace)
		web, err := client.Get(t.Context(), "web", metav1.GetOptions{})
		r.succeeds(err)
		web.Status.Conditions = append(web.Status.Conditions, appsv1.DeploymentCondition{Type: "Synced", Status: corev1.ConditionFalse, Reason: reason})
		_, err = client.UpdateStatus(t.Context(), web, metav1.UpdateOptions{})
		r.succeeds(err)
		r.expectStability(want)
	}
}
