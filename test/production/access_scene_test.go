package production

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// The workspaces, each with its owner, apart from the last one: it is the consumer's too, and has bound nothing.
const (
	providerUser        testbed.User = "access-provider"
	anotherProviderUser testbed.User = "access-provider-two"
	consumerUser        testbed.User = "access-consumer"
	anotherConsumerUser testbed.User = "access-consumer-two"
	unboundWorkspace    testbed.User = "access-unbound"
)

// servedTimeout is many times the seconds that the shards take to learn of each other's objects.
const servedTimeout = time.Minute

const owner = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: consumer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: access-consumer}]
`

const note = `{"apiVersion": "access.example.org/v1alpha1", "kind": "Note", "metadata": {"name": "same", "namespace": "default"}}`

// setUp makes workspaces and the objects that are asked for. Both providers and both consumers call theirs alike.
func setUp(t *testing.T, bed *fixture.Bed) map[object]target {
	t.Helper()
	must(t, together(
		func() error { return publish(t, bed, providerUser) },
		func() error { return publish(t, bed, anotherProviderUser) },
		func() error { return bed.AddUser(t.Context(), consumerUser) },
		func() error { return bed.AddUser(t.Context(), anotherConsumerUser) },
		func() error { return bed.AddUser(t.Context(), unboundWorkspace) },
	))
	_, err := bed.Kubectl(unboundWorkspace).Apply(t.Context(), owner)
	must(t, err)
	for _, user := range []testbed.User{consumerUser, anotherConsumerUser} {
		must(t, bed.AllowBinding(t.Context(), providerUser, user))
	}
	must(t, together(
		func() error { return use(t, bed, consumerUser) },
		func() error { return use(t, bed, anotherConsumerUser) },
	))
	return targets(t, bed)
}

func together(steps ...func() error) error {
	var all errgroup.Group
	for _, step := range steps {
		all.Go(step)
	}
	return all.Wait()
}

// publish makes a provider with two blueprints.
func publish(t *testing.T, bed *fixture.Bed, user testbed.User) error {
	if err := bed.AddProvider(t.Context(), user); err != nil {
		return err
	}
	return bed.OfferFile(t.Context(), user, "testdata/provider.yaml")
}

// use has a consumer bind the first provider's export and make an instance.
func use(t *testing.T, bed *fixture.Bed, user testbed.User) error {
	if err := run(t, bed, user, "apply -f testdata/consumer.yaml"); err != nil {
		return err
	}
	if err := bed.AwaitUsable(t.Context(), user, "notes"); err != nil {
		return err
	}
	err := poll.Within(servedTimeout).Until(t.Context(), func() error {
		_, err := bed.Kubectl(user).Apply(t.Context(), note)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s can't create an instance: %w", user, err)
	}
	return run(t, bed, user, "wait --for=condition=Ready note/same --timeout=60s")
}

// run runs kubectl commands until one fails.
func run(t *testing.T, bed *fixture.Bed, user testbed.User, commands ...string) error {
	for _, command := range commands {
		if _, err := bed.Kubectl(user).Run(t.Context(), strings.Fields(command)...); err != nil {
			return err
		}
	}
	return nil
}

// targets are the objects in the table.
func targets(t *testing.T, bed *fixture.Bed) map[object]target {
	t.Helper()
	notes := target{
		export:     clusterOf(t, bed, providerUser) + "/notes.access.example.org",
		cluster:    clusterOf(t, bed, consumerUser),
		collection: "/apis/access.example.org/v1alpha1/namespaces/default/notes",
		stored:     read(t, bed, consumerUser, "note/same"),
	}
	throughExport := notes
	throughExport.throughExport = true
	found := map[object]target{
		instance:           notes,
		status:             notes.under("/status"),
		unknownSubresource: notes.under("/scale"),
		unbound:            notes.in(clusterOf(t, bed, unboundWorkspace)),
		wildcard:           notes.in("*"),
		exportInstance:     throughExport,
		exportWildcard:     throughExport.in("*"),
	}
	home := target{export: homeExport(t, bed), cluster: clusterOf(t, bed, providerUser)}
	home.collection, home.stored = "/apis/krop.opendefense.cloud/v1alpha1/resourcegraphdefinitions", read(t, bed, providerUser, "rgd/drafts")
	found[blueprint] = home
	home.collection, home.stored = "/apis/krop.opendefense.cloud/v1alpha1/graphrevisions", read(t, bed, providerUser, "graphrevision/drafts-r1")
	found[revision] = home
	return found
}

// homeExport is krop's own, which has blueprints and their revisions.
func homeExport(t *testing.T, bed *fixture.Bed) string {
	t.Helper()
	return kubectl(t, bed, testbed.Admin, "get", "workspace", "krop", "-o", "jsonpath={.spec.cluster}") + "/krop.opendefense.cloud"
}

func clusterOf(t *testing.T, bed *fixture.Bed, user testbed.User) string {
	t.Helper()
	cluster, err := bed.Cluster(t.Context(), user)
	must(t, err)
	return cluster
}

func read(t *testing.T, bed *fixture.Bed, user testbed.User, name string) *unstructured.Unstructured {
	t.Helper()
	found := &unstructured.Unstructured{}
	must(t, found.UnmarshalJSON([]byte(kubectl(t, bed, user, "get", name, "-o", "json"))))
	return found
}

func kubectl(t *testing.T, bed *fixture.Bed, user testbed.User, args ...string) string {
	t.Helper()
	output, err := bed.Kubectl(user).Run(t.Context(), args...)
	must(t, err)
	return output.Stdout
}
