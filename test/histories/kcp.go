package histories

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// willingKcp publishes every blueprint and grants every right. Its consumers have accepted all claims.
type willingKcp struct {
	blueprint.Publisher // nil: no blueprint is withdrawn
}

type permissionClaims = []v1alpha1.PermissionClaim

func (willingKcp) Check(context.Context, *engine.Program) error                 { return nil }
func (willingKcp) CheckOwner(context.Context, v1alpha1.ExportKey, string) error { return nil }
func (willingKcp) EnsureRoles(context.Context, *engine.Program) error           { return nil }

func (willingKcp) Publish(_ context.Context, _ *engine.Program, wanted permissionClaims) (string, permissionClaims, error) {
	return "identity", wanted, nil
}

func (willingKcp) Denied(context.Context, v1alpha1.Target, v1alpha1.ExportKey, []plane.Right) ([]plane.Right, error) {
	return nil, nil
}

func (willingKcp) DeniedTo(context.Context, user.Info, v1alpha1.ExportKey, []plane.Right) ([]plane.Right, error) {
	return nil, nil
}

func (willingKcp) Holders(context.Context, v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], bool) {
	return sets.New(consumer, homes[judge.Stranger].cluster), true
}

func (willingKcp) Awaited(v1alpha1.ExportKey, permissionClaims) (waiting, of int, missing permissionClaims) {
	return 0, 1, nil
}

func (willingKcp) Unaccepted(v1alpha1.ExportKey, logicalcluster.Name, permissionClaims) (permissionClaims, bool) {
	return nil, true
}

func (willingKcp) Changed(logicalcluster.Name, engine.UsedKinds) (time.Duration, bool) {
	return 0, false
}

func (willingKcp) User(context.Context, v1alpha1.Target, v1alpha1.ExportKey) (string, error) {
	return "krop", nil
}

func (willingKcp) HostNamespaces(context.Context) ([]string, error) { return nil, nil }

func (w willingKcp) RightsOn(v1alpha1.HostKey) plane.Rights { return w }

func (w willingKcp) ReadHolders(ctx context.Context, export v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], error) {
	holders, _ := w.Holders(ctx, export)
	return holders, nil
}

func newCompiler() *blueprint.Compiler {
	return &blueprint.Compiler{
		Schemas: func(context.Context, logicalcluster.Name) (blueprint.Schemas, error) { return schemas{}, nil },
		Claims: func(context.Context, *engine.Program, func(v1alpha1.NodeID) *field.Path) (permissionClaims, field.ErrorList, error) {
			return nil, nil, nil
		},
		Origins: func(context.Context, *engine.Program) (map[v1alpha1.NodeID]v1alpha1.ExportKey, error) {
			return nil, nil
		},
	}
}

// laterController ignores what is published: world.start gives that to the next controller.
type laterController struct{ blueprint.InstanceController }

func (laterController) Serve(v1alpha1.ExportKey, *registry.Programs, *registry.Records) error {
	return nil
}
func (laterController) Again(v1alpha1.ExportKey) {}

func (willingKcp) PathOf(logicalcluster.Name) (path logicalcluster.Path, known bool) {
	return path, true
}
