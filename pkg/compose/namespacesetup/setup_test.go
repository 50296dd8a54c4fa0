package namespacesetup

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// emptyHost finds no object, and notes the resources that are created.
type emptyHost struct {
	plane.Plane
	created []string
	err     error
}

func (h *emptyHost) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return h, h.err
}

func (*emptyHost) Get(_ context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	return nil, apierrors.NewNotFound(object.GVR.GroupResource(), object.Name)
}

func (h *emptyHost) Create(_ context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	h.created = append(h.created, gvr.Resource)
	return object, nil
}

func (h *emptyHost) OnHost(v1alpha1.HostKey) plane.Planes { return h }

type noSiblings struct{}

func (noSiblings) Siblings(v1alpha1.ExportKey) []*engine.Program { return nil }

func (noSiblings) NewestIn(v1alpha1.ExportKey, Place) *engine.Program { return nil }

func isolatedInstance(hasQuota bool) pass.Instance {
	program := &engine.Program{Isolates: true, Nodes: []engine.Node{{Target: v1alpha1.TargetHost}}}
	if hasQuota {
		key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: schema.GroupResource{Resource: "resourcequotas"}, Name: "quota"}
		quota := &unstructured.Unstructured{}
		quota.SetName(key.Name)
		program.NamespaceObjects = []engine.Child{{Key: key, Object: quota}}
	}
	return pass.Instance{Program: program, Consumer: "shop", Object: &unstructured.Unstructured{}}
}

func TestANamespaceComesBeforeItsChildrenOnlyIfSomethingNeedsIt(t *testing.T) {
	for name, c := range map[string]struct {
		hasQuota, isMoving, isComposed bool
		want                           []string
	}{
		"nothing":                {},
		"its objects":            {hasQuota: true, want: []string{"namespaces", "resourcequotas"}},
		"its objects, in a move": {hasQuota: true, isMoving: true, want: []string{"namespaces", "resourcequotas"}},
		"a move":                 {isMoving: true, want: []string{"namespaces"}},
		"a composition":          {isComposed: true, want: []string{"namespaces"}},
	} {
		host, of := &emptyHost{}, isolatedInstance(c.hasQuota)
		plan := &engine.Plan{
			HostNamespaces: []string{of.Isolation().Namespace("")},
			Nodes:          []engine.NodePlan{{Node: &engine.Node{Target: v1alpha1.TargetHost, Composed: c.isComposed}}},
		}
		failures := New(host, noSiblings{}, NewRecent(), nil).Ensure(t.Context(), of, plan, c.isMoving)
		if len(failures) > 0 || !slices.Equal(host.created, c.want) {
			t.Errorf("%s: created %v with %v, want %v", name, host.created, failures, c.want)
		}
	}
}

func TestPassesRepeatOnlyASetupThatHasFailed(t *testing.T) {
	host, recent := &emptyHost{err: errUnreadableHost}, NewRecent()
	pass := func() []error {
		return New(host, noSiblings{}, recent, nil).Ensure(t.Context(), isolatedInstance(true), &engine.Plan{}, false)
	}
	if failures := pass(); len(failures) != 1 || strings.Contains(failures[0].Error(), host.err.Error()) {
		t.Fatalf("got %v, want one failure without the host's words", failures)
	}
	host.err = nil
	for range 2 {
		if failures := pass(); len(failures) > 0 || len(host.created) != 2 {
			t.Errorf("created %v with %v, want the namespace and its quota once", host.created, failures)
		}
	}
}

func TestOnlyAPassForAChangeReliesOnAnOldCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, recent, of := &emptyHost{}, NewRecent(), isolatedInstance(true)
		checks := func(age time.Duration) bool {
			host.created = nil
			of.SetupAge = age
			if failures := New(host, noSiblings{}, recent, nil).Ensure(t.Context(), of, &engine.Plan{}, false); len(failures) > 0 {
				t.Fatal(failures)
			}
			return len(host.created) > 0
		}
		first := checks(AnyAge)
		time.Sleep(time.Hour)
		later, resync := checks(AnyAge), checks(0)
		time.Sleep(setupMemory / 2)
		if checks(0) || !checks(setupMemory/2) {
			t.Error("a shorter memory makes no difference")
		}
		of.Program.NamespaceObjects[0].Object.SetLabels(map[string]string{"edited": "yes"})
		if edited := checks(AnyAge); !first || later || !resync || !edited {
			t.Errorf("checked at first: %t, later: %t, in the resync: %t, after an edit: %t", first, later, resync, edited)
		}
	})
}

// neighbours has the current revision of one blueprint, and the newest one among the instances of a namespace.
type neighbours struct{ current, newest *engine.Program }

func (n neighbours) Siblings(v1alpha1.ExportKey) []*engine.Program {
	return []*engine.Program{n.current}
}

func (n neighbours) NewestIn(v1alpha1.ExportKey, Place) *engine.Program { return n.newest }

func TestANamespaceFollowsTheNewestRevisionAmongItsInstances(t *testing.T) {
	revision := func(number int64) *engine.Program {
		program := isolatedInstance(false).Program
		program.Revision, program.NamespaceLabels = number, map[string]string{"revision": strconv.FormatInt(number, 10)}
		return program
	}
	of := isolatedInstance(false)
	of.Program = revision(2)
	for want, others := range map[string][]*engine.Program{"2": {nil, revision(1)}, "3": {revision(3)}} {
		for _, newest := range others {
			if got := contentOf(of, "shop", neighbours{revision(4), newest}).labels["revision"]; got != want {
				t.Errorf("beside %+v, the namespace follows revision %s, want %s", newest, got, want)
			}
		}
	}
}
