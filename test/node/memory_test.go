package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
)

const (
	// tooManyStores of either shape are far above the budget.
	tooManyStores = 1000
	// parallelLists is --max-requests-inflight-per-consumer.
	parallelLists = 100
	// listPatience is above krop's time limit for a request.
	listPatience = 90 * time.Second
)

// shape is what a workspace fills its budget with.
type shape struct {
	name, env string
	edits     int // of each instance
}

var costlyShapes = []shape{
	// Small maps take the most memory for their size. These almost reach --max-object-values.
	{"maps", strings.Repeat(`{"a":"b"},`, 9900) + "{}", 2},
	// Text takes the most in etcd and in answers. This almost reaches --max-instance-bytes.
	{"text", `{"a":"` + strings.Repeat("b", 700_000) + `"}`, 1},
}

func TestAWorkspaceCannotExhaustTheMemoryOfThePod(t *testing.T) {
	needOwnNode(t)
	s := ownSite(t)
	s.install(checkout, "")
	expect(t, "the chart's limit", s.host.get(s.kropPods(), "{.items[*].spec.containers[0].resources.limits.memory}"), "2Gi")
	for _, costly := range costlyShapes {
		t.Run(costly.name, func(t *testing.T) { exhaust(t, siteIn(t, s.namespace), costly) })
	}
}

func exhaust(t *testing.T, s site, costly shape) {
	w := newGreedyWorkspace(s.newTenants(), costly)
	w.step("filling", w.fill)
	w.step("editing", w.editAll)
	w.step("listing", w.listAtOnce)
	w.step("listing in turn", w.listInTurn)

	// With the chart's one replica, nobody is served during a restart. The successor of a deleted Pod would find the data still locked.
	s.kubectl("rollout restart deployment/krop")
	s.kubectl("rollout status deployment/krop", timeout)
	s.host.await("true", "kubectl get", s.kropPods(), "-o 'jsonpath={.items[*].status.containerStatuses[0].ready}'")
	eventually.Succeeds(t, w.serveNeighbour)
	w.step("starting", func() {
		w.awaitStored(len(w.names))
		if err := w.greedy.create(t.Context(), "one-more", w.shape.env); !isOverBudget(err) {
			t.Errorf("want a create to exceed the budget after a restart too, got %v", err)
		}
	})
	w.step("deleting", w.deleteAll)
}

// greedyWorkspace has a neighbour that uses the same API.
type greedyWorkspace struct {
	tenants
	greedy, neighbour storeClient
	shape             shape
	names             []string
}

func newGreedyWorkspace(b tenants, costly shape) *greedyWorkspace {
	b.offer(read(b.t, testdata+"stores.yaml"), stores)
	neighbour, _ := b.newWorkspace(b.login("admin", "root"), "consumer")
	neighbour.run("krop bind", b.providerPath+":"+stores, timeout)
	w := &greedyWorkspace{tenants: b, shape: costly, greedy: b.storeClient(b.consumer), neighbour: b.storeClient(neighbour)}
	eventually.Succeeds(b.t, w.serveNeighbour)
	return w
}

// step fails if krop is killed meanwhile, or a request of the neighbour fails.
func (w *greedyWorkspace) step(name string, do func()) {
	process, began := w.kropProcess(), time.Now()
	var peak, served int
	var slowest time.Duration
	stopSampling := every(50*time.Millisecond, func() { peak = max(peak, mebibytes(process, "RssAnon")) })
	stopNeighbour := every(time.Second, func() {
		asked := time.Now()
		if err := w.serveNeighbour(); err != nil {
			w.t.Errorf("%s: the neighbour is not served: %v", name, err)
			return
		}
		served++
		slowest = max(slowest, time.Since(asked))
	})
	defer func() {
		stopNeighbour()
		stopSampling()
		w.t.Logf("%s took %s, with a peak of %d MiB of anonymous memory; since krop's start and with mapped files, %d MiB",
			name, time.Since(began).Round(time.Second), peak, mebibytes(process, "VmHWM"))
		w.t.Logf("the neighbour has created, listed and deleted %d times, each within %s", served, slowest.Round(time.Millisecond))
		restarts := w.host.get(w.kropPods(), "{.items[*].status.containerStatuses[0].restartCount}")
		if restarts != "0" || mebibytes(process, "RssAnon") == 0 {
			w.t.Fatalf("%s: krop has ended: %s", name, w.host.get(w.kropPods(), "{..containerStatuses}"))
		}
	}()
	do()
}

func (w *greedyWorkspace) serveNeighbour() error {
	ctx, name := w.t.Context(), uniqueName("small")
	if err := w.neighbour.create(ctx, name, "{}"); err != nil {
		return err
	}
	return errors.Join(w.neighbour.list().Do(ctx).Error(), w.neighbour.delete(ctx, name))
}

func isOverBudget(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "--max-memory-per-workspace")
}

