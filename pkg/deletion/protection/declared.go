package protection

import (
	"context"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// DeclaredUsers returns what the usages of an instance say. If one names an instance as the user, it counts as long as that exists.
// Only an export that the workspace has bound can show that it is gone: any provider can publish a kind of the same group and name.
func DeclaredUsers(ctx context.Context, stored Storage, usages []v1alpha1.Usage, cluster logicalcluster.Name, isBound func(v1alpha1.ExportKey) bool) (users []User, err error) {
	if len(usages) == 0 {
		return nil, nil
	}
	collections, err := stored.Collections(ctx, cluster)
	if err != nil {
		return nil, err
	}
	in := workspace{stored: stored, cluster: cluster, collections: collections, isBound: isBound}
	for _, usage := range usages {
		user, isGone, err := in.find(ctx, usage.Spec.By)
		if err != nil {
			return nil, err
		}
		if user.Declared = declaration(usage); !isGone {
			users = append(users, user)
		}
	}
	return users, nil
}

func declaration(usage v1alpha1.Usage) string {
	said := "Usage " + usage.Name + " protects it"
	if usage.Spec.By != nil {
		said = usage.Spec.By.String() + " uses it, says Usage " + usage.Name
	}
	if usage.Spec.Reason != "" {
		said += ": " + usage.Spec.Reason
	}
	return said
}

// workspace is where declared users are looked for.
type workspace struct {
	stored      Storage
	cluster     logicalcluster.Name
	collections []Collection
	isBound     func(v1alpha1.ExportKey) bool
}

// find reads the instance that a usage names. A user that is no instance is never gone.
func (w workspace) find(ctx context.Context, by *v1alpha1.UsedObject) (user User, isGone bool, err error) {
	if by == nil {
		return User{}, false, nil
	}
	for _, export := range w.stored.ExportsOf(schema.FromAPIVersionAndKind(by.APIVersion, by.Kind).GroupKind()) {
		isBound := w.isBound(export)
		if !isBound && !slices.ContainsFunc(w.collections, func(c Collection) bool { return c.Export == export }) {
			continue
		}
		switch found, err := w.get(ctx, export, by.ResourceRef); {
		case err == nil:
			key := v1alpha1.InstanceKey{Export: export, Cluster: w.cluster, Namespace: found.GetNamespace(), Name: found.GetName()}
			return User{Key: key, Instance: found}, false, nil
		case isBound && apierrors.IsNotFound(err):
			isGone = true
		case isBound:
			return User{}, false, err
		}
	}
	return User{}, isGone, nil
}

// get reads an instance to which ref refers.
func (w workspace) get(ctx context.Context, export v1alpha1.ExportKey, ref v1alpha1.ResourceRef) (*unstructured.Unstructured, error) {
	if ref.Namespace != "" {
		return w.stored.Get(ctx, v1alpha1.InstanceKey{Export: export, Cluster: w.cluster, Namespace: ref.Namespace, Name: ref.Name})
	}
	instances, err := instancesOf(ctx, w.stored, w.collections, export)
	if err != nil {
		return nil, err
	}
	if i := indexOf(instances, ref); i >= 0 {
		return &instances[i], nil
	}
	return nil, apierrors.NewNotFound(schema.ParseGroupResource(export.Name), ref.Name)
}
