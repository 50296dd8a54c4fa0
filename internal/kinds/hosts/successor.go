package hosts

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// inheritIdentity gives a new Host without an identity that of the Host that was given up under its name, while instances or orphans are on
// that. They know only the name, and would take any cluster for theirs.
func (r *REST) inheritIdentity(ctx context.Context, object *unstructured.Unstructured, host *v1alpha1.Host) error {
	if host.Spec.Identity != "" {
		return nil
	}
	key := keyIn(ctx, host.Name)
	record, _, err := r.controller.GivenUp.Get(ctx, key.String())
	if err != nil {
		return registry.Unavailable("earlier Hosts of this name can't be read now", err)
	}
	if record == nil {
		return nil
	}
	placed, err := r.controller.users.placedOn(ctx, key)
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
