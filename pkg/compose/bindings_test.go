package compose_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
)

func newBound(t *testing.T, blueprint string, spec map[string]any) (*fixture, *bindings) {
	t.Helper()
	f, bound := newFixture(t, blueprint, spec), &bindings{names: []string{"binding"}}
	f.composer = compose.New(f.planes, bound)
	f.write()
	return f, bound
}

// annotateAndMark does what a request does that only changes a safeguard.
func (f *fixture) annotateAndMark(key, value string) error {
	f.Helper()
	instance := f.store.get()
	v1alpha1.Annotate(instance, key, value)
	f.succeeds(f.program.ChooseDataPolicy(instance))
	f.store.put(instance)
	return f.composer.Mark(f.Context(), f.request())
}

func TestTheEndOfTheLastSafeguardGivesAChildBackToTheBindingWithoutAPass(t *testing.T) {
	f, _ := newBound(t, withSettings+"    holdsData: true\n", map[string]any{})
	for i, step := range []struct {
		key, value string
		owners     int
	}{
		{v1alpha1.AnnotationProtected, "true", 0},
		{v1alpha1.AnnotationProtected, "false", 1},
		{v1alpha1.AnnotationDataPolicy, "Retain", 0},
		{v1alpha1.AnnotationProtected, "true", 0},
		{v1alpha1.AnnotationProtected, "false", 0},
		{v1alpha1.AnnotationDataPolicy, "Delete", 1},
	} {
		f.succeeds(f.annotateAndMark(step.key, step.value))
		if got := f.child("settings").OwnerReferences; len(got) != step.owners {
			t.Errorf("step %d, %s=%s: the owners are %v, want %d", i, step.key, step.value, got, step.owners)
		}
	}
}

func TestAChildKeepsItsSafeguardUntilABindingCanOwnIt(t *testing.T) {
	for name, doubtful := range map[string]bindings{
		"the binding is being deleted": {names: []string{"binding"}, deleting: true},
		"the binding is unknown":       {err: plane.ErrNotReachable},
	} {
		t.Run(name, func(t *testing.T) {
			f, bound := newBound(t, withSettings, map[string]any{})
			f.succeeds(f.annotateAndMark(v1alpha1.AnnotationProtected, "true"))
			lasting := *bound
			*bound = doubtful
			if f.annotateAndMark(v1alpha1.AnnotationProtected, "false") == nil {
				t.Error("the user gets no warning")
			}
			if result, err := f.composer.Apply(t.Context(), f.request(), f.store); err != nil || result.Err == nil {
				t.Errorf("got the error %v, want a result that asks for another try", err)
			}
			if child := f.child("settings"); len(child.OwnerReferences) > 0 || !deletion.IsProtected(child) {
				t.Errorf("meanwhile, the child has the owners %v and the annotations %v", child.OwnerReferences, child.Annotations)
			}
			*bound = lasting
			f.apply()
			if child := f.child("settings"); len(child.OwnerReferences) != 1 || deletion.IsProtected(child) {
				t.Errorf("in the end, the child has the owners %v and the annotations %v", child.OwnerReferences, child.Annotations)
			}
		})
	}
}

func TestANamespaceThatOthersNeedDoesNotGoBackToTheBinding(t *testing.T) {
	f, _ := newBound(t, strings.Replace(housed, "POLICY", "Delete", 1), map[string]any{"size": "house"})
	for _, isOccupied := range []bool{false, true} {
		f.succeeds(f.annotateAndMark(v1alpha1.AnnotationProtected, "true"))
		f.composer.Neighbours = neighbourhood{occupied: isOccupied}
		f.succeeds(f.annotateAndMark(v1alpha1.AnnotationProtected, "false"))
		house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
		f.succeeds(err)
		if isOwned := len(house.OwnerReferences) > 0; isOwned == isOccupied {
			t.Errorf("occupied: %t, and the owners are %v", isOccupied, house.OwnerReferences)
		}
	}
}

