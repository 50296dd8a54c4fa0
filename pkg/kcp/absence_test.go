package kcp_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAbsenceIsProvenWhereNoProbeCanBeCreated(t *testing.T) {
	const consumer testbed.User = "absences"
	w := start(t)
	if err := errors.Join(w.bed.AddUser(t.Context(), consumer), w.bed.AllowBinding(t.Context(), testbed.Provider, consumer)); err != nil {
		t.Fatal(err)
	}
	roleBindings, namespaces := rbacv1.SchemeGroupVersion.WithResource("rolebindings"), corev1.SchemeGroupVersion.WithResource("namespaces")
	program := w.program(t, "absences", "Absence", engine.Node{ID: "grant", Target: v1alpha1.TargetConsumer, GVR: roleBindings, Namespaced: true})
	claims := w.publishAll(t, program)
	w.bind(t, consumer, program.Export.Name, claims)
	set, err := plane.New(plane.Config{Kcp: w.krop, Consumers: w.follow(t, nil, program.Export)})
	if err != nil {
		t.Fatal(err)
	}
	at, err := set.For(t.Context(), v1alpha1.TargetConsumer, program.Export, w.cluster(t, consumer))
	if err != nil {
		t.Fatal(err)
	}
	w.apply(t, consumer, "apiVersion: v1\nkind: Namespace\nmetadata: {name: ending, finalizers: [example.org/hold]}")
	w.kubectl(t, consumer, "delete", "namespace", "ending", "--wait=false")
	for _, object := range []plane.Object{
		{GVR: roleBindings, Kind: "RoleBinding", Namespace: "default", Name: "missing"},
		{GVR: roleBindings, Kind: "RoleBinding", Namespace: "ending", Name: "missing"},
		{GVR: roleBindings, Kind: "RoleBinding", Namespace: "missing", Name: "missing"},
		{GVR: namespaces, Kind: "Namespace", Name: "missing"},
	} {
		eventually(t, fmt.Sprint(object, " is gone"), func() (bool, string) {
			_, _, err := at.Find(t.Context(), object)
			return plane.IsGone(err), errorText(err)
		})
	}

	w.kubectl(t, consumer, "delete", "apibinding", program.Export.Name)
	w.apply(t, consumer, strings.ReplaceAll(bindingManifest(program.Export.Name, claims), "matchAll: true", "matchLabels: {shown: always}"))
	w.kubectl(t, consumer, "wait", "apibinding/"+program.Export.Name, "--for=condition=PermissionClaimsApplied", "--timeout="+patience.String())
	w.kubectl(t, consumer, "create", "namespace", "hidden")
	eventually(t, "a namespace outside of the claim's selector is not known to be gone", func() (bool, string) {
		_, _, err := at.Find(t.Context(), plane.Object{GVR: namespaces, Kind: "Namespace", Name: "hidden"})
		return errors.Is(err, plane.ErrIncomplete), errorText(err)
	})
}
