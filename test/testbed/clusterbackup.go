package testbed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// revisionBump is more than a test writes after a backup, so that no resourceVersion is used twice.
const revisionBump = 1_000_000

// BackUp saves a snapshot of the cluster's etcd in the folder of the test bed.
func (c *Cluster) BackUp() (file string, _ error) {
	to, err := os.CreateTemp(c.bed.Dir(), string(c.Admin)+"-*.db")
	if err != nil {
		return "", err
	}
	state := c.etcd().Server.Backend().Snapshot()
	_, err = state.WriteTo(to)
	return to.Name(), errors.Join(err, state.Close(), to.Close())
}

// Restore takes the cluster back to a file of BackUp. It restarts the cluster's servers, and the agents that run.
func (c *Cluster) Restore(ctx context.Context, file string) error {
	servers := slices.Clone(c.servers)
	for _, agent := range c.Agents {
		if p := agent.current(); p != nil && p.Running() {
			servers = append(servers, agent.Server)
		}
	}
	for _, server := range slices.Backward(servers) {
		server.Kill()
	}
	if err := c.restoreEtcd(ctx, file); err != nil {
		return fmt.Errorf("restore the etcd of %s: %w", c.Admin, err)
	}
	for _, server := range servers {
		if err := server.Start(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) restoreEtcd(ctx context.Context, file string) error {
	b, name, old := c.bed, string(c.Admin), c.etcd()
	b.mu.Lock()
	b.etcds = slices.DeleteFunc(b.etcds, func(etcd *embed.Etcd) bool { return etcd == old })
	b.mu.Unlock()
	old.Close()
	config := old.Config()
	if err := os.RemoveAll(config.Dir); err != nil {
		return err
	}
	err := snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: file, SkipHashCheck: true, OutputDataDir: config.Dir, RevisionBump: revisionBump, MarkCompacted: true,
		Name: config.Name, PeerURLs: []string{embed.DefaultInitialAdvertisePeerURLs}, InitialCluster: config.InitialCluster,
	})
	if err != nil {
		return err
	}
	return b.startEtcdOf(ctx, name, name+"-etcd", c.etcdPort)
}

func (c *Cluster) etcd() *embed.Etcd {
	b := c.bed
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.etcds[slices.IndexFunc(b.etcds, func(etcd *embed.Etcd) bool { return etcd.Config().Dir == b.layout.data(string(c.Admin)) })]
}
