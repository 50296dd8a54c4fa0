package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// patience is far less than the agent's backstop, so that what passes passes because of an event or a retry.
const patience = 90 * time.Second

var (
	bed     *fixture.Bed
	cluster *testbed.Cluster
)

// sharedAPI is for the tests that disturb neither API nor Connection.
const sharedAPI = "shared"

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{WithoutHost: true, KropFlags: []string{"--resync=1h"}},
		Prepare: connectSharedAPI,
	}.Run(m, &bed))
}

func connectSharedAPI(ctx context.Context) (err error) {
	var offering sync.WaitGroup
	var offered error
	offering.Go(func() { offered = offer(ctx, sharedAPI, "stores") })
	if cluster, err = bed.StartCluster(ctx, "cluster"); err == nil {
		err = cluster.StartAgent(ctx, 0)
	}
	offering.Wait()
	if err := errors.Join(err, offered); err != nil {
		return err
	}
	if err := cluster.Connect(ctx, testbed.Consumer, sharedAPI); err != nil {
		return err
	}
	_, err = cluster.Kubectl().Run(ctx, "wait", "--for=condition=Ready", "clusterbinding/"+sharedAPI, "--timeout="+patience.String())
	return err
}

func blueprint(name, file string) string {
	text, err := os.ReadFile("testdata/" + file + ".yaml")
	if err != nil {
		panic(err)
	}
	return strings.ReplaceAll(string(text), "NAME", name)
}

// offer publishes stores.NAME.example.org, and binds it in the consumer's workspace.
func offer(ctx context.Context, name, file string) error {
	if err := bed.Apply(ctx, testbed.Provider, blueprint(name, file)); err != nil {
		return err
	}
	return bed.Bind(ctx, testbed.Consumer, testbed.Provider, name, "--name="+name)
}

func clientOf(t *testing.T, user testbed.User) dynamic.Interface {
	t.Helper()
	config, err := bed.Config(user)
	must(t, err)
	client, err := dynamic.NewForConfig(config)
	must(t, err)
	return client
}

var eventually = poll.Within(patience).Succeeds

func contains(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text := fmt.Sprint(got); !strings.Contains(text, part) {
			t.Fatalf("%q is not in: %s", part, text)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
