package kcp

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"testing"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/plane"
)

// synced is what kcp writes once it has labelled everything that a claim is for.
func synced(claim apisv1alpha2.PermissionClaim, selector apisv1alpha2.PermissionClaimSelector) func(*apisv1alpha2.APIBinding) {
	return func(from *apisv1alpha2.APIBinding) {
		from.Status.AppliedPermissionClaims = append(from.Status.AppliedPermissionClaims, apisv1alpha2.ScopedPermissionClaim{PermissionClaim: claim, Selector: selector})
	}
}

func rejects(claim apisv1alpha2.PermissionClaim) func(*apisv1alpha2.APIBinding) {
	return func(from *apisv1alpha2.APIBinding) {
		rejected := apisv1alpha2.AcceptablePermissionClaim{State: apisv1alpha2.ClaimRejected}
		rejected.PermissionClaim, rejected.Selector = claim, everything
		from.Spec.PermissionClaims = append(from.Spec.PermissionClaims, rejected)
	}
}

func TestObjectsAreShownOnceTheirClaimIsSynced(t *testing.T) {
	claim, other := configMaps("get"), configMaps("get")
	other.IdentityHash = "another"
	some := apisv1alpha2.PermissionClaimSelector{LabelSelector: metav1.LabelSelector{MatchLabels: map[string]string{"a": "b"}}}
	owns := func(from *apisv1alpha2.APIBinding) {
		from.Status.BoundResources = []apisv1alpha2.BoundAPIResource{{Resource: "configmaps"}}
	}
	for name, test := range map[string]struct {
		binding []func(*apisv1alpha2.APIBinding)
		want    bool
	}{
		"accepted and applied":                   {[]func(*apisv1alpha2.APIBinding){accepts(claim, everything), synced(claim, everything)}, true},
		"accepted":                               {[]func(*apisv1alpha2.APIBinding){accepts(claim, everything)}, false},
		"accepted; applied for fewer":            {[]func(*apisv1alpha2.APIBinding){accepts(claim, everything), synced(claim, some)}, false},
		"accepted; another kind's applied":       {[]func(*apisv1alpha2.APIBinding){accepts(claim, everything), synced(other, everything)}, false},
		"rejected, and still applied":            {[]func(*apisv1alpha2.APIBinding){rejects(claim), synced(claim, everything)}, false},
		"not claimed":                            {nil, false},
		"not claimed, but of the export's kinds": {[]func(*apisv1alpha2.APIBinding){owns}, true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := shows(apiBinding("consumer1", "1", test.binding...), schema.GroupResource{Resource: "configmaps"}); got != test.want {
				t.Errorf("shown: %t, want %t", got, test.want)
			}
		})
	}
	if !shows(apiBinding("consumer1", "1"), apiBindings) {
		t.Error("an export doesn't see its own bindings")
	}
}

func TestThatAClaimIsSyncedIsAnEvent(t *testing.T) {
	b, store := newTracked()
	var got []EventType
	b.Subscribe(func(event Event) { got = append(got, event.Type) })
	claim := configMaps("get")
	for _, each := range []*apisv1alpha2.APIBinding{
		apiBinding("consumer1", "1", accepts(claim, everything)),
		apiBinding("consumer1", "2", accepts(claim, everything), synced(claim, everything)),
	} {
		store.Put(asWatched(each))
	}
	if len(got) != 2 || got[1] != BindingChanged {
		t.Errorf("events %v, want the binding added, and changed when the claim is applied", got)
	}
}

// TestAClaimThatWasRevokedIsUnconfirmed tells the watch what happens to a claim, and asks whether lists are believed.
func TestAClaimThatWasRevokedIsUnconfirmed(t *testing.T) {
	claim := configMaps("get")
	shown := []func(*apisv1alpha2.APIBinding){accepts(claim, everything), synced(claim, everything)}
	revoked := []func(*apisv1alpha2.APIBinding){rejects(claim), synced(claim, everything)}
	hidden := []func(*apisv1alpha2.APIBinding){rejects(claim)}
	for name, test := range map[string]struct {
		history [][]func(*apisv1alpha2.APIBinding)
		want    bool
	}{
		"shown":                               {[][]func(*apisv1alpha2.APIBinding){shown}, true},
		"revoked":                             {[][]func(*apisv1alpha2.APIBinding){shown, revoked}, false},
		"accepted again before it was hidden": {[][]func(*apisv1alpha2.APIBinding){shown, revoked, shown}, false},
		"accepted again, and something else happened": {[][]func(*apisv1alpha2.APIBinding){shown, revoked, shown, shown}, false},
		"hidden, and shown again":                     {[][]func(*apisv1alpha2.APIBinding){shown, revoked, hidden, shown}, true},
	} {
		t.Run(name, func(t *testing.T) {
			b, store := newTracked()
			var last *apisv1alpha2.APIBinding
			for i, happened := range test.history {
				last = apiBinding("consumer1", strconv.Itoa(i), happened...)
				store.Put(asWatched(last))
			}
			resource := schema.GroupResource{Resource: "configmaps"}
			if got := b.isConfirmed(testExport, last, resource); got != test.want {
				t.Errorf("confirmed: %t, want %t", got, test.want)
			}
			if last.ResourceVersion = "not seen"; b.isConfirmed(testExport, last, resource) {
				t.Error("a binding that the watch hasn't seen yet is confirmed")
			}
		})
	}
}

