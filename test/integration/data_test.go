package integration

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

var volumes = bundles.GroupVersion().WithResource("volumes")

func volume(name, policy string) *unstructured.Unstructured {
	made := bundle(name, nil)
	made.SetKind("Volume")
	if policy != "" {
		made.SetAnnotations(map[string]string{"krop.opendefense.cloud/data-policy": policy})
	}
	return made
}

// newVolumes is a provider of volumes, and a consumer.
func newVolumes(t *testing.T, name string) (provider, consumer actor) {
	t.Helper()
	user, of := bed.NewConsumer(t, name), layer{bed.NewProvider(t, name+"provider"), volumes, "Volume"}
	provider = as(t, of.provider)
	provider.offersFile(testdata("volumes.yaml"))
	must(t, bindLayer(t.Context(), user, of))
	return provider, as(t, user)
}

// keepsAfterDeletion deletes a volume and checks which of its children stay.
func (a actor) keepsAfterDeletion(name string, data bool) {
	a.t.Helper()
	a.delete(volumes, name)
	eventually(a.t, name+" goes", func() error { return a.missing(volumes, name) })
	must(a.t, a.missing(configMaps, name+"-plain"))
	if gone := a.missing(configMaps, name+"-near") == nil; gone == data {
		a.t.Errorf("the data of %s is gone: %v", name, gone)
	}
}

func (a actor) makesVolume(name, policy string) *unstructured.Unstructured {
	a.t.Helper()
	made, err := a.in(volumes).Create(a.t.Context(), volume(name, policy), metav1.CreateOptions{})
	must(a.t, err)
	return made
}

func TestTheConsumerChoosesWhatHappensToData(t *testing.T) {
	t.Parallel()
	provider, consumer := newVolumes(t, "data")

	// Delete is the default. A choice counts as soon as it is made, and needs no other change.
	consumer.makesVolume("deleted", "")
	consumer.keepsAfterDeletion("deleted", false)
	consumer.makesVolume("late", "")
	consumer.kubectl("annotate", "volume", "late", "krop.opendefense.cloud/data-policy=Orphan")
	consumer.keepsAfterDeletion("late", true)

	// Orphan: the next instance of the name continues with it.
	left := consumer.get(configMaps, "late-near").GetUID()
	consumer.makesVolume("late", "")
	if now := consumer.get(configMaps, "late-near").GetUID(); now != left {
		t.Errorf("the next instance has %s, want %s, which was orphaned", now, left)
	}

	// Retain: no instance gets it until somebody releases it.
	kept := consumer.makesVolume("kept", "Retain")
	far := provider.child(configMaps, kept, "far").GetName()
	consumer.keepsAfterDeletion("kept", true)
	must(t, provider.has(configMaps, far, "hello", "data", "text"))
	_, err := consumer.in(volumes).Create(t.Context(), volume("kept", "Retain"), metav1.CreateOptions{})
	for _, want := range []string{"it holds data that was retained", "data of a deleted instance of this name is retained on the provider plane"} {
		if !apierrors.IsConflict(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("the next instance is answered with %v, want 409 with %q", err, want)
		}
	}
	consumer.kubectl("annotate", "configmap", "kept-near", "krop.opendefense.cloud/retained-")
	provider.kubectl("annotate", "configmap", far, "krop.opendefense.cloud/retained-")
	consumer.makesVolume("kept", "")
}

func TestRetainedDataOutlivesTheBinding(t *testing.T) {
	t.Parallel()
	provider, consumer := newVolumes(t, "unbounddata")
	kept := consumer.makesVolume("kept", "Retain")
	consumer.makesVolume("deleted", "")
	far := provider.child(configMaps, kept, "far").GetName()
	consumer.kubectl("delete", "apibinding", "volumes", "--timeout=60s")
	provider.deletesOrphan(".spec.instance.name", "kept") // as the end of the grace period would
	eventually(t, "what is not retained is gone", func() error {
		if err := consumer.missing(configMaps, "deleted-near"); err != nil {
			return err
		}
		if left := provider.get(configMaps, far).GetLabels(); len(left) > 0 {
			return fmt.Errorf("the retained object has the labels %v", left)
		}
		return consumer.missing(configMaps, "kept-plain")
	})
	must(t, consumer.has(configMaps, "kept-near", "hello", "data", "text"))
}
