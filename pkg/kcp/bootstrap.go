package kcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	tenancyv1alpha1 "github.com/kcp-dev/sdk/apis/tenancy/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/plane"
)

// BootstrapConfig says how krop's own workspace is to be set up.
type BootstrapConfig struct {
	SetupConfig
	// ExternalURL is where kcp's shards reach krop. On kcp v0.32 it begins with one shard's --shard-virtual-workspace-url.
	ExternalURL string
	// BindGroups are the groups whose members may bind the blueprint kind.
	BindGroups []string
	// KeepBinders takes the place of BindGroups: those who may bind stay, except for the group of all users.
	KeepBinders bool
	// Kinds are krop's own kinds, the blueprint kind first. Empty means ResourceGraphDefinition, GraphRevision, Orphan and Usage.
	Kinds []OwnKind
}

// Outcomes that Report is told.
const (
	outcomeCreated    = "created"
	outcomeConfigured = "configured"
	outcomeUnchanged  = "unchanged"
)

// Bootstrap sets up krop's own workspace: the workspace, what endpoint slices refer to,
// the rights of krop's user, the export of the blueprint kind, who may bind it, and krop's own binding to it,
// through which krop later proves that kcp routes to it. It is idempotent, and returns the export's key. config.REST is
// an admin of the workspace and of its parent.
func Bootstrap(ctx context.Context, config BootstrapConfig) (v1alpha1.ExportKey, error) {
	if err := checkURL(config.ExternalURL); err != nil {
		return v1alpha1.ExportKey{}, fmt.Errorf("krop's address for shards: %w", err)
	}
	client, err := New(Config{REST: config.REST, ExternalURL: config.ExternalURL, Home: logicalcluster.NewPath(config.Home)})
	if err != nil {
		return v1alpha1.ExportKey{}, err
	}
	b := &bootstrap{Client: client, keepBinders: config.KeepBinders, own: setup{SetupConfig: config.SetupConfig, bindGroups: config.BindGroups}}
	b.own.Home = client.home.String()
	if b.own.kinds, err = config.kinds(); err != nil {
		return v1alpha1.ExportKey{}, err
	}
	cluster, err := b.ensureWorkspace(ctx)
	if err != nil {
		return v1alpha1.ExportKey{}, err
	}
	if b.own.workspace, err = client.workspace(cluster.Path()); err != nil {
		return v1alpha1.ExportKey{}, err
	}
	export := v1alpha1.ExportKey{Cluster: cluster, Name: HomeExport}
	for _, step := range []func(context.Context, v1alpha1.ExportKey) error{b.prepare, b.publish, b.bind, b.awaitCache} {
		if err := step(ctx, export); err != nil {
			return v1alpha1.ExportKey{}, err
		}
	}
	return export, nil
}

type bootstrap struct {
	*Client
	own         setup // of krop's workspace
	keepBinders bool
}

// bootstrapPoll is how often something that kcp has to do first is looked at.
const bootstrapPoll = 200 * time.Millisecond

// poll looks until done says so, or ctx ends; then the error says what was missing. A kcp that starts may not listen yet, or be too busy:
// unlike a request, a bootstrap has as long as it was given.
func poll(ctx context.Context, what string, done func(context.Context) (bool, error)) error {
	defer progress.Step(ctx, "Waiting for "+what)()
	var busy error
	err := wait.PollUntilContextCancel(ctx, bootstrapPoll, true, func(ctx context.Context) (is bool, err error) {
		is, err = done(ctx)
		if err != nil && ctx.Err() != nil {
			return false, ctx.Err() // the attempt before has the reason
		}
		if busy = nil; plane.IsTransient(err) {
			progress.Step(ctx, fmt.Sprintf("Waiting for %s: %v", what, err))
			busy, err = err, nil
		}
		return is, err
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("waiting for %s: %w", what, cmp.Or(busy, err))
	}
	return err
}

// ensureWorkspace creates krop's workspace if it is absent, waits until it is ready and returns its logical cluster.
func (b *bootstrap) ensureWorkspace(ctx context.Context) (logicalcluster.Name, error) {
	parent, ok := b.home.Parent()
	if !ok {
		return "", fmt.Errorf("krop's workspace %q has no parent: expected a path like %s", b.home, DefaultHome)
	}
	above, err := b.workspace(parent)
	if err != nil {
		return "", err
	}
	workspaces, name := above.kcp.TenancyV1alpha1().Workspaces(), b.home.Base()
	err = poll(ctx, "kcp to serve workspaces in "+parent.String(), func(ctx context.Context) (bool, error) {
		_, err := workspaces.List(ctx, metav1.ListOptions{Limit: 1})
		return served(err)
	})
	if err != nil {
		return "", err
	}
	var cluster logicalcluster.Name
	outcome := outcomeUnchanged
	err = poll(ctx, "the workspace "+b.home.String(), func(ctx context.Context) (bool, error) {
		found, err := workspaces.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			outcome = outcomeCreated
			found, err = workspaces.Create(ctx, universalWorkspace(name), metav1.CreateOptions{FieldManager: fieldManager})
		}
		if apierrors.IsAlreadyExists(err) {
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("workspace %s: %w", b.home, err)
		}
		cluster = logicalcluster.Name(found.Spec.Cluster)
		return found.Status.Phase == corev1alpha1.LogicalClusterPhaseReady && cluster != "", nil
	})
	b.own.said("workspace/"+b.home.String(), outcome)
	return cluster, err
}