func (w *greedyWorkspace) fill() {
	for i := range tooManyStores {
		name := fmt.Sprint("costly-", i)
		err := w.greedy.create(w.t.Context(), name, w.shape.env)
		if i > 0 && isOverBudget(err) {
			w.t.Logf("after %d instances: %v", i, err)
			return
		}
		must(w.t, err)
		w.names = append(w.names, name)
	}
	w.t.Fatalf("%d instances have not filled the budget", tooManyStores)
}

func (w *greedyWorkspace) forEach(request func(ctx context.Context, name string) error) {
	const clients = 4
	all, ctx := errgroup.WithContext(w.t.Context())
	all.SetLimit(clients)
	for _, name := range w.names {
		all.Go(func() error { return request(ctx, name) })
	}
	must(w.t, all.Wait())
}

func (w *greedyWorkspace) editAll() {
	for round := range w.shape.edits {
		w.forEach(func(ctx context.Context, name string) error { return w.greedy.edit(ctx, name, round+1) })
	}
}

// listAtOnce accepts that lists are turned away or run out of time. Afterwards, kubectl must list everything.
func (w *greedyWorkspace) listAtOnce() {
	var running sync.WaitGroup
	var mutex sync.Mutex
	outcomes := map[string][]string{}
	for range parallelLists / len(w.greedy.listForms()) {
		for form, request := range w.greedy.listForms() {
			running.Go(func() {
				outcome := w.outcomeOf(form, request)
				mutex.Lock()
				defer mutex.Unlock()
				outcomes[outcome] = append(outcomes[outcome], form)
			})
		}
	}
	running.Wait()
	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		forms := outcomes[outcome]
		w.t.Logf("%d lists are %s: %q", len(forms), outcome, slices.Compact(slices.Sorted(slices.Values(forms))))
	}
	w.awaitStored(len(w.names))
}

// listInTurn gets each form written, since most of listAtOnce are turned away.
func (w *greedyWorkspace) listInTurn() {
	complete := 0
	for form, request := range w.greedy.listForms() {
		outcome := w.outcomeOf(form, request)
		w.t.Logf("a list as %s is %s", form, outcome)
		if outcome == "complete" {
			complete++
		}
	}
	if complete == 0 {
		w.t.Error("no list is complete")
	}
}

func (w *greedyWorkspace) outcomeOf(form string, list *rest.Request) string {
	ctx, stop := context.WithTimeout(w.t.Context(), listPatience)
	defer stop()
	body, err := list.MaxRetries(0).Stream(ctx)
	if err == nil {
		defer body.Close()
		_, err = io.Copy(io.Discard, body)
	}
	var answer *apierrors.StatusError
	switch {
	case err == nil:
		return "complete"
	case !errors.As(err, &answer), answer.Status().Code == http.StatusBadGateway:
		return "cut off"
	case apierrors.IsTooManyRequests(err):
		return "turned away"
	case apierrors.IsTimeout(err):
		return "out of time"
	}
	w.t.Errorf("a list as %s has got %d: %v", form, answer.Status().Code, err)
	return "wrong"
}

// awaitStored waits until kubectl shows so many instances.
func (w *greedyWorkspace) awaitStored(want int) {
	eventually.Succeeds(w.t, func() error {
		table, err := w.consumer.try("kubectl get", stores)
		if got := strings.Count(table, "\ncostly-"); err == nil && got != want {
			return fmt.Errorf("got %d instances, want %d", got, want)
		}
		return err
	})
}

func (w *greedyWorkspace) deleteAll() {
	w.forEach(w.greedy.delete)
	w.awaitStored(0)
	if left := w.consumer.run("kubectl get configmaps -o name"); strings.Contains(left, "costly-") {
		w.t.Errorf("children are left: %s", left)
	}
	eventually.Passes(w.t, "a create in the empty workspace", func() error { return w.greedy.create(w.t.Context(), "again", w.shape.env) })
}

// kropProcess returns its folder in /proc.
func (s site) kropProcess() string {
	_, container, _ := strings.Cut(s.host.get(s.kropPods(), "{.items[0].status.containerStatuses[0].containerID}"), "://")
	// grep fails if any process ends meanwhile.
	files := strings.Fields(s.host.outputs("grep -ls '" + container + "' /proc/[0-9]*/cgroup"))
	if len(files) != 1 {
		s.t.Fatalf("want one process in the container %q, got %v", container, files)
	}
	return filepath.Dir(files[0])
}

// mebibytes reads a field of a process's status. It is zero once the process has ended.
func mebibytes(process, field string) int {
	status, _ := os.ReadFile(filepath.Join(process, "status"))
	_, value, _ := strings.Cut(string(status), field+":")
	var kibibytes int
	_, _ = fmt.Sscan(value, &kibibytes)
	return kibibytes >> 10
}

// every repeats something until stop is called, which waits for its end.
func every(pause time.Duration, do func()) (stop func()) {
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { wait.Until(do, pause, stopped) })
	return func() {
		close(stopped)
		running.Wait()
	}
}