func TestANamespaceThatIsTakenBackOnlyGoesWithTheBindingIfNobodyNeedsIt(t *testing.T) {
	for _, others := range []neighbourhood{{}, {occupied: true}, {err: errors.New("etcd is down")}} {
		f, _ := newBound(t, strings.Replace(housed, "POLICY", "Delete", 1), map[string]any{"size": "house"})
		f.composer.Neighbours = neighbourhood{occupied: true}
		f.teardown()
		f.replaceInstance()
		f.composer.Neighbours = others
		f.write()
		house, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace+"-house", metav1.GetOptions{})
		f.succeeds(err)
		if isNeeded := others.occupied || others.err != nil; isNeeded == (len(house.OwnerReferences) > 0) || house.Labels[v1alpha1.LabelNode] != "house" {
			t.Errorf("%+v: the owners are %v, and the labels %v", others, house.OwnerReferences, house.Labels)
		}
	}
}

const switchedData = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: source
    readyWhen: ["${source.data.size != 'late'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: source, namespace: CONSUMER}, data: {size: "${schema.spec.size}"}}
  - id: data
    holdsData: true
    includeWhen: ["${schema.spec.size != 'none'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: data, namespace: CONSUMER}, data: {size: "${source.data.size}"}}
`

func TestAChildThatNoPlanWritesFollowsAReplacedBinding(t *testing.T) {
	for name, strand := range map[string]func(*fixture){
		"it waits":        func(f *fixture) { f.change(map[string]any{"size": "late"}) },
		"it is an orphan": func(f *fixture) { f.change(map[string]any{"size": "none"}) },
		"its instance is held": func(f *fixture) {
			backup := f.store.get()
			f.userWrites(map[string]any{"size": "2"})
			f.store.put(backup)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, bound := newBound(t, switchedData, map[string]any{"size": "1"})
			strand(f)
			size := f.child("data").Data["size"]
			for _, names := range [][]string{{"binding"}, {"binding", "successor"}, {"successor"}, nil} {
				bound.names = names
				f.settle()
				child := f.child("data")
				var owners []string
				for _, owner := range child.OwnerReferences {
					owners = append(owners, owner.Name)
				}
				if !slices.Equal(owners, names) || child.Data["size"] != size {
					t.Errorf("the child has the owners %v and the size %s, want %v and %s", owners, child.Data["size"], names, size)
				}
			}
		})
	}
}

func TestARestoredInstanceDoesNotGiveAProtectedChildToTheBinding(t *testing.T) {
	f, _ := newBound(t, switchedData, map[string]any{"size": "1"})
	backup := f.store.get()
	f.annotateInstance(v1alpha1.AnnotationProtected, "true")
	f.userWrites(map[string]any{"size": "2"})
	f.store.put(backup)
	f.succeeds(f.composer.Mark(t.Context(), f.request()))
	f.settle()
	if owners := f.child("data").OwnerReferences; len(owners) > 0 {
		t.Errorf("kcp would delete the child with %v", owners)
	}
}

// The counter does not grow here, as when a plane is down.
func TestAnOutdatedPassDoesNotGiveAProtectedChildToTheBinding(t *testing.T) {
	f, _ := newBound(t, switchedData, map[string]any{"size": "1"})
	f.change(map[string]any{"size": "late"})
	f.settle()
	outdated := f.request()
	f.succeeds(f.annotateAndMark(v1alpha1.AnnotationProtected, "true"))
	// Otherwise its write would stop the pass.
	source := f.child("source")
	source.Annotations[v1alpha1.AnnotationInstanceProtected] = "false"
	_, err := f.client.CoreV1().ConfigMaps(source.Namespace).Update(t.Context(), source, metav1.UpdateOptions{})
	f.succeeds(err)

	_, err = f.composer.Apply(t.Context(), outdated, f.store)
	f.succeeds(err)
	if child := f.child("data"); len(child.OwnerReferences) > 0 || !deletion.IsProtected(child) {
		t.Errorf("the child has the owners %v and the annotations %v", child.OwnerReferences, child.Annotations)
	}
}
