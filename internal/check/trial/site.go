package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kcp-dev/sdk/apis/core"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// annotationUnschedulable, with any value, keeps kcp from putting new workspaces on a shard.
const annotationUnschedulable = "experimental.core.kcp.io/unschedulable"

// site is the trial's part of one shard.
type site struct {
	*trial
	shard  string
	number int
	// virtualWorkspaces is the address that the shard advertises for them.
	virtualWorkspaces string
	baseURL           string
	// group is that of the provider's APIs. Each site has its own, so that consumers can bind those of two.
	group                         string
	provider, consumer, neighbour *workspace
	// outsider binds no API of the provider. hasLookalike says that it may have the objects of an impostor.
	outsider     *workspace
	hasLookalike bool
	// requested are the blueprints that may exist, in the order of their creation.
	requested []blueprint
}

func (t *trial) findShards(ctx context.Context) (success, error) {
	var shards corev1alpha1.ShardList
	err := t.await(ctx, func() (err error) {
		shards, err = get[corev1alpha1.ShardList](ctx, t.server.resource(core.RootCluster.String(), shardsPath))
		return err
	})
	if err != nil {
		return success{}, err
	}
	var closed []string
	for _, shard := range shards.Items {
		if _, isClosed := shard.Annotations[annotationUnschedulable]; isClosed {
			closed = append(closed, shard.Name)
		} else {
			t.addSite(shard.Name, shard.Spec)
		}
	}
	if len(t.sites) == 0 {
		return success{}, diagnosedError{errors.New("no shard takes new workspaces"), "Remove the annotation " + annotationUnschedulable + " from a shard."}
	}
	shown := success{message: "the trial runs on " + v1alpha1.Count(len(t.sites), "shard")}
	if len(closed) > 0 {
		shown.warning = "These shards take no new workspaces, and are not tested: " + strings.Join(closed, ", ") + "."
	}
	return shown, nil
}

// addSite numbers its names, since that of a shard need not fit into a DNS label.
func (t *trial) addSite(shard string, spec corev1alpha1.ShardSpec) {
	number := len(t.sites) + 1
	t.sites = append(t.sites, &site{
		trial: t, shard: shard, number: number, baseURL: strings.TrimRight(spec.BaseURL, "/"),
		virtualWorkspaces: strings.TrimRight(cmp.Or(spec.VirtualWorkspaceURL, spec.BaseURL), "/"),
		group:             fmt.Sprintf("krop-trial-%d.example.org", number),
		provider:          t.newWorkspace("provider", number),
		consumer:          t.newWorkspace("consumer", number),
		neighbour:         t.newWorkspace("neighbour", number),
		outsider:          t.newWorkspace("outsider", number),
	})
}

func (s *site) workspaces() []*workspace {
	return []*workspace{s.provider, s.consumer, s.neighbour, s.outsider}
}

func (s *site) steps() []step {
	return []step{
		{
			name: "workspaces", run: s.createWorkspaces,
			action: "Check that the shard is ready, has the label name=" + s.shard + ", and reaches kcp's virtual workspaces at its --shard-virtual-workspace-url.",
		},
		{
			name: "prepare", run: s.prepare,
			action: "Check that you may bind krop's APIExport, and that kcp's cache server runs. Run krop bootstrap again after an upgrade.",
		},
		{name: "publish", run: s.publishTrials, action: repairPublishing},
	}
}

func (s *site) createWorkspaces(ctx context.Context) (success, error) {
	var creates, checks []func() error
	for _, w := range s.workspaces() {
		creates = append(creates, func() error { return s.createWorkspace(ctx, w, s.shard) })
		checks = append(checks, func() error { return s.checkWorkspace(ctx, w) })
	}
	err := s.await(ctx, append(creates, checks...)...)
	return success{message: "a provider and two consumers are in " + s.Parent + ":" + s.namePrefix() + "*"}, err
}

func (s *site) prepare(ctx context.Context) (success, error) {
	config := kcp.SetupConfig{REST: s.configFor(s.provider), Home: s.Home, KropUser: s.KropUser}
	if err := s.await(ctx, func() error { return kcp.Prepare(ctx, config) }); err != nil {
		return success{}, err
	}
	if err := s.await(ctx, func() error { return discard(s.blueprints().open(ctx)) }); err != nil {
		return success{}, cmp.Or(s.diagnoseRoute(ctx), err)
	}
	return success{message: "krop serves its kinds to the provider"}, s.await(ctx, func() error { return s.findKropsKinds(ctx) })
}

// diagnoseRoute checks the setup again, which can test a shard only once that has a provider. It returns nil if it finds no cause.
func (s *site) diagnoseRoute(ctx context.Context) error {
	config := s.Config.Config
	config.Providers, config.Wait = []string{s.provider.path}, 0
	if report, err := setupcheck.Run(ctx, config); err == nil {
		return failureIn(report)
	}
	return nil
}
