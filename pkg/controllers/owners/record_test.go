package owners

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/metadata"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func referencesTo(uids ...types.UID) (references []metav1.OwnerReference) {
	for _, uid := range uids {
		references = append(references, metav1.OwnerReference{UID: uid})
	}
	return references
}

func TestAnInstanceOnlyGoesWhenAllOfItsOwnersTakeItAlong(t *testing.T) {
	const background, orphaning = metav1.DeletePropagationBackground, metav1.DeletePropagationOrphan
	for name, c := range map[string]struct {
		seen deletedOwners
		left []types.UID
		goes bool
	}{
		"both are deleted":          {deletedOwners{"a": background, "b": background}, []types.UID{"a", "b"}, true},
		"one is deleted":            {deletedOwners{"a": background}, []types.UID{"b"}, false},
		"one orphans it":            {deletedOwners{"a": background, "b": orphaning}, nil, false},
		"a former owner is deleted": {deletedOwners{"c": background}, []types.UID{"a", "b"}, false},
	} {
		owned := &unstructured.Unstructured{}
		owned.SetOwnerReferences(referencesTo("a", "b"))
		record(owned, c.seen)
		if goes := len(recordedIn(owned)) > 0; goes != c.goes || !slices.Equal(owned.GetOwnerReferences(), referencesTo(c.left...)) {
			t.Errorf("%s: it goes: %t, and has the owners %v", name, goes, owned.GetOwnerReferences())
		}
	}
}

func TestOnlyADeletionThatAConsumerHasAskedForCountsForOwnedInstances(t *testing.T) {
	child := &unstructured.Unstructured{}
	child.SetUID("a child")
	child.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
	const background = metav1.DeletePropagationBackground
	got, err := new(Collector).confirmed(t.Context(), []sighting{
		{owner: owner{uid: "an instance"}, policy: background},
		{owner: ownerOf(child), policy: background},
		{owner: owner{uid: "not confirmed in time"}, policy: background, by: claimed{namespaced: true}, at: time.Now().Add(-2 * confirmWithin)},
	})
	if want := (deletedOwners{"an instance": background}); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

// loggedObjects notes the writes that it gets.
type loggedObjects struct {
	metadata.Getter
	log string
}

func (l *loggedObjects) Namespace(string) metadata.ResourceInterface { return l }

func (l *loggedObjects) Delete(_ context.Context, _ string, options metav1.DeleteOptions, _ ...string) error {
	l.log += fmt.Sprintf("delete %s at %s", *options.Preconditions.UID, *options.Preconditions.ResourceVersion)
	return nil
}

func (l *loggedObjects) Patch(_ context.Context, _ string, _ types.PatchType, patch []byte, _ metav1.PatchOptions, _ ...string) (*metav1.PartialObjectMetadata, error) {
	patched := &metav1.PartialObjectMetadata{}
	err := json.Unmarshal(patch, patched)
	l.log += "disown at " + patched.ResourceVersion
	for _, left := range patched.OwnerReferences {
		l.log += ", keep " + string(left.UID)
	}
	return patched, err
}

func TestAnOwnedObjectOnlyGoesUnchangedAndWithItsLastOwner(t *testing.T) {
	for name, c := range map[string]struct {
		owners []types.UID
		parent string
		policy metav1.DeletionPropagation
		want   string
	}{
		"no owner":          {},
		"another owner":     {owners: []types.UID{"other"}},
		"the last owner":    {owners: []types.UID{"deleted"}, want: "delete object at 7"},
		"a second owner":    {owners: []types.UID{"deleted", "other"}, want: "disown at 7, keep other"},
		"--cascade=orphan":  {owners: []types.UID{"deleted"}, policy: metav1.DeletePropagationOrphan, want: "disown at 7"},
		"the owner's child": {owners: []types.UID{"deleted"}, parent: "deleted"},
	} {
		objects := &loggedObjects{}
		p := propagation{objects: objects, deleted: sets.New[types.UID]("deleted"), policy: c.policy}
		err := p.handle(t.Context(), &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
			UID: "object", ResourceVersion: "7", OwnerReferences: referencesTo(c.owners...), Labels: map[string]string{v1alpha1.LabelInstanceUID: c.parent},
		}})
		if err != nil || objects.log != c.want {
			t.Errorf("%s: got %q, %v, want %q", name, objects.log, err, c.want)
		}
	}
}
