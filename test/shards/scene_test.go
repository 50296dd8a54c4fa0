package shards

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// patience is many times what an event takes on a busy machine, and longer than krop's longest pause between two tries.
	patience = 90 * time.Second
)

// scene is a test on the shared test bed.
type scene struct{ *testing.T }

// newScene is a test after which krop check has to find nothing.
func newScene(t *testing.T) scene {
	s := scene{t}
	s.finally(func(ctx context.Context) error {
		if t.Failed() {
			return nil
		}
		_, err := bed.Settled(ctx)
		return err
	})
	return s
}

func (s scene) finally(do func(context.Context) error) {
	s.Cleanup(func() { s.must(do(context.Background())) }) // the test's own context has ended
}

// step ends the test if it fails: each step begins where the last one has ended.
func (s scene) step(name string, do func(scene)) {
	if !s.Run(name, func(t *testing.T) { do(scene{t}) }) {
		s.FailNow()
	}
}

// each runs a test for some consumers at once.
func (s scene) each(consumers []consumer, test func(scene, consumer)) {
	for _, c := range consumers {
		s.Run(fmt.Sprintf("on %s from %s", c.shard, c.provider), func(t *testing.T) {
			t.Parallel()
			test(scene{t}, c)
		})
	}
}

func (s scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func patiently(check func() error) error {
	return poll.Within(patience).Until(context.Background(), check)
}

func (s scene) eventually(check func() error) {
	s.Helper()
	s.must(patiently(check))
}

func mentions(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing in: %s", part, text)
		}
	}
	return nil
}

func (s scene) client(user testbed.User) dynamic.Interface {
	config, err := bed.Config(user)
	s.must(err)
	return dynamic.NewForConfigOrDie(config)
}

func (s scene) cluster(user testbed.User) string {
	s.Helper()
	cluster, err := bed.Cluster(s.Context(), user)
	s.must(err)
	return cluster
}

// kubectl returns all that a command prints, which must succeed.
func (s scene) kubectl(user testbed.User, args ...string) string {
	s.Helper()
	output, err := bed.Kubectl(user).Run(s.Context(), args...)
	s.must(err)
	return output.Stdout + output.Stderr
}

// inKropsWorkspace is kubectl of kcp's administrator there.
func (s scene) inKropsWorkspace(args ...string) string {
	s.Helper()
	config, err := bed.Config(testbed.Admin)
	s.must(err)
	return s.kubectl(testbed.Admin, append(args, "--server="+config.Host+":krop")...)
}

func (s scene) restartKrop(flags ...string) {
	s.Helper()
	bed.Krop.Kill()
	s.must(bed.Krop.Start(s.Context(), testbed.WithFlags(flags...)))
}

// startSecondReplica lets a test crash either replica. Afterwards only the first one runs, and gets all requests.
func (s scene) startSecondReplica() {
	s.Helper()
	s.finally(func(ctx context.Context) error {
		bed.Krop.Kill()
		if err := bed.Krop.Start(ctx); err != nil {
			return err
		}
		bed.Proxies.Krop.Lead(bed.Krop.Address())
		return bed.SecondKrop.Stop()
	})
	s.must(bed.SecondKrop.Start(s.Context()))
}
