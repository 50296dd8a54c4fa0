package defaultinstances

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var export = v1alpha1.ExportKey{Name: "baselines.example.org"}

// platform has workspaces that bind one API. A create takes a second there.
type platform struct {
	*testing.T
	controller *Controller
	blueprint  *v1alpha1.ResourceGraphDefinition

	mutex sync.Mutex
	// has says of each bound workspace whether it has the instance.
	has                      map[logicalcluster.Name]bool
	rejecting                logicalcluster.Name
	deleting, unreadable     logicalcluster.Name
	isForeign                bool
	creates, running, atOnce int
}

func start(t *testing.T, workspaces int) *platform {
	t.Helper()
	p := &platform{T: t, has: map[logicalcluster.Name]bool{}, blueprint: &v1alpha1.ResourceGraphDefinition{}}
	p.blueprint.Spec.DefaultInstance, p.blueprint.Status.ExportedAPI = &v1alpha1.DefaultInstance{Name: "default"}, export.Name
	for i := range workspaces {
		p.has[logicalcluster.Name(fmt.Sprint("w", i))] = false
	}
	p.controller = New(Config{Instances: p, Bindings: p, Workspaces: p, Changed: func(v1alpha1.ExportKey) {}, IsOurs: func(logicalcluster.Name) (isOurs bool) {
		p.locked(func() { isOurs = !p.isForeign })
		return isOurs
	}})
	go p.controller.Run(t.Context())
	return p
}

func (p *platform) locked(do func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	do()
}

func (p *platform) Wanted(v1alpha1.ExportKey) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"name": "default"}}}
}

func (p *platform) Exists(_ context.Context, key v1alpha1.InstanceKey) (exists bool, _ error) {
	p.locked(func() { exists = p.has[key.Cluster] })
	return exists, nil
}

func (p *platform) Create(_ context.Context, key v1alpha1.InstanceKey, _ *unstructured.Unstructured) (err error) {
	p.locked(func() { p.creates, p.running, p.atOnce = p.creates+1, p.running+1, max(p.atOnce, p.running+1) })
	time.Sleep(time.Second)
	p.locked(func() {
		p.running--
		p.has[key.Cluster] = key.Cluster != p.rejecting
		if !p.has[key.Cluster] {
			err = errors.New("a claim is missing")
		}
	})
	return err
}

func (p *platform) IsDeleting(_ context.Context, _ v1alpha1.ExportKey, cluster logicalcluster.Name) (isDeleting bool, err error) {
	p.locked(func() {
		isDeleting = cluster == p.deleting
		if cluster == p.unreadable {
			err = errors.New("https://shard.example.org is down")
		}
	})
	return isDeleting, err
}

func (p *platform) Clusters(v1alpha1.ExportKey) (clusters []logicalcluster.Name) {
	p.locked(func() { clusters = slices.Collect(maps.Keys(p.has)) })
	return clusters
}

func (p *platform) SeenBound(_ v1alpha1.ExportKey, cluster logicalcluster.Name) bool {
	return slices.Contains(p.Clusters(export), cluster)
}

func (p *platform) Owners(context.Context, v1alpha1.ExportKey, logicalcluster.Name) ([]metav1.OwnerReference, error) {
	return []metav1.OwnerReference{{Kind: "APIBinding", Name: "baselines"}}, nil
}

func (p *platform) PathOf(cluster logicalcluster.Name) (logicalcluster.Path, bool) {
	return logicalcluster.NewPath("root:" + cluster.String()), true
}

// after lets some time pass, and returns how many creates were sent in it.
func (p *platform) after(pause time.Duration) (creates int) {
	time.Sleep(pause)
	synctest.Wait()
	p.locked(func() { creates, p.creates = p.creates, 0 })
	return creates
}

func (p *platform) expectCreates(pause time.Duration, want int) {
	p.Helper()
	if got := p.after(pause); got != want {
		p.Errorf("%d creates, want %d", got, want)
	}
}

