package hosts

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// inheritIdentity gives a new Host without an identity that of the Host that was given up under its name, while instances or orphans are on
// that. They know only the name, and would take any cluster for theirs.
func (a admission) inheritIdentity(ctx context.Context, object *unstructured.Unstructured, host *v1alpha1.Host) error {
	if host.Spec.Identity != "" {
		return nil
	}
	key := kinds.KeyOf(host)
	record, _, err := a.GivenUp.Get(ctx, v1alpha1.HostKey(key).String())
	if err != nil {
		return registry.Unavailable("earlier Hosts of this name can't be read now", err)
	}
	if record == nil {
		return nil
	}
	placed, err := a.users.placedOn(ctx, key)
	if err != nil {
		return registry.Unavailable("what is on the earlier Host of this name can't be read now", err)
	}
	if len(placed) == 0 {
		return nil
	}
	earlier := "a Host of this name was given up with " + strings.Join(placed, " and ")
	if _, host.Spec.Identity, _ = strings.Cut(string(record), " "); host.Spec.Identity == "" { // earlier releases have stored only the time
		warning.AddWarning(ctx, "", earlier+": krop creates any missing children on this cluster, empty")
		return nil
	}
	warning.AddWarning(ctx, "", earlier+": spec.identity is that of its cluster, unless you set another")
	return unstructured.SetNestedField(object.Object, host.Spec.Identity, "spec", "identity")
}

// keepIdentity keeps a file without the field from accepting any cluster again.
func keepIdentity(_ context.Context, object, old runtime.Object) (runtime.Object, error) {
	updated, stored := registry.AsObject(object), registry.AsObject(old)
	if stored == nil || identityIn(updated) != "" || identityIn(stored) == "" || updated.Object["spec"] == nil {
		return object, nil
	}
	if err := unstructured.SetNestedField(updated.Object, identityIn(stored), "spec", "identity"); err != nil {
		return nil, apierrors.NewBadRequest("spec: expected an object")
	}
	return object, nil
}

func identityIn(host *unstructured.Unstructured) string {
	identity, _, _ := unstructured.NestedString(host.Object, "spec", "identity")
	return identity
}