func universalWorkspace(name string) *tenancyv1alpha1.Workspace {
	wanted := &tenancyv1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: name}}
	wanted.Spec.Type = &tenancyv1alpha1.WorkspaceTypeReference{Name: "universal", Path: logicalcluster.NewPath("root").String()}
	return wanted
}

// prepare applies what the export builds on.
func (b *bootstrap) prepare(ctx context.Context, _ v1alpha1.ExportKey) error {
	if err := b.grantShards(ctx); err != nil {
		return err
	}
	if err := b.own.applySlices(ctx); err != nil {
		return err
	}
	if err := b.own.applyCachedResource(ctx); err != nil {
		return err
	}
	return b.own.each(ctx, []string{manifests.ServerRights, manifests.Binders}, func(ctx context.Context, object *unstructured.Unstructured) (string, error) {
		if b.keepBinders && object.GetKind() == "ClusterRoleBinding" && object.GetName() == bindersRole {
			return b.closeBinders(ctx, object)
		}
		return applyObject(ctx, b.own.workspace, object)
	})
}

// served says whether a list shows that its kind is served. Other errors are none that waiting would mend.
func served(err error) (bool, error) {
	if isUnknownResource(err) {
		return false, nil
	}
	return err == nil, err
}

// publish publishes krop's own kinds, as any blueprint's kind is published.
func (b *bootstrap) publish(ctx context.Context, home v1alpha1.ExportKey) error {
	var failures []error
	for _, name := range exportsOfKinds(b.own.kinds) {
		p, err := b.publicationOfOwn(v1alpha1.ExportKey{Cluster: home.Cluster, Name: name})
		if err != nil {
			return err
		}
		failures = append(failures, b.write(ctx, p))
	}
	return errors.Join(failures...)
}

func (b *bootstrap) write(ctx context.Context, p *publication) error {
	err := poll(ctx, "kcp to accept the export "+p.export.Name, func(ctx context.Context) (bool, error) {
		_, err := p.write(ctx)
		return err == nil, err
	})
	if err != nil {
		return fmt.Errorf("publishing krop's own kinds: %w", err)
	}
	outcome := outcomeUnchanged
	if p.changed {
		outcome = outcomeConfigured
	}
	b.own.said("apiexport.apis.kcp.io/"+p.export.Name, outcome)
	return nil
}

// publicationOfOwn is an export of krop's own kinds. It claims nothing: what krop does in a provider's workspace it
// does with the rights that the provider's manifest grants its user, which the provider can trim kind by kind.
func (b *bootstrap) publicationOfOwn(export v1alpha1.ExportKey) (*publication, error) {
	p, err := b.publication(export, HomeExport)
	if err != nil {
		return nil, err
	}
	for _, kind := range b.own.kinds {
		if kind.export() != export.Name {
			continue
		}
		p.stored = kind.StoredByKcp
		definition := kind.Definition
		spec, err := json.Marshal(definition.Spec)
		if err != nil {
			return nil, fmt.Errorf("definition of %s: %w", definition.Name, err)
		}
		p.kinds = append(p.kinds, publishedKind{definition, digest(spec)[:16]})
	}
	return p, nil
}

// bind binds the export in its own workspace. That it becomes Bound does not need krop to run.
func (b *bootstrap) bind(ctx context.Context, _ v1alpha1.ExportKey) error { return b.own.bind(ctx) }

// awaitCache is last: it takes some seconds, in which the rest can be done.
func (b *bootstrap) awaitCache(ctx context.Context, _ v1alpha1.ExportKey) error {
	return b.own.awaitCache(ctx)
}
