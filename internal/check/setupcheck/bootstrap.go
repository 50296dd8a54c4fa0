package setupcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

func (a *attempt) bootstrapAdvice() string {
	return "Run krop bootstrap" + a.setupFlags() + " as an administrator of kcp, with the --external-url at which the shards reach krop."
}

func (a *attempt) checkBootstrap(ctx context.Context) Outcome {
	const elsewhere = " If krop has another workspace, name it with --workspace."
	export, err := get[apiExport](ctx, a, a.Home, "/apis/apis.kcp.io/v1alpha2/apiexports/"+kcp.HomeExport)
	switch {
	case err != nil && a.isAbsent(ctx, a.Home):
		return failed("the workspace "+a.Home+" does not exist", a.bootstrapAdvice()+elsewhere)
	case apierrors.IsForbidden(err):
		return failed("the workspace "+a.Home+" does not exist, or you may not read it", useAdministrator+elsewhere)
	case apierrors.IsNotFound(err):
		return failed(a.Home+" has no APIExport "+kcp.HomeExport, a.bootstrapAdvice()+elsewhere)
	case err != nil:
		return unable("read krop's APIExport", err)
	}
	if err = a.checkExport(ctx, &export); apierrors.IsForbidden(err) || plane.IsTransient(err) {
		return unable("read all of "+a.Home, err)
	} else if err != nil {
		return failed(a.Home+": "+quoted(err), a.bootstrapAdvice())
	}
	return passed(fmt.Sprintf("%s publishes krop's %d kinds", a.Home, len(a.Kinds)))
}

// isAbsent asks the parent, since kcp answers 403 for a workspace that does not exist.
func (a *attempt) isAbsent(ctx context.Context, workspace string) bool {
	parent, name := logicalcluster.NewPath(workspace).Split()
	if parent.Empty() {
		return false
	}
	_, err := get[metav1.PartialObjectMetadata](ctx, a, parent.String(), "/apis/tenancy.kcp.io/v1alpha1/workspaces/"+name)
	return apierrors.IsNotFound(err)
}

func (a *attempt) checkExport(ctx context.Context, export *apiExport) (err error) {
	a.export = v1alpha1.ExportKey{Cluster: logicalcluster.From(export), Name: export.Name}
	for _, kind := range a.Kinds {
		if err := a.client.CheckPublished(ctx, kind); err != nil {
			return fmt.Errorf("%s: %w", kind.Definition.Spec.Names.Kind, err)
		}
	}
	if err := a.client.CheckHomeSlice(ctx, a.export); err != nil {
		return err
	}
	if a.endpoints, err = a.endpointsOf(ctx, export); err != nil {
		return err
	}
	return a.checkBound(ctx, a.Home)
}

func (a *attempt) endpointsOf(ctx context.Context, export *apiExport) ([]endpoint, error) {
	if len(export.Spec.Resources) == 0 || export.Spec.Resources[0].Storage.Virtual == nil {
		return nil, errors.New("krop's APIExport has no virtual storage")
	}
	ref := export.Spec.Resources[0].Storage.Virtual.Reference
	a.sliceGroup = ptr.Deref(ref.APIGroup, "")
	path := fmt.Sprintf("/apis/%s/v1alpha1/%ss/%s", a.sliceGroup, strings.ToLower(ref.Kind), ref.Name)
	slice, err := get[endpointSlice](ctx, a, a.Home, path)
	if err != nil {
		return nil, err
	}
	for _, condition := range slice.Status.Conditions {
		if condition.Status == metav1.ConditionFalse {
			return nil, fmt.Errorf("the %s has %s=False: %s", ref.Kind, condition.Type, condition.Message)
		}
	}
	if len(slice.Status.Endpoints) == 0 {
		return nil, fmt.Errorf("the %s has no address of krop", ref.Kind)
	}
	return slice.Status.Endpoints, nil
}

var errNotBound = errors.New("no APIBinding is bound to krop's APIExport")

// checkBound fails with errNotBound also if the workspace uses another installation of krop.
func (a *attempt) checkBound(ctx context.Context, workspace string) error {
	bindings, err := get[apiBindingList](ctx, a, workspace, bindingsPath)
	if err == nil && !slices.ContainsFunc(bindings.Items, func(b apiBinding) bool {
		return b.Spec.Reference.Export.Name == a.export.Name &&
			b.Status.APIExportClusterName == a.export.Cluster.String() && b.Status.Phase == "Bound"
	}) {
		return errNotBound
	}
	return err
}
