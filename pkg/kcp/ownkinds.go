package kcp

import (
	"context"
	"errors"
	"slices"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// OwnKind is what kcp has to know about one of krop's own kinds.
type OwnKind struct {
	// Definition has krop's API group and version.
	Definition *apiextensionsv1.CustomResourceDefinition
	// StoredByKcp gives the kind an export with the definition's name, which everybody may bind. krop serves the other kinds, in
	// HomeExport.
	StoredByKcp bool
}

// Resource is that of the kind.
func (k OwnKind) Resource() schema.GroupVersionResource {
	return v1alpha1.GroupVersion.WithResource(k.Definition.Spec.Names.Plural)
}

func (k OwnKind) export() string {
	if k.StoredByKcp {
		return k.Definition.Name
	}
	return HomeExport
}

func exportsOfKinds(kinds []OwnKind) (names []string) {
	for _, kind := range kinds {
		names = appendAbsent(names, kind.export())
	}
	return names
}

func (c BootstrapConfig) kinds() (kinds []OwnKind, _ error) {
	if len(c.Kinds) > 0 {
		return c.Kinds, nil
	}
	for _, name := range append(slices.Clone(manifests.OwnKinds), manifests.UsageCRD) {
		definition, err := manifests.Definition(name)
		if err != nil {
			return nil, err
		}
		kinds = append(kinds, OwnKind{Definition: definition, StoredByKcp: name == manifests.UsageCRD})
	}
	return kinds, nil
}

// serverRole is the role in manifests.ServerRights.
const serverRole = "krop-server"

// addOwnKinds extends the roles of krop's workspace: what they allow for the export of Usage, they allow for the exports of all
// kinds that kcp stores, and what they allow for blueprints, for all kinds that krop serves.
func addOwnKinds(object *unstructured.Unstructured, kinds []OwnKind) (err error) {
	if name := object.GetName(); name != serverRole && name != usageBindersRole {
		return nil
	}
	role, err := v1alpha1.Decode[rbacv1.ClusterRole](object)
	if err != nil {
		return err
	}
	for i := range role.Rules {
		for _, kind := range kinds {
			kind.addTo(&role.Rules[i])
		}
	}
	object.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(&role)
	return err
}

func (k OwnKind) addTo(rule *rbacv1.PolicyRule) {
	switch {
	case k.StoredByKcp && slices.Contains(rule.ResourceNames, UsageExport):
		rule.ResourceNames = appendAbsent(rule.ResourceNames, k.export())
	case !k.StoredByKcp && slices.Contains(rule.APIGroups, k.Resource().Group):
		rule.Resources = appendAbsent(rule.Resources, k.Resource().Resource)
	}
}

func appendAbsent(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// CheckPublished fails unless an export in krop's workspace offers the kind.
func (c *Client) CheckPublished(ctx context.Context, kind OwnKind) error {
	w, err := c.workspace(c.home)
	if err != nil {
		return err
	}
	export, err := w.kcp.ApisV1alpha2().APIExports().Get(ctx, kind.export(), metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	isKind := func(offered apisv1alpha2.ResourceSchema) bool { return offered.Name == kind.Resource().Resource }
	if err != nil || !slices.ContainsFunc(export.Spec.Resources, isKind) {
		return errors.New("the kind is not published: run krop bootstrap again")
	}
	return nil
}