func (p *platform) expectCondition(status metav1.ConditionStatus, part string) {
	p.Helper()
	if got, isKnown := p.controller.Follow(p.blueprint); !isKnown || got.Status != status || !strings.Contains(got.Message, part) {
		p.Errorf("got %+v, known: %t, want %s with %q", got, isKnown, status, part)
	}
}

func TestManyBindingsAreFilledInTheBackgroundAndThenCostNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, 200)
		p.locked(func() { p.has["w7"] = true })
		p.controller.Follow(p.blueprint)
		p.expectCreates(time.Hour, 199)
		if p.atOnce != workers {
			t.Errorf("%d creates at once, want %d", p.atOnce, workers)
		}
		p.expectCondition(metav1.ConditionTrue, "each workspace")
		p.controller.Handle(kcp.Event{Type: kcp.BindingAdded, Export: export, Cluster: "w3"})
		p.expectCreates(time.Hour, 0)

		p.locked(func() { p.has["new"], p.has["w9"] = false, false })
		p.controller.Handle(kcp.Event{Type: kcp.BindingAdded, Export: export, Cluster: "new"})
		p.expectCreates(time.Minute, 2)
	})
}

func TestARejectionIsShownAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, 3)
		p.locked(func() { p.rejecting = "w1" })
		p.controller.Follow(p.blueprint)
		if creates := p.after(time.Hour); creates < 20 || creates > 60 {
			t.Errorf("%d creates in an hour, want one in about %s", creates, retryMost)
		}
		p.expectCondition(metav1.ConditionFalse, "in root:w1: a claim is missing")

		p.locked(func() { p.rejecting = "" })
		p.controller.Handle(kcp.Event{Export: v1alpha1.ExportKey{Name: "nested.example.org"}, Cluster: "w1"})
		p.after(3 * time.Second)
		p.expectCondition(metav1.ConditionTrue, "")
	})
}

func TestNothingIsCreatedForADeletedOrPausedBlueprintOrByAnotherReplica(t *testing.T) {
	for name, prevent := range map[string]func(*platform){
		"deleted":         func(p *platform) { p.blueprint.DeletionTimestamp = new(metav1.Now()) },
		"paused":          func(p *platform) { v1alpha1.Annotate(p.blueprint, v1alpha1.AnnotationPaused, "true") },
		"another replica": func(p *platform) { p.isForeign = true },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := start(t, 3)
				p.locked(func() { prevent(p) })
				p.controller.Follow(p.blueprint)
				p.controller.Handle(kcp.Event{Type: kcp.BindingAdded, Export: export, Cluster: "w1"})
				p.expectCreates(time.Hour, 0)
			})
		})
	}
}

func TestAWorkspaceThatIsBeingDeletedGetsNoInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, 2)
		p.locked(func() { p.deleting = "w1" })
		p.controller.Follow(p.blueprint)
		p.expectCreates(time.Hour, 1)
		p.controller.Handle(kcp.Event{Type: kcp.BindingAdded, Export: export, Cluster: "w1"})
		p.expectCreates(time.Hour, 0)
		p.expectCondition(metav1.ConditionTrue, "each workspace")
	})
}

func TestAWorkspaceThatCannotBeReadGetsItsInstanceLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, 1)
		p.locked(func() { p.unreadable = "w0" })
		p.controller.Follow(p.blueprint)
		p.expectCreates(2*retryFirst, 0)
		p.expectCondition(metav1.ConditionUnknown, "krop is creating")
		p.expectCreates(time.Hour, 0)
		p.expectCondition(metav1.ConditionFalse, "in root:w0: krop can't read whether the workspace is being deleted")
		if got, _ := p.controller.Follow(p.blueprint); strings.Contains(got.Message, "shard.example.org") {
			t.Errorf("%q has an address", got.Message)
		}
		p.locked(func() { p.unreadable = "" })
		p.expectCreates(2*retryMost, 1)
	})
}
