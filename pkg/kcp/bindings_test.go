package kcp_test

import (
	"encoding/json"
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/test/testbed"
)

// follow tracks exports and waits until their bindings are known. Each event is put into events, which may be nil.
func (w *world) follow(t *testing.T, events chan<- kcp.Event, exports ...v1alpha1.ExportKey) *kcp.Bindings {
	t.Helper()
	bindings := kcp.NewBindings(w.publisher(t))
	t.Cleanup(bindings.Close)
	bindings.Subscribe(func(event kcp.Event) {
		if events != nil {
			events <- event
		}
	})
	for _, export := range exports {
		if err := bindings.Track(export); err != nil {
			t.Fatal(err)
		}
		eventually(t, "its bindings are known", func() (bool, string) {
			_, known := bindings.Unaccepted(export, "nobody", nil)
			return known, ""
		})
	}
	return bindings
}

func TestBindingsAreFollowedByEvent(t *testing.T) {
	w := start(t)
	program := w.program(t, "follows", "Follow")
	claims := w.publishAll(t, program)
	consumer := w.cluster(t, testbed.Consumer)
	events := make(chan kcp.Event, 100)
	bindings := w.follow(t, events, program.Export)
	expect(t, events, kcp.BindingsListed, "")

	if bound, known := bindings.Bound(t.Context(), program.Export, consumer); bound || !known {
		t.Errorf("before: bound %t, known %t, want false, true", bound, known)
	}
	w.bind(t, testbed.Consumer, program.Export.Name, claims)
	expect(t, events, kcp.BindingAdded, consumer)
	if bound, known := bindings.Bound(t.Context(), program.Export, consumer); !bound || !known {
		t.Errorf("bound %t, known %t, want true, true", bound, known)
	}
	eventually(t, "the binding is in the cache", func() (bool, string) {
		return slices.Contains(bindings.Clusters(program.Export), consumer), ""
	})
	unaccepted := func(want ...v1alpha1.PermissionClaim) {
		t.Helper()
		eventually(t, "what isn't accepted is known", func() (bool, string) {
			missing, known := bindings.Unaccepted(program.Export, consumer, claims)
			return known && cmp.Equal(missing, want, cmpopts.EquateEmpty()), cmp.Diff(want, missing)
		})
	}
	unaccepted()
	w.apply(t, testbed.Consumer, bindingManifest(program.Export.Name, claims[1:]))
	unaccepted(claims[0])
	w.apply(t, testbed.Consumer, bindingManifest(program.Export.Name, claims))
	eventually(t, "a claim that is accepted again takes effect", func() (bool, string) {
		return len(bindings.ConfirmUnaccepted(t.Context(), program.Export, consumer, claims)) == 0, ""
	})

	w.kubectl(t, testbed.Consumer, "delete", "apibinding", program.Export.Name)
	expect(t, events, kcp.BindingRemoved, consumer)
	if bound, known := bindings.Bound(t.Context(), program.Export, consumer); bound || !known {
		t.Errorf("after: bound %t, known %t, want false, true", bound, known)
	}
}

func TestASuccessorOwnsWhatItsPredecessorOwned(t *testing.T) {
	w := start(t)
	program := w.program(t, "heirs", "Heir")
	claims := w.publishAll(t, program)
	consumer := w.cluster(t, testbed.Consumer)
	bindings := w.follow(t, nil, program.Export)
	owned := func(want ...string) {
		t.Helper()
		eventually(t, "the owners are "+strings.Join(want, " and "), func() (bool, string) {
			owners, err := bindings.Owners(t.Context(), program.Export, consumer)
			var names []string
			for _, owner := range owners {
				names = append(names, owner.Name)
			}
			return slices.Equal(names, want), strings.Join(names, ", ") + errorText(err)
		})
	}
	w.bind(t, testbed.Consumer, program.Export.Name, claims)
	owned(program.Export.Name)
	successor := strings.Replace(bindingManifest(program.Export.Name, claims), "{name: "+program.Export.Name+"}", "{name: zz-successor}", 1)
	w.apply(t, testbed.Consumer, successor)
	defer w.kubectl(t, testbed.Consumer, "delete", "apibinding", "zz-successor")
	owned(program.Export.Name, "zz-successor")
	w.kubectl(t, testbed.Consumer, "delete", "apibinding", program.Export.Name)
	if holders, known := bindings.Holders(t.Context(), program.Export); !known || !holders.Has(consumer) {
		t.Errorf("holders %v, known %t, want the consumer", holders, known)
	}
	owned("zz-successor")
}

