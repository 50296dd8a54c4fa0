package gc_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/gc"
)

const partsNode = `
  - id: parts
    target: provider
    forEach: [{i: "${lists.range(schema.spec.size)}"}]
    readyWhen: ["${each.?status.?endpoint.orValue('') != 'down'}"]
    template:
      apiVersion: infra.example.org/v1
      kind: Server
      metadata: {name: "part-${string(i)}", namespace: NAMESPACE}
      spec: {size: 1}
`

// wideInstance is a ready instance with many children. It counts its passes.
type wideInstance struct {
	gc.Composer
	world   *world
	part    v1alpha1.ComposedResource
	passes  atomic.Int64
	changes int
}

func (i *wideInstance) Apply(ctx context.Context, request compose.Request, statuses compose.StatusWriter) (*compose.Result, error) {
	i.passes.Add(1)
	return i.Composer.Apply(ctx, request, statuses)
}

func newWideInstance(t testing.TB, children int64) *wideInstance {
	w := newWorld(t)
	i := &wideInstance{Composer: w.composer, world: w}
	w.publish(w.compile(serverNode + partsNode))
	w.controller(gc.InstanceConfig{Composer: i})
	w.create("db", map[string]any{"size": children - 1})
	w.become("db", "there")
	i.part, _ = w.row("db", "parts")
	for range 3 { // until the watch has listed, and the cache has all children
		i.patch(`{"status":{"endpoint":"%d"}}`, "status")
	}
	return i
}

// patch changes a child, and returns the number of passes until the controller has handled that. The format gets a new number each time.
func (i *wideInstance) patch(format string, subresource ...string) int64 {
	w, before := i.world, i.passes.Load()
	i.changes++
	child := must(w.admin.Resource(servers).Namespace(w.namespace).Patch(w.ctx, i.part.Name, types.MergePatchType,
		fmt.Appendf(nil, format, i.changes), metav1.PatchOptions{}, subresource...))(w.t)
	err := wait.PollUntilContextTimeout(w.ctx, time.Millisecond, time.Minute, false, func(context.Context) (bool, error) {
		return w.running.HasHandled(w.key("db"), child), nil
	})
	if err != nil {
		w.t.Fatalf("waiting for the event of %s: %v", format, err)
	}
	return i.passes.Load() - before
}

func (i *wideInstance) changeNote() int64 { return i.patch(`{"status":{"note":"%d"}}`, "status") }

func (i *wideInstance) annotate() int64 { return i.patch(`{"metadata":{"annotations":{"note":"%d"}}}`) }

func TestAChangeThatNothingReadsNeedsNoPass(t *testing.T) {
	i := newWideInstance(t, 3)
	w := i.world
	// Late events of the instance itself may still cause a pass.
	eventually(t, "unread changes cause no pass", func() bool { return i.changeNote()+i.changeNote() == 0 })
	if i.annotate() == 0 {
		t.Error("an annotation has caused no pass")
	}

	i.patch(`{"status":{"endpoint":"down","note":"%d"}}`, "status")
	if got := condition(w.get("db"), v1alpha1.ConditionReady); got != "False" {
		t.Errorf("Ready is %q after a change that readyWhen reads", got)
	}
	if i.changeNote() == 0 {
		t.Error("an instance that is not ready has had no pass")
	}
	i.patch(`{"status":{"endpoint":"%d"}}`, "status")

	server, _ := w.row("db", "server")
	w.running.SetChanges(w.key("db"), server.Key(), 200)
	i.changeNote()
	if got := condition(w.get("db"), v1alpha1.ConditionResponsive); got != "False" {
		t.Errorf("Responsive is %q with a throttled child", got)
	}
}

// BenchmarkChangeOfOneChild reports what the process allocates for an event, from the watch until the controller is idle. That includes the
// patch and the proxy that stands for kcp. Nothing reads the status, and the annotation causes a pass that writes nothing.
func BenchmarkChangeOfOneChild(b *testing.B) {
	for _, children := range []int64{10, 200} {
		run := func(name string, change func(*wideInstance) int64) {
			b.Run(fmt.Sprintf("%s/%d", name, children), func(b *testing.B) {
				i, passes := newWideInstance(b, children), int64(0)
				b.ReportAllocs()
				before := cpuTime(b)
				for b.Loop() {
					i.world.running.SetChanges(i.world.key("db"), i.part.Key(), 0) // a long run would be throttled
					passes += change(i)
				}
				b.ReportMetric(float64(passes)/float64(b.N), "passes/op")
				b.ReportMetric(float64(cpuTime(b)-before)/float64(time.Millisecond)/float64(b.N), "cpu-ms/op")
			})
		}
		run("status", (*wideInstance).changeNote)
		run("annotation", (*wideInstance).annotate)
	}
}

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
