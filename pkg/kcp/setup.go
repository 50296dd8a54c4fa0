package kcp

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"github.com/kcp-dev/sdk/apis/core"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// SetupConfig says how a workspace is to be set up.
type SetupConfig struct {
	// REST is an admin of the workspace. See Bootstrap and Prepare.
	REST *rest.Config
	// Home is the path of krop's own workspace. Empty means DefaultHome.
	Home string
	// KropUser is the name of krop's user in kcp.
	KropUser string
	// Report is told what was done about each object. May be nil.
	Report func(object, outcome string)
	// Warn is told what will keep krop from working fully. May be nil.
	Warn func(problem error)
}

// Prepare applies the provider's manifests, and waits until blueprints can be published.
// It is idempotent. What blueprints may compose in the workspace is the provider's to decide: the role for that is created, and then left
// alone. The host of config.REST ends in /clusters/ and the path of the provider's workspace.
func Prepare(ctx context.Context, config SetupConfig) error {
	client, err := New(Config{REST: config.REST, Home: logicalcluster.NewPath(config.Home)})
	if err != nil {
		return err
	}
	_, path, found := strings.Cut(strings.TrimRight(config.REST.Host, "/"), "/clusters/")
	if !found {
		return fmt.Errorf("the server %q is no workspace's: expected https://host:port/clusters/<workspace>", config.REST.Host)
	}
	config.Home = client.home.String()
	s := setup{SetupConfig: config}
	if s.workspace, err = client.workspace(logicalcluster.NewPath(path)); err != nil {
		return err
	}
	if err := s.checkNameIsFree(ctx); err != nil {
		return err
	}
	if err := s.applyPartition(ctx); err != nil {
		return err
	}
	if err := s.apply(ctx, manifests.KropRights); err != nil {
		return err
	}
	if err := s.createAbsent(ctx, manifests.ChildKinds); err != nil {
		return err
	}
	if err := s.bind(ctx); apierrors.IsForbidden(err) {
		return fmt.Errorf("%w; ask an administrator of kcp to prepare this workspace, or to name one of your groups with krop bootstrap --bind-group", err)
	} else if err != nil {
		return err
	}
	s.checkRoute(ctx)
	if err := s.learnVersion(ctx); err != nil || s.on.slices != apiExportSlices {
		return err
	}
	return s.applyRouteGuard(ctx)
}

// checkRoute warns if the workspace's shard doesn't know where krop is. It doesn't need krop to run.
func (s *setup) checkRoute(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	_, err := s.dynamic.Resource(blueprintResource.WithVersion(v1alpha1.GroupVersion.Version)).List(ctx, metav1.ListOptions{Limit: 1})
	if isUnresolved(err) {
		s.warn(fmt.Errorf("this workspace's shard can't find krop; ask krop's administrator to run krop bootstrap and krop check: %w", err))
	}
}

// applyPartition first binds the API of partitions, if the workspace's type has not done that.
func (s *setup) applyPartition(ctx context.Context) error {
	err := poll(ctx, "kcp to serve partitions", func(ctx context.Context) (bool, error) {
		_, err := s.dynamic.Resource(partitions).List(ctx, metav1.ListOptions{Limit: 1})
		if isUnknownResource(err) {
			return false, s.bindPartitions(ctx)
		}
		return err == nil, err
	})
	if err != nil {
		return err
	}
	return s.apply(ctx, manifests.Partition)
}

func (s *setup) bindPartitions(ctx context.Context) error {
	bindings := s.kcp.ApisV1alpha2().APIBindings()
	existing, err := bindings.List(ctx, metav1.ListOptions{})
	if err != nil || slices.ContainsFunc(existing.Items, func(binding apisv1alpha2.APIBinding) bool {
		return binding.Spec.Reference.Export != nil && binding.Spec.Reference.Export.Name == partitions.Group
	}) {
		return err
	}
	binding := &apisv1alpha2.APIBinding{ObjectMeta: metav1.ObjectMeta{Name: partitions.Group}}
	binding.Spec.Reference.Export = &apisv1alpha2.ExportBindingReference{Path: core.RootCluster.String(), Name: partitions.Group}
	if _, err = bindings.Create(ctx, binding, metav1.CreateOptions{FieldManager: fieldManager}); err == nil {
		s.said("apibinding.apis.kcp.io/"+binding.Name, outcomeCreated)
	}
	return err
}

// setup applies manifests to a workspace.
type setup struct {
	SetupConfig
	*workspace
	on         version // set by learnVersion
	bindGroups []string
	kinds      []OwnKind
}

func (s *setup) said(object, outcome string) {
	if s.Report != nil {
		s.Report(object, outcome)
	}
}

func (s *setup) warn(problem error) {
	if s.Warn != nil {
		s.Warn(problem)
	}
}

func (s *setup) learnVersion(ctx context.Context) error {
	return poll(ctx, "the APIs of kcp's cache", func(ctx context.Context) (is bool, err error) {
		s.on, err = s.version(ctx)
		return err == nil, err
	})
}

// applySlices applies what endpoint slices need in krop's own workspace.
func (s *setup) applySlices(ctx context.Context) error {
	if err := s.learnVersion(ctx); err != nil {
		return err
	}
	if err := s.applyPartition(ctx); err != nil {
		return err
	}
	if err := s.apply(ctx, manifests.EndpointSliceCRD); err != nil {
		return err
	}
	return s.awaitSliceKind(ctx)
}