func TestABindingThatIsBeingDeletedIsNotConfirmedAsAnOwner(t *testing.T) {
	w := start(t)
	program := w.program(t, "leavers", "Leaver")
	claims := w.publishAll(t, program)
	consumer, name := w.cluster(t, testbed.Consumer), program.Export.Name
	bindings := w.follow(t, nil, program.Export)
	w.bind(t, testbed.Consumer, name, claims)
	var owners []metav1.OwnerReference
	eventually(t, "the binding is confirmed", func() (bool, string) {
		var err error
		if owners, err = bindings.Owners(t.Context(), program.Export, consumer); err == nil {
			err = bindings.ConfirmOwners(t.Context(), program.Export, consumer, owners)
		}
		return err == nil, errorText(err)
	})
	isRefused := func(when string) {
		t.Helper()
		if err := bindings.ConfirmOwners(t.Context(), program.Export, consumer, owners); !errors.Is(err, plane.ErrNotReachable) || plane.IsGone(err) {
			t.Errorf("%s, the answer is %v, want that the workspace can't be reached", when, err)
		}
	}

	w.kubectl(t, testbed.Consumer, "patch", "apibinding", name, "--type=json", `-p=[{"op": "add", "path": "/metadata/finalizers/-", "value": "example.org/slow"}]`)
	w.kubectl(t, testbed.Consumer, "delete", "apibinding", name, "--cascade=orphan", "--wait=false")
	isRefused("while it is being deleted")
	eventually(t, "kcp has removed its own finalizers, which no user may", func() (bool, string) {
		left := w.kubectl(t, testbed.Consumer, "get", "apibinding", name, "-o=jsonpath={.metadata.finalizers[*]}")
		return left == "example.org/slow", left
	})
	w.kubectl(t, testbed.Consumer, "patch", "apibinding", name, "--type=merge", `-p={"metadata": {"finalizers": null}}`)
	isRefused("when it is gone")
	w.bind(t, testbed.Consumer, name, claims)
	isRefused("when another one has its name")
}

// expect waits for an event of the type.
func expect(t *testing.T, events <-chan kcp.Event, wanted kcp.EventType, cluster logicalcluster.Name) {
	t.Helper()
	timeout := time.After(patience)
	for {
		select {
		case event := <-events:
			if event.Cluster != cluster {
				t.Errorf("got an event of cluster %s", event.Cluster)
			}
			if event.Type == wanted {
				return
			}
		case <-timeout:
			t.Fatalf("no event %s within %s", wanted, patience)
		}
	}
}

func TestWhatSomebodyChangesOfAPublishedExportIsAnEvent(t *testing.T) {
	w := start(t)
	program := w.program(t, "watcheds", "Watched")
	w.publishAll(t, program)
	for _, resource := range []string{"apiexport", "cachedresourceendpointslices.cache.kcp.io"} {
		events := make(chan kcp.Event, 100)
		w.follow(t, events, program.Export)
		eventually(t, "a change of "+resource+" is an event", func() (bool, string) {
			w.kubectl(t, testbed.Provider, "annotate", "--overwrite", resource, program.Export.Name, "at="+time.Now().Format("150405.000"))
			for len(events) > 0 {
				if event := <-events; event.Type == kcp.ExportChanged && event.Export == program.Export {
					return true, ""
				}
			}
			return false, ""
		})
	}
}

func TestNothingIsKnownOfAnExportThatKropMayNotRead(t *testing.T) {
	w := start(t)
	export := v1alpha1.ExportKey{Cluster: w.cluster(t, testbed.Consumer2), Name: "foreign.example.org"}
	bindings := kcp.NewBindings(w.publisher(t))
	defer bindings.Close()
	if err := bindings.Track(export); err != nil {
		t.Fatal(err)
	}
	impatient := request.WithReceivedTimestamp(t.Context(), time.Now().Add(-time.Minute))
	if bound, known := bindings.Bound(impatient, export, w.cluster(t, testbed.Consumer)); bound || known {
		t.Errorf("bound %t, known %t, want false, false", bound, known)
	}
}

