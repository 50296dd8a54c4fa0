package reservation

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// sharedHost is used by the consumers alpha and beta. Its records are in a real etcd.
type sharedHost struct {
	*databaseHost
	store Store
}

var adminsHost = Site{Target: v1alpha1.TargetHost, Provider: "provider"}

func startSharedHost(t *testing.T) sharedHost {
	h := startDatabaseHost(t)
	member, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	h.must(err)
	t.Cleanup(member.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: member.Client()})
	h.must(err)
	t.Cleanup(backend.Close)
	return sharedHost{h, backend.Values("reserved")}
}

func (h sharedHost) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return h, nil
}

func (h sharedHost) addSecret(name, labels string) {
	h.create("secrets", objectsOf(h.t, "Secret.v1.", "metadata: {namespace: default, name: %s, labels: {%s}}")(name, labels))
}

func childOf(consumer logicalcluster.Name, name string, live *unstructured.Unstructured) Child {
	return Child{Object: plane.Object{GVR: databases, Name: consumer.String() + "-" + name}, Planned: true, Live: live}
}

func (h sharedHost) reserveSecret(consumer logicalcluster.Name, name string, live *unstructured.Unstructured) error {
	_, err := Check(h.t.Context(), h.store, h, Request{
		Secret: Secret{adminsHost, "default", name}, Consumer: consumer, Children: []Child{childOf(consumer, name, live)},
	})
	return err
}

func (h sharedHost) refer(consumer logicalcluster.Name, name string) error {
	return CheckReference(h.t.Context(), h.store, h, Secret{adminsHost, "default", name}, consumer)
}

func (h sharedHost) reserveExternal(consumer logicalcluster.Name, name string, live *unstructured.Unstructured) error {
	object := h.database(consumer.String(), name)
	rule := reading{isManaged: true}.rulesOf(object)[0]
	_, err := CheckExternal(h.t.Context(), h.store, h, ExternalRequest{
		Site: adminsHost, External: externalOf(object), Rule: rule, Outlives: live != nil && Outlives(live, rule),
		Consumer: consumer, Child: childOf(consumer, name, live), Holders: &Holders{},
	})
	return err
}

func (h sharedHost) deleteAndSweep(live *unstructured.Unstructured) {
	_, err := h.Delete(h.t.Context(), plane.Object{GVR: databases, Name: live.GetName()}, plane.DeleteOptions{Preconditions: metav1.Preconditions{UID: new(live.GetUID())}})
	h.must(err)
	h.must(Sweep(h.t.Context(), h.store, h))
}

func (h sharedHost) isTaken(what string, err error) {
	h.t.Helper()
	if !errors.Is(err, ErrTaken) {
		h.t.Errorf("%s: got %v, want that the name is taken", what, err)
	}
}

func TestAConsumerGetsNoNameOfAnother(t *testing.T) {
	h := startSharedHost(t)
	h.checkReservedSecret()
	h.checkSecretsWithoutRecords()
	h.checkExternalNames()
	h.checkWiderWildcard()
}

func (h sharedHost) checkReservedSecret() {
	h.must(h.reserveSecret("alpha", "login", nil))
	h.isTaken("before the child is written", h.reserveSecret("beta", "login", nil))
	h.isTaken("a reference", h.refer("beta", "login"))
	h.must(h.refer("alpha", "login"))

	live := h.create("databases", h.database("alpha", "login"))
	h.must(h.reserveSecret("alpha", "login", live))
	h.must(Sweep(h.t.Context(), h.store, h))
	h.isTaken("while the child names it", h.reserveSecret("beta", "login", nil))

	h.addSecret("login", "")
	h.deleteAndSweep(live)
	h.isTaken("while the Secret outlasts the child", h.reserveSecret("beta", "login", nil))
}

// checkSecretsWithoutRecords has the state after a restore of krop.
func (h sharedHost) checkSecretsWithoutRecords() {
	h.addSecret("child", v1alpha1.LabelConsumerCluster+": alpha")
	h.isTaken("a Secret that is a child", h.reserveSecret("beta", "child", nil))
	h.isTaken("a reference to a child", h.refer("beta", "child"))

	h.create("databases", h.database("alpha", "written"))
	h.addSecret("written", "")
	h.isTaken("a Secret that was written for a child", h.reserveSecret("beta", "written", nil))

	h.addSecret("left", "for: db-abcdefg234567")
	h.isTaken("a Secret that a deleted child has left", h.reserveSecret("beta", "left", nil))

	h.addSecret("providers", "")
	h.must(h.reserveSecret("alpha", "providers", nil))
	h.must(h.reserveSecret("beta", "providers", nil))
}

func (h sharedHost) checkExternalNames() {
	h.must(h.reserveExternal("alpha", "planned", nil))
	h.isTaken("an external name before its child is written", h.reserveExternal("beta", "planned", nil))

	for _, policy := range []string{"Orphan", "Delete"} {
		name := strings.ToLower(policy)
		object := h.database("alpha", name)
		h.must(unstructured.SetNestedField(object.Object, policy, "spec", "deletionPolicy"))
		live := h.create("databases", object)
		h.must(h.reserveExternal("alpha", name, live))
		h.deleteAndSweep(live)
	}
	h.isTaken("an external object that outlives its child", h.reserveExternal("beta", "orphan", nil))
	h.must(h.reserveExternal("beta", "delete", nil))

	composed := h.database("composite", "composed")
	composed.SetLabels(nil)
	composed.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "example.org/v1", Kind: "Composite", Name: "a", UID: "a", Controller: new(true)}})
	h.create("databases", composed)
	h.isTaken("the external object of a composite", h.reserveExternal("beta", "composed", nil))
}

func (h sharedHost) checkWiderWildcard() {
	wide := External{Kind: "host name", Name: "*.example.org", IsWildcard: true}
	below := ExternalRequest{Site: adminsHost, External: External{Kind: wide.Kind, Name: "shop.example.org"}, Consumer: "beta"}
	h.must(below.checkHolder(h.t.Context(), h.store, holder{External: wide, consumer: "alpha"})) // an author's constant
	_, err := CheckExternal(h.t.Context(), h.store, h, ExternalRequest{Site: adminsHost, External: wide, Consumer: "alpha", Child: childOf("alpha", "wide", nil)})
	h.must(err)
	h.isTaken("a name below a reserved wildcard", below.checkHolder(h.t.Context(), h.store, holder{External: wide, consumer: "alpha"}))
}

func (h sharedHost) OnHost(v1alpha1.HostKey) plane.Planes { return h }
