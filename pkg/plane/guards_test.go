package plane_test

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

// foreignPlanes are not this package's own.
type foreignPlanes struct{ plane.Planes }

func withAdministratorsHost(t *testing.T) *plane.Set {
	t.Helper()
	set, err := plane.New(plane.Config{Kcp: server.Admin, Host: server.Admin, Consumers: planetest.Consumers(server.Admin.Host)})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestAMissingHostNeverStandsForTheAdministrators(t *testing.T) {
	set, of := withAdministratorsHost(t), v1alpha1.ExportKey{Cluster: "provider"}
	for _, planes := range []plane.Planes{set, plane.ForPreview(set), foreignPlanes{set}} {
		_, err := planes.OnHost(of.Host("missing")).For(t.Context(), v1alpha1.TargetHost, of, "consumer")
		if !errors.Is(err, plane.ErrNoSuchHost) || !errors.Is(err, plane.ErrNotReachable) {
			t.Errorf("%T: got %v, want a missing Host that counts as unreachable", planes, err)
		}
	}
}

func TestAPreviewSendsNoWrite(t *testing.T) {
	at, err := plane.ForPreview(withAdministratorsHost(t)).For(t.Context(), v1alpha1.TargetHost, v1alpha1.ExportKey{}, "consumer")
	if err != nil {
		t.Fatal(err)
	}
	gvr, object := corev1.SchemeGroupVersion.WithResource("namespaces"), &unstructured.Unstructured{}
	object.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	object.SetName("previewed")
	if _, err := at.Create(t.Context(), gvr, object, plane.WriteOptions{DryRun: true}); err != nil {
		t.Errorf("a dry run: %v", err)
	}
	failures := map[string]error{}
	_, failures["create"] = at.Create(t.Context(), gvr, object, plane.WriteOptions{})
	_, failures["apply"] = at.Apply(t.Context(), gvr, object, object, plane.WriteOptions{})
	_, failures["update"] = at.Update(t.Context(), gvr, object, plane.WriteOptions{})
	_, failures["delete"] = at.Delete(t.Context(), plane.Object{GVR: gvr, Name: object.GetName()}, plane.DeleteOptions{})
	for verb, err := range failures {
		if err == nil || !strings.Contains(err.Error(), "a preview writes nothing") {
			t.Errorf("%s: got %v", verb, err)
		}
	}
}
