package shards

import (
	"context"
	"os"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	root, beta = testbed.RootShard, testbed.SecondShard
	// grace is so short that krop deletes within a test what it wrongly takes for absent.
	grace   = time.Second
	example = "../../examples/project/"
	export  = "projects.example.org"
	// monitor may read krop's metrics.
	monitor = "monitor"
)

var bed *fixture.Bed

// Both providers offer projects, which hold no data.
const providerOnRoot, providerOnBeta testbed.User = "provider-on-root", testbed.Provider

// consumer is a workspace on a shard that has bound the projects of a provider.
type consumer struct {
	user     testbed.User
	shard    string
	provider testbed.User
}

// The four placements, by the consumer's shard and the provider's.
var (
	rootOfRoot = consumer{"root-of-root", root, providerOnRoot}
	betaOfRoot = consumer{"beta-of-root", beta, providerOnRoot}
	rootOfBeta = consumer{testbed.Consumer, root, providerOnBeta}
	betaOfBeta = consumer{testbed.Consumer2, beta, providerOnBeta}

	placements = []consumer{rootOfRoot, betaOfRoot, rootOfBeta, betaOfBeta}
	crossing   = []consumer{betaOfRoot, rootOfBeta}
)

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{
			Topology: testbed.Sharded, Faults: true, WithoutHost: true, Progress: os.Stderr,
			KropFlags: []string{"--resync=1h", "--monitoring-names=" + monitor, "--orphan-grace-period=" + grace.String(), "--provider-grace-period=" + grace.String()},
		},
		Prepare: offerOnBothShards,
	}.Run(m, &bed))
}

func offerOnBothShards(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return offer(ctx, providerOnRoot, root, rootOfRoot, betaOfRoot) })
	all.Go(func() error { return offer(ctx, providerOnBeta, beta, rootOfBeta, betaOfBeta) })
	return all.Wait()
}

// offer makes a provider of projects on a shard, and its consumers.
func offer(ctx context.Context, provider testbed.User, shard string, consumers ...consumer) error {
	if err := bed.AddUserOn(ctx, provider, shard); err != nil {
		return err
	}
	if _, err := bed.Kubectl(provider).Run(ctx, "krop", "prepare"); err != nil {
		return err
	}
	if err := bed.OfferFile(ctx, provider, example+"blueprint.yaml"); err != nil {
		return err
	}
	all, ctx := errgroup.WithContext(ctx)
	for _, c := range consumers {
		all.Go(func() error { return c.join(ctx) })
	}
	return all.Wait()
}

// join makes the workspace and its binding.
func (c consumer) join(ctx context.Context) error {
	if err := bed.AllowBinding(ctx, c.provider, c.user); err != nil {
		return err
	}
	if err := bed.AddUserOn(ctx, c.user, c.shard); err != nil {
		return err
	}
	return c.bind(ctx, export)
}

// bind tries again while the right to bind is on its way to the consumer's shard.
func (c consumer) bind(ctx context.Context, name string) error {
	return patiently(func() error {
		_, err := bed.Kubectl(c.user).Run(ctx, "krop", "bind", c.provider.Workspace()+":"+name)
		return err
	})
}
