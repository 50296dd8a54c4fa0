package protection

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Kcp reads what users have declared. *kcp.Bindings is one.
type Kcp interface {
	// EachUsage reads those of a workspace. It fails if it has left one out. home is krop's own workspace.
	EachUsage(ctx context.Context, home, cluster logicalcluster.Name, visit func(v1alpha1.Usage)) error
	// SeenBound says whether the workspace was seen to have bound the export.
	SeenBound(export v1alpha1.ExportKey, cluster logicalcluster.Name) bool
}

// Finder finds all users of an instance, stored and declared. Safe for concurrent use.
type Finder struct {
	stored Storage
	kcp    Kcp
}

// NewFinder returns a finder. Call FollowUsages before the blueprints are loaded.
func NewFinder(stored Storage, kcp Kcp) *Finder { return &Finder{stored: stored, kcp: kcp} }

// Users returns who uses an instance. It fails if it may have missed one. It warns a request of Usages that protect nothing.
func (f *Finder) Users(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error) {
	users, err := StoredUsers(ctx, f.stored, export, used)
	if err != nil {
		return nil, err
	}
	declared, others, err := f.declared(ctx, used)
	if len(declared) == 0 {
		warnOfMistakes(ctx, f.stored, export, logicalcluster.From(used), others)
	}
	return append(users, declared...), err
}

// Awaited returns who uses an instance that is being deleted. Declarations that can't be read must not keep it for ever.
func (f *Finder) Awaited(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error) {
	users, err := StoredUsers(ctx, f.stored, export, used)
	if err != nil {
		return nil, err
	}
	declared, _, err := f.declared(ctx, used)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("what users have declared to use an instance is ignored", "uid", used.GetUID(), "err", err)
	}
	return append(users, declared...), nil
}

// declared also returns what the Usages of other instances of the kind name.
func (f *Finder) declared(ctx context.Context, used *unstructured.Unstructured) (users []User, others []reference, err error) {
	home, err := f.stored.Home()
	if err != nil {
		return nil, nil, err
	}
	var usages []v1alpha1.Usage
	cluster := logicalcluster.From(used)
	err = f.kcp.EachUsage(ctx, home, cluster, func(usage v1alpha1.Usage) {
		switch of := usage.Spec.Of; {
		case !of.IsOf(used.GroupVersionKind().GroupKind()):
		case refersTo(of.ResourceRef, used):
			usages = append(usages, usage)
		case len(others) < maxReferences:
			others = append(others, reference{usage.Name, of})
		}
	})
	if err != nil {
		return nil, nil, err
	}
	users, err = DeclaredUsers(ctx, f.stored, usages, cluster, func(export v1alpha1.ExportKey) bool { return f.kcp.SeenBound(export, cluster) })
	return users, others, err
}
