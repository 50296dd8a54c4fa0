package packages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// crd is a CustomResourceDefinition that a package brings. krop applies none.
type crd struct {
	name   string
	from   v1alpha1.PinnedPackage
	served []schema.GroupVersionKind
}

func crdOf(object *unstructured.Unstructured, from v1alpha1.PinnedPackage) crd {
	c := crd{name: object.GetName(), from: from}
	for _, version := range objectsAt(specOf(object), "versions") {
		gvk := kindDefinedBy(object).WithVersion(textAt(version, "name"))
		// Group and version become the path of a request.
		if version["served"] == true && len(validation.IsDNS1123Subdomain(gvk.Version+"."+gvk.Group)) == 0 {
			c.served = append(c.served, gvk)
		}
	}
	return c
}

func (c crd) command() string {
	return fmt.Sprintf("krop package pull %s@%s --crds | kubectl apply --server-side -f -", c.from.Source, c.from.Digest)
}

// missingCRDs looks for those that no item uses. For the others, the write of the item tells, and also knows the plane.
func (in *installation) missingCRDs(ctx context.Context) (rows []v1alpha1.PackageObject, _ error) {
	unused := maps.Clone(in.crds)
	for _, it := range in.items {
		for _, used := range kindsUsedBy(it.object) {
			delete(unused, used.GroupKind)
		}
	}
	if len(unused) == 0 {
		return nil, nil
	}
	workspace, err := in.Discover(ctx, in.cluster)
	if err != nil {
		return nil, err
	}
	for _, c := range slices.SortedFunc(maps.Values(unused), func(a, b crd) int { return cmp.Compare(a.name, b.name) }) {
		for _, gvk := range c.served {
			_, _, err := workspace.Resource(ctx, gvk)
			if _, isMissing := errors.AsType[*plane.UnknownKindError](err); isMissing {
				rows = append(rows, v1alpha1.PackageObject{
					Kind: kindCRD, Name: c.name, Package: c.from.Name, State: v1alpha1.ObjectBlocked, Reason: v1alpha1.ReasonNeedsCRD,
					Message: "its version " + gvk.Version + " is not applied in this workspace", Command: c.command(),
				})
				break
			} else if err != nil {
				return nil, err
			}
		}
	}
	return rows, nil
}
