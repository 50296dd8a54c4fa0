package hosts

import (
	"errors"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

func force(host *unstructured.Unstructured) {
	v1alpha1.Annotate(host, v1alpha1.AnnotationForceDelete, "true")
}

// isMissing checks what instances are told. Only plane.ErrHostGone lets them forget their children.
func (s *setup) isMissing(key v1alpha1.HostKey, want error) {
	s.Helper()
	if _, err := s.Connection(s.ctx, key); !errors.Is(err, want) {
		s.Fatalf("%s: got %v, want %v", key, err, want)
	}
}

func TestAHostStaysWhileAnythingIsOnItOrNamesIt(t *testing.T) {
	s := start(t)
	s.place("elsewhere", "us", nil)
	s.must(s.remove(metav1.DryRunAll))
	s.place("leaving", "us", &v1alpha1.Move{From: "eu"})
	s.rejects(s.remove(), apierrors.IsConflict, "1 instance")

	s.place("here", "eu", nil)
	s.add(s.users.Blueprints, "ResourceGraphDefinition", "stores", "schema: {apiVersion: v1, kind: Store}, hosts: {names: [eu]}")
	s.add(s.users.Functions.Records, "Function", "render", "image: example.org/render, host: eu")
	s.add(s.users.Operations.Records, "Operation", "backup", "steps: [{name: a, function: render}], writes: [{target: host, host: eu, apiVersion: v1, kind: Secret}]")
	for _, provider := range []logicalcluster.Name{providerCluster, "another"} {
		spec := v1alpha1.OrphanSpec{
			Export: v1alpha1.ExportReference{Cluster: provider.String(), Name: stores.Name}, Instance: &v1alpha1.OrphanInstance{},
			Child: &v1alpha1.OrphanChild{Target: v1alpha1.TargetHost, Host: "eu", UID: "volume"},
		}
		_, _, err := s.users.Orphans.Review(s.ctx, spec, deletion.Facts{Cause: v1alpha1.CauseProviderAbsent, Data: v1alpha1.DataHeld}, time.Hour)
		s.must(err)
	}
	s.rejects(s.remove(), apierrors.IsConflict, "2 instances", "1 orphan", `blueprint "stores"`, `Function "render"`, `Operation "backup"`)
}

func TestAHostStaysWhileABlueprintIsNotLoaded(t *testing.T) {
	s := start(t)
	s.users.Catalog = &registry.Catalog{}
	s.rejects(s.remove(), apierrors.IsServiceUnavailable)
	s.users.Catalog.Expect(stores, "stores")
	s.users.Catalog.MarkSynced()
	s.rejects(s.remove(), apierrors.IsServiceUnavailable)
}

func TestAHostThatIsOnlyMissingIsNotGivenUp(t *testing.T) {
	s := start(t)
	s.place("a", "eu", nil)
	s.must(s.update(force))
	s.must(s.remove(metav1.DryRunAll))
	s.must(s.objects.Records.Delete(s.ctx, kinds.Key(hostKey).Record())) // as after a restore
	s.isMissing(hostKey, plane.ErrNoSuchHost)
}

func TestAHostIsGivenUpForItsProviderAndOnlyWhileSomethingNamesIt(t *testing.T) {
	s := start(t)
	placed := s.place("a", "eu", nil)
	s.must(s.update(force))
	s.must(s.remove())
	s.forgetGivenUp(s.ctx)
	s.isMissing(hostKey, plane.ErrHostGone)
	s.isMissing(v1alpha1.HostKey{Cluster: "another", Name: "eu"}, plane.ErrNoSuchHost)

	s.must(s.instances.Delete(s.ctx, placed))
	s.forgetGivenUp(s.ctx)
	s.isMissing(hostKey, plane.ErrNoSuchHost)
}

func TestANewHostGetsNoOtherClusterWhileInstancesMayBeOnTheEarlierOne(t *testing.T) {
	s := start(t)
	s.place("a", "eu", nil)
	s.must(s.update(force))
	s.must(s.remove())
	object := s.parse("{kind: Host}")
	inherit := func() error {
		named := metav1.ObjectMeta{Name: "eu", Annotations: map[string]string{v1alpha1.AnnotationCluster: providerCluster.String()}}
		return admission{s.Controller}.inheritIdentity(s.ctx, object, &v1alpha1.Host{ObjectMeta: named})
	}
	s.must(inherit())
	if got := identityIn(object); got != "first" {
		t.Errorf("the identity is %q", got)
	}
	s.users.Catalog = &registry.Catalog{}
	s.rejects(inherit(), apierrors.IsServiceUnavailable)
}

func TestTheHostOfALostProviderGoesOnlyUnusedAndAfterTheGracePeriod(t *testing.T) {
	s := start(t)
	host, err := s.objects.Get(s.ctx, kinds.Key(hostKey))
	s.must(err)
	pass := func(overdue bool, want error) {
		t.Helper()
		f := s.newReconciler(&kinds.Loop{Key: kinds.Key(hostKey)})
		s.must(f.deleteIfUnused(s.ctx, host, kinds.Provider{LostAt: new(metav1.Now()), Overdue: overdue}))
		if _, err := s.objects.Get(s.ctx, kinds.Key(hostKey)); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	pass(false, nil)
	placed := s.place("a", "eu", nil)
	pass(true, nil)
	s.must(s.instances.Delete(s.ctx, placed))
	pass(true, kinds.ErrGone)
}
