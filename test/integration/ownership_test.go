package integration

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

var owneds = schema.GroupVersionResource{Group: "owned.example.org", Version: "v1alpha1", Resource: "owneds"}

// newOwner is a consumer who has bound the blueprint in testdata/owned.yaml.
func newOwner(t *testing.T, name string) actor {
	t.Helper()
	consumer := newUser(t, name)
	binding := strings.NewReplacer("rigs.host.", "owneds.owned.", "rigs", "owneds").Replace(rigBinding)
	consumer.appliesBinding(fmt.Sprintf(binding, offers), owned("probe", "probe-"+name))
	return consumer
}

func owned(name, server string) *unstructured.Unstructured {
	object := bundle(name, map[string]any{"server": server})
	object.SetAPIVersion(owneds.GroupVersion().String())
	object.SetKind("Owned")
	return object
}

// TestWhatOthersOwnStaysTheirs has two consumers with instances of one name, and a restart of krop.
func TestWhatOthersOwnStaysTheirs(t *testing.T) {
	alone(t)
	provider, host := theOffers(t), as(t, testbed.Host)
	provider.offersFile(testdata("owned.yaml"))
	host.kubectl("create", "configmap", "legacy", "--from-literal=level=9")
	first, second := newOwner(t, "owner-a"), newOwner(t, "owner-b")

	_, err := first.in(owneds).Create(t.Context(), owned("same", "legacy"), metav1.CreateOptions{})
	consent := v1alpha1.AnnotationAdoptableBy + "=" + provider.cluster() + "/owneds.owned.example.org"
	if !apierrors.IsConflict(err) || !strings.Contains(err.Error(), consent) {
		t.Fatalf("without consent: got %v, want a Conflict that names %s", err, consent)
	}
	host.kubectl("annotate", "configmap", "legacy", consent)
	created, err := first.in(owneds).Create(t.Context(), owned("same", "legacy"), metav1.CreateOptions{})
	must(t, err)
	must(t, host.has(configMaps, "legacy", "hello", "data", "text"))
	must(t, host.has(configMaps, "legacy", "9", "data", "level"))
	if name := provider.child(configMaps, created, "record").GetName(); !strings.HasPrefix(name, "acme-same-") || len(name) > 40 {
		t.Errorf("the provider's child is called %s", name)
	}
	_, err = second.in(owneds).Create(t.Context(), owned("same", "legacy"), metav1.CreateOptions{})
	if !apierrors.IsConflict(err) || strings.Contains(err.Error(), first.cluster()) {
		t.Errorf("another consumer gets %v, want a Conflict that doesn't name the first", err)
	}
	_, err = second.in(owneds).Create(t.Context(), owned("same", "its-own"), metav1.CreateOptions{})
	must(t, err)

	first.patch(configMaps, "same-owned", `{"data":{"level":"7"}}`)
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "an edit leaves what others have changed", func() error {
		_, err := first.in(owneds).Patch(t.Context(), "same", mergePatch, []byte(`{"spec":{"text":"edited","level":"3"}}`), metav1.PatchOptions{})
		return err
	})
	must(t, first.has(configMaps, "same-owned", "edited", "data", "text"))
	must(t, first.has(configMaps, "same-owned", "7", "data", "level"))
	must(t, host.has(configMaps, "legacy", "9", "data", "level"))
	must(t, second.has(configMaps, "same-owned", "hello", "data", "text"))
	must(t, second.has(configMaps, "same-owned", "1", "data", "level"))

	// Nobody else owns the field here: if krop still did, an edit would remove it.
	second.patch(owneds, "same", `{"spec":{"text":"edited too"}}`)
	second.patch(owneds, "same", `{"spec":{"text":"edited again"}}`)
	must(t, second.has(configMaps, "same-owned", "edited again", "data", "text"))
	must(t, second.has(configMaps, "same-owned", "1", "data", "level"))
	must(t, host.has(configMaps, "its-own", "1", "data", "level"))

	first.delete(configMaps, "same-owned")
	eventually(t, "a child that is created again begins with the instance's value", func() error {
		return first.has(configMaps, "same-owned", "3", "data", "level")
	})
	for _, consumer := range []actor{first, second} {
		consumer.delete(owneds, "same")
		eventually(t, "the instance goes", func() error { return consumer.missing(owneds, "same") })
	}
	must(t, host.has(configMaps, "legacy", "9", "data", "level")) // it was there before, and its blueprint orphans it
	host.kubectl("delete", "configmap", "legacy", "its-own")
}
