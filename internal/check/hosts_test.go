package check

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestANamespaceIsUnusedOnlyIfAllOfItWasSeen(t *testing.T) {
	began := time.Date(2026, time.January, 1, 12, 0, 0, 500, time.UTC)
	read, unread := v1alpha1.HostKey{Cluster: "provider", Name: "read"}, v1alpha1.HostKey{Cluster: "provider", Name: "unread"}
	l := &look{
		began: began, partlyRead: sets.New(listedPlane{target: v1alpha1.TargetHost, host: unread}),
		labelled: map[location]metav1.Object{{host: read, namespace: "used", name: "child"}: &metav1.ObjectMeta{}},
	}
	created := func(name string, at time.Time) metav1.PartialObjectMetadata {
		return metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
			Name: name, CreationTimestamp: metav1.NewTime(at.Truncate(time.Second)), Labels: map[string]string{v1alpha1.LabelIsolatedProvider: "provider"},
		}}
	}
	foreign := created("foreign", began.Add(-time.Hour))
	foreign.Labels[v1alpha1.LabelIsolatedProvider] = "another"
	found := []metav1.PartialObjectMetadata{created("empty", began.Add(-time.Hour)), created("used", began.Add(-time.Hour)), created("new", began), foreign}
	for _, host := range []v1alpha1.HostKey{read, unread} {
		l.addUnused(listedPlane{target: v1alpha1.TargetHost, host: host}, found)
	}
	if got, want := l.report.UnusedNamespaces, []UnusedNamespace{{Plane: "host provider/read", Name: "empty"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
