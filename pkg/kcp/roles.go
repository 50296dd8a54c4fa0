package kcp

import (
	"context"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
)

var clusterRoles = rbacv1.SchemeGroupVersion.WithResource("clusterroles")

// EnsureRoles creates the ClusterRoles of a published program in the blueprint's workspace, as far as they are absent: one to bind the
// export, and those for users of the kind. krop's user needs the rights that it grants by them. Without those on the kind, which not every
// workspace has to give, there is only the role to bind.
//
// krop never changes or deletes a ClusterRole, and has no right to: their rules depend on nothing but the export's name, and kcp deletes
// them with the export, their owner.
func (c *Client) EnsureRoles(ctx context.Context, program *engine.Program) error {
	p, err := c.publicationOf(program)
	if err != nil {
		return err
	}
	export, err := p.existing(ctx)
	if err != nil || export == nil {
		return err
	}
	existing, err := p.roles(ctx, export.UID)
	if err != nil {
		return err
	}
	binder := v1alpha1.BinderRole(export.Name)
	metav1.SetMetaDataLabel(&binder.ObjectMeta, wire.LabelOffered, "true")
	wanted := append([]*rbacv1.ClusterRole{binder}, v1alpha1.UserRoles(program.Resource())...)
	for i, role := range wanted {
		if slices.Contains(existing, role.Name) {
			continue
		}
		metav1.SetMetaDataLabel(&role.ObjectMeta, v1alpha1.LabelBlueprint, p.owner)
		role.OwnerReferences = []metav1.OwnerReference{{APIVersion: Bound().GroupVersion().String(), Kind: exportKind, Name: export.Name, UID: export.UID}}
		err := p.createRole(ctx, role)
		if i > 0 && apierrors.IsForbidden(err) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// createRole leaves a role alone that somebody else has created.
func (p *publication) createRole(ctx context.Context, role *rbacv1.ClusterRole) error {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(role)
	if err != nil {
		return err
	}
	_, err = p.dynamic.Resource(clusterRoles).Create(ctx, &unstructured.Unstructured{Object: object}, metav1.CreateOptions{FieldManager: fieldManager})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return explained(err, p.cluster, "create", clusterRoles.GroupResource())
}

// roles are the names of those that krop has created for the blueprint. If an export of the same name was just deleted, roles waits until kcp
// has deleted its roles.
func (p *publication) roles(ctx context.Context, export types.UID) (names []string, err error) {
	err = awaitController(ctx, identityPoll, identityPatience, func(ctx context.Context) (bool, error) {
		list, err := p.dynamic.Resource(clusterRoles).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint + "=" + p.owner})
		if err != nil {
			return false, explained(err, p.cluster, "list", clusterRoles.GroupResource())
		}
		names = nil
		for i := range list.Items {
			names = append(names, list.Items[i].GetName())
			for _, owner := range list.Items[i].GetOwnerReferences() {
				if owner.Kind == exportKind && owner.UID != export {
					return false, nil
				}
			}
		}
		return true, nil
	})
	return names, err
}