// applyCachedResource is for krop's own workspace.
func (s *setup) applyCachedResource(ctx context.Context) error {
	if s.on.slices == cachedSlices {
		return s.apply(ctx, manifests.CachedResource)
	}
	if err := s.releaseFinalizer(ctx, v032.cached); err != nil {
		return err
	}
	return s.applyRouteGuard(ctx)
}

func (s *setup) awaitSliceKind(ctx context.Context) error {
	return poll(ctx, "the kind of the endpoint slices", func(ctx context.Context) (bool, error) {
		_, err := s.dynamic.Resource(endpointSlices).List(ctx, metav1.ListOptions{Limit: 1})
		return served(err)
	})
}

// bind binds krop's own export.
func (s *setup) bind(ctx context.Context) error {
	if err := s.apply(ctx, manifests.Binding); err != nil {
		return err
	}
	begun := time.Now()
	return poll(ctx, "the binding to "+HomeExport, func(ctx context.Context) (bool, error) {
		found, err := s.kcp.ApisV1alpha2().APIBindings().Get(ctx, HomeExport, metav1.GetOptions{})
		if err != nil {
			return false, err
		}
		bound := found.Status.Phase == apisv1alpha2.APIBindingPhaseBound
		if bound || time.Since(begun) < conflictPatience {
			return bound, nil
		}
		return false, namingConflict(found)
	})
}

// awaitCache waits until kcp has accepted that cached resource. Without the feature gate, kcp stores it and never looks at it.
func (s *setup) awaitCache(ctx context.Context) error {
	if s.on.slices != cachedSlices {
		return nil // applyRouteGuard has waited
	}
	what := fmt.Sprintf("the %s %s (is kcp's feature gate CacheAPIs on?)", s.on.cached.GroupResource(), cachedResourceName)
	return poll(ctx, what, func(ctx context.Context) (bool, error) {
		found, err := s.dynamic.Resource(s.on.cached).Get(ctx, cachedResourceName, metav1.GetOptions{})
		return err == nil && isReplicating(found), err
	})
}

func (s *setup) apply(ctx context.Context, names ...string) error {
	return s.each(ctx, names, func(ctx context.Context, object *unstructured.Unstructured) (string, error) {
		return applyObject(ctx, s.workspace, object)
	})
}

func (s *setup) createAbsent(ctx context.Context, names ...string) error {
	return s.each(ctx, names, func(ctx context.Context, object *unstructured.Unstructured) (string, error) {
		_, err := s.dynamic.Resource(resourceOf(object)).Create(ctx, object, metav1.CreateOptions{FieldManager: fieldManager})
		if apierrors.IsAlreadyExists(err) {
			return outcomeUnchanged, nil
		}
		return outcomeCreated, err
	})
}

// each does something with the objects of manifests.
func (s *setup) each(ctx context.Context, names []string, do func(context.Context, *unstructured.Unstructured) (outcome string, err error)) error {
	for _, name := range names {
		objects, err := manifests.Objects(name)
		if err != nil {
			return err
		}
		for _, object := range objects {
			if err := s.customize(object); err != nil {
				return fmt.Errorf("manifest %s: %w", name, err)
			}
			var outcome string
			err := poll(ctx, "kcp to accept "+kindName(object), func(ctx context.Context) (is bool, err error) {
				outcome, err = do(ctx, object)
				return err == nil, err
			})
			if err != nil {
				return fmt.Errorf("manifest %s: %s: %w", name, object.GetName(), err)
			}
			s.said(kindName(object), outcome)
		}
	}
	return nil
}

// customize replaces what the manifests say about users, groups and krop's workspace by what was configured.
func (s *setup) customize(object *unstructured.Unstructured) error {
	switch object.GetKind() {
	case "APIBinding":
		return unstructured.SetNestedField(object.Object, s.Home, "spec", "reference", "export", "path")
	case "ClusterRole":
		if err := setImpersonatedUser(object, s.KropUser); err != nil {
			return err
		}
		return addOwnKinds(object, s.kinds)
	case "ClusterRoleBinding":
		if object.GetName() == usageBindersRole {
			return nil
		}
		if object.GetName() == shardReaderRole { // all installations have one in root
			object.SetName(shardReaderRole + ":" + s.Home)
		}
		return unstructured.SetNestedSlice(object.Object, s.subjects(object.GetName()), "subjects")
	default:
		return nil
	}
}

func (s *setup) subjects(role string) []any {
	subject := func(kind, name string) any {
		return map[string]any{"apiGroup": rbacv1.GroupName, "kind": kind, "name": name}
	}
	if role != bindersRole {
		return []any{subject(rbacv1.UserKind, s.KropUser)}
	}
	groups := make([]any, 0, len(s.bindGroups))
	for _, group := range s.bindGroups {
		groups = append(groups, subject(rbacv1.GroupKind, group))
	}
	return groups
}

// The roles in manifests.Binders: who may bind the blueprint kind is configured, and everybody may bind the kind Usage.
const (
	bindersRole      = "krop-binder"
	usageBindersRole = "krop-usage-binder"
)

func isReplicating(cached *unstructured.Unstructured) bool {
	phase, _, _ := unstructured.NestedString(cached.Object, "status", "phase")
	return phase == "Ready" && cached.GetDeletionTimestamp() == nil
}