func TestTheAddressOfAVirtualWorkspaceIsTheOneThatKcpAdvertises(t *testing.T) {
	w := start(t)
	program := w.program(t, "endpoints", "Endpoint")
	w.bind(t, testbed.Consumer, program.Export.Name, w.publishAll(t, program))
	address, err := url.Parse(w.publisher(t).URL(program.Export))
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "kcp advertises it", func() (bool, string) {
		advertised := w.kubectl(t, testbed.Provider, "get", "apiexportendpointslice", program.Export.Name, "-o", "jsonpath={.status.endpoints[0].url}")
		return strings.HasSuffix(advertised, address.Path), advertised // its host is krop's, for shards
	})
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestRoutingOfTheBlueprintKindIsProven(t *testing.T) {
	w := start(t)
	if err := w.publisher(t).ProveRouting(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestRoutingOfABlueprintIsProvenThroughItsBinding(t *testing.T) {
	w := start(t)
	program := w.program(t, "routes", "Route")
	claims := w.publishAll(t, program)
	resource := schema.GroupVersionResource{Group: "demo.example.org", Version: "v1alpha1", Resource: "routes"}
	bindings := w.follow(t, nil, program.Export)
	if bound, err := bindings.Routed(t.Context(), program.Export, resource); bound || err != nil {
		t.Errorf("before the first binding: %t, %v, want false and no error", bound, err)
	}
	w.bind(t, testbed.Consumer, program.Export.Name, claims)
	eventually(t, "the binding is in the cache", func() (bool, string) { return len(bindings.Clusters(program.Export)) > 0, "" })

	eventually(t, "it is known that nothing arrives", func() (bool, string) { // at first, kcp may not know krop's rights there
		bound, err := bindings.Routed(t.Context(), program.Export, resource)
		return bound && errors.Is(err, kcp.ErrNotRouted), errorText(err)
	})
	w.standIn.observe(bindings)
	defer w.standIn.observe(nil)
	if bound, err := bindings.Routed(t.Context(), program.Export, resource); !bound || err != nil {
		t.Errorf("when requests arrive: %t, %v, want true and no error", bound, err)
	}
}

func TestInstancesOfOneBlueprintAreVisibleToAnotherThatClaimsThem(t *testing.T) {
	w := start(t)
	inner := w.program(t, "inners", "Inner")
	innerClaims := w.publishAll(t, inner)
	outer := w.program(t, "outers", "Outer", node("inner", "demo.example.org", "inners"))
	outerClaims := w.publishAll(t, outer)
	w.bind(t, testbed.Consumer, inner.Export.Name, innerClaims)
	w.bind(t, testbed.Consumer, outer.Export.Name, outerClaims)
	bindings := w.follow(t, nil, inner.Export, outer.Export)
	consumer := w.cluster(t, testbed.Consumer)

	if stamps := bindings.WithClaimLabels(consumer, schema.GroupResource{Group: "demo.example.org", Resource: "outers"}, nil); len(stamps) != 0 {
		t.Errorf("nobody claims outers, but the labels are %v", stamps)
	}
	// kcp stamps ConfigMaps itself: inner claims them, and so may exports of other tests.
	w.kubectl(t, testbed.Consumer, "create", "configmap", "stamped")
	defer w.kubectl(t, testbed.Consumer, "delete", "configmap", "stamped")
	var stamped map[string]string
	if err := json.Unmarshal([]byte(w.kubectl(t, testbed.Consumer, "get", "configmap", "stamped", "-o", "jsonpath={.metadata.labels}")), &stamped); err != nil {
		t.Fatal(err)
	}
	stamps := bindings.WithClaimLabels(consumer, schema.GroupResource{Resource: "configmaps"}, nil)
	if len(stamps) != 1 {
		t.Errorf("got labels %v, want one, for inner", stamps)
	}
	for key, value := range stamps {
		if stamped[key] != value {
			t.Errorf("got label %s=%s, but kcp stamps %v", key, value, stamped)
		}
	}
	if stamps := bindings.WithClaimLabels(consumer, schema.GroupResource{Group: "demo.example.org", Resource: "inners"}, nil); len(stamps) != 1 {
		t.Errorf("got labels %v, want one, for outer", stamps)
	}
}