var configMapsV1 = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}

// answers are what kcp answers for a consumer's workspace.
type answers struct {
	plane.Plane
	store    *shardBindings
	bindings []*apisv1alpha2.APIBinding // one for each time that they are listed; nil: kcp can't be reached
	created  error                      // of a dry run
}

func (a *answers) List(_ context.Context, gvr schema.GroupVersionResource, _ string, _ plane.ListOptions) ([]*unstructured.Unstructured, error) {
	if gvr != Bound() {
		return []*unstructured.Unstructured{{}}, nil
	}
	now := a.bindings[0]
	if a.bindings = a.bindings[1:]; now == nil {
		return nil, plane.ErrNotReachable
	}
	a.store.Put(asWatched(now))
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(now)
	return []*unstructured.Unstructured{{Object: object}}, err
}

func (a *answers) Find(_ context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	return nil, object, apierrors.NewNotFound(object.GVR.GroupResource(), object.Name)
}

func (a *answers) Create(_ context.Context, _ schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	if !options.DryRun || object.GetKind() != "ConfigMap" {
		return nil, errors.New("unexpected write")
	}
	return object, a.created
}

func TestListIsCompleteOrFails(t *testing.T) {
	claim := configMaps("get")
	shown := apiBinding("consumer1", "1", accepts(claim, everything), synced(claim, everything))
	hidden := apiBinding("consumer1", "2", accepts(claim, everything))
	changed := apiBinding("consumer1", "3", accepts(claim, everything), synced(claim, everything))
	changed.Generation = 2
	for name, test := range map[string]struct {
		bindings []*apisv1alpha2.APIBinding
		want     error
	}{
		"shown all the time":     {[]*apisv1alpha2.APIBinding{shown, shown}, nil},
		"shown in the meantime":  {[]*apisv1alpha2.APIBinding{hidden, shown}, plane.ErrIncomplete},
		"hidden in the meantime": {[]*apisv1alpha2.APIBinding{shown, hidden}, plane.ErrIncomplete},
		"hidden and shown again": {[]*apisv1alpha2.APIBinding{shown, changed}, plane.ErrIncomplete},
		"never shown":            {[]*apisv1alpha2.APIBinding{hidden, hidden}, plane.ErrIncomplete},
		"not known before":       {[]*apisv1alpha2.APIBinding{nil}, plane.ErrNotReachable},
		"not known after":        {[]*apisv1alpha2.APIBinding{shown, nil}, plane.ErrNotReachable},
	} {
		t.Run(name, func(t *testing.T) {
			b, store := newTracked()
			at := b.Complete(&answers{store: store, bindings: test.bindings}, testExport, "consumer1")
			found, err := at.List(t.Context(), configMapsV1, "", plane.ListOptions{Labels: labels.Everything(), Limit: 10})
			if !errors.Is(err, test.want) || err == nil && len(found) != 1 {
				t.Errorf("got %d objects, %v, want %v", len(found), err, test.want)
			}
		})
	}
}

func TestATrustingListAsksForNoBindingOnceTheClaimIsApplied(t *testing.T) {
	claim := configMaps("get")
	shown := apiBinding("consumer1", "1", accepts(claim, everything), synced(claim, everything))
	hidden := apiBinding("consumer1", "2", accepts(claim, everything))
	b, store := newTracked()
	kcp := &answers{store: store, bindings: []*apisv1alpha2.APIBinding{hidden, hidden}}
	list := func(watched *apisv1alpha2.APIBinding) error {
		store.Put(asWatched(watched))
		_, err := b.Complete(kcp, testExport, "consumer1").List(t.Context(), configMapsV1, "", plane.ListOptions{Labels: labels.Everything(), Limit: 10, TrustsWatch: true})
		return err
	}
	if err := list(shown); err != nil || len(kcp.bindings) != 2 {
		t.Errorf("with the claim: %v, and %d reads of the binding", err, 2-len(kcp.bindings))
	}
	if err := list(hidden); !errors.Is(err, plane.ErrIncomplete) {
		t.Errorf("without it: %v", err)
	}
}

func TestAnObjectIsGoneOnlyIfItCouldBeCreated(t *testing.T) {
	resource := configMapsV1.GroupResource()
	notServed := apierrors.NewGenericServerResponse(http.StatusNotFound, "POST", resource, "", "404 page not found", 0, true)
	for name, test := range map[string]struct {
		created error
		want    error // nil: it is gone
	}{
		"it could be created":        {nil, nil},
		"it exists":                  {apierrors.NewAlreadyExists(resource, "c"), plane.ErrIncomplete},
		"the claim isn't accepted":   {apierrors.NewForbidden(resource, "c", errors.New(`User "krop" cannot create resource "configmaps" in API group ""`)), plane.ErrIncomplete},
		"its kind isn't claimed":     {notServed, notServed},
		"its namespace is gone, too": {apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "n"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			b, store := newTracked()
			store.Listed()
			bound := apiBinding("consumer1", "1")
			at := b.Complete(&answers{store: store, bindings: []*apisv1alpha2.APIBinding{bound, bound}, created: test.created}, testExport, "consumer1")
			_, _, err := at.Find(t.Context(), plane.Object{GVR: configMapsV1, Kind: "ConfigMap", Namespace: "n", Name: "c"})
			if plane.IsGone(err) != (test.want == nil) || test.want != nil && !errors.Is(err, test.want) {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
}
