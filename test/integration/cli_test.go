package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// sees is the graph that krop tree shows of an instance.
func (a actor) sees(instance string) *graph.Graph {
	a.t.Helper()
	seen := &graph.Graph{}
	must(a.t, json.Unmarshal([]byte(a.kubectl("krop", "tree", instance, "-o", "json")), seen))
	return seen
}

func nodeIn(t *testing.T, g *graph.Graph, resource string) graph.Node {
	t.Helper()
	for _, node := range g.Nodes {
		if node.ResourceID == resource {
			return node
		}
	}
	t.Fatalf("%s/%s has no %s", g.Instance.Kind, g.Instance.Name, resource)
	return graph.Node{}
}

// isTold checks that krop why speaks of all that is named.
func (a actor) isTold(instance string, names ...string) error {
	a.t.Helper()
	told := a.kubectl("krop", "why", instance)
	for _, name := range names {
		if !strings.Contains(told, name) {
			return fmt.Errorf("%q is not mentioned in:\n%s", name, told)
		}
	}
	a.t.Log("\n" + told)
	return nil
}

func TestCommandLineShowsWhatAnInstanceWaitsFor(t *testing.T) {
	t.Parallel()
	consumer := newConsumer(t, "looks")
	consumer.create(bundle("waits", map[string]any{"parts": []any{"a", "b"}}))
	seen := consumer.sees("bundle/waits")
	if near := nodeIn(t, seen, "near"); near.State != v1alpha1.StateReady || near.CreatedAt == nil || near.Plane != v1alpha1.TargetConsumer {
		t.Errorf("near is %+v", near)
	}
	if relay := nodeIn(t, seen, "relay"); relay.State != v1alpha1.StatePending || !strings.HasPrefix(relay.WaitingFor, "far.data.token") {
		t.Errorf("relay is %+v", relay)
	}
	t.Log("\n" + consumer.kubectl("krop", "tree", "bundles"))
	must(t, consumer.isTold("bundle/waits", "is not ready", "far", "data.token", "relay", "provider"))

	provider := theOffers(t)
	far := provider.child(configMaps, consumer.get(bundles, "waits"), "far")
	provider.patch(configMaps, far.GetName(), `{"data":{"token":"acorn"}}`)
	eventually(t, "krop why says that it is ready", func() error { return consumer.isTold("bundle/waits", "is ready") })
}

func TestCommandLineShowsNestedInstances(t *testing.T) {
	t.Parallel()
	consumer := newGrower(t, "climbs")
	consumer.grows("ash", "hello")
	// If the request runs out of time for the last level, the loop writes it.
	eventually(t, "the branch has written its leaf", func() error {
		branch := nodeIn(t, consumer.sees("tree/ash"), "branch")
		if branch.Graph == nil || nodeIn(t, branch.Graph, "leaf").CreatedAt == nil {
			return errors.New("the branch is " + string(branch.State) + ": " + branch.Message)
		}
		return nil
	})
	branch := nodeIn(t, consumer.sees("tree/ash"), "branch")
	if branch.Graph == nil {
		t.Fatalf("the branch has no graph: %+v", branch)
	}
	if leaf := nodeIn(t, branch.Graph, "leaf"); leaf.Graph == nil || len(leaf.Graph.Nodes) == 0 {
		t.Errorf("the leaf has no graph: %+v", leaf)
	}
	t.Log("\n" + consumer.kubectl("krop", "tree", "tree/ash"))
	must(t, consumer.isTold("tree/ash", "branch", "leaf", "far", "data.token"))
}

// The command that krop why names resolves what it speaks of.
func TestCommandLineBindsAnAPIAndNamesWhatIsNotAccepted(t *testing.T) {
	t.Parallel()
	consumer := newUser(t, "binds")
	const export = "root:offers:bundles.test.example.org"
	t.Log("\n" + consumer.kubectl("krop", "bind", export))
	consumer.awaitBound("bundles")
	consumer.create(bundle("kept", nil))
	consumer.kubectl("krop", "bind", export, "--reject", "secrets")
	eventually(t, "krop why names the claim", func() error {
		return consumer.isTold("bundle/kept", "sealed", "secrets", "permission claim", "--accept", "kubectl krop bind "+export)
	})
	consumer.kubectl("krop", "bind", export, "--accept", "secrets")
	eventually(t, "the child is up to date again", func() error {
		if sealed := nodeIn(t, consumer.sees("bundle/kept"), "sealed"); sealed.State != v1alpha1.StateReady {
			return errors.New("sealed is " + string(sealed.State) + ": " + sealed.Message)
		}
		return nil
	})
}
