package main

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed watched.yaml
var watched string

const (
	// watchTurns are enough to tell a difference to an earlier run from chance, and each is long enough for a backlog to show.
	watchTurns = 4
	watchTurn  = 3 * time.Second
	// watchedPrefix begins the names of objects that are watched. The time of their creation follows.
	watchedPrefix = "watched-"
	// busyPause is how long to leave a server alone that is busy.
	busyPause = time.Second
	// watchBuffer holds an event.
	watchBuffer = 8 << 10
	// kcpWatches is room for those that kcp itself opens.
	kcpWatches = 10
)

// audience watches one kind in one namespace, each watcher through a connection of its own.
type audience struct {
	sample   *sample
	config   *rest.Config
	objects  dynamic.ResourceInterface
	watchers []*watcher
}

// watcher has how long each event took since the write of its object began.
type watcher struct {
	mutex sync.Mutex
	took  []time.Duration
}

// watches compares how fast many watchers see writes of instances, and of a custom resource in another workspace of the same kcp. All
// watchers are in one workspace, so krop's limits for those are raised if they have to be. kcp passes on no more than 600.
func watches(ctx context.Context, much size) ([]result, error) {
	options := testbed.Options{WithoutHost: true}
	if needed := much.watchers + kcpWatches; needed > budget.WatchesPerConsumer.Default {
		options.KropFlags = []string{fmt.Sprintf("--%s=%d", budget.WatchesPerConsumer.Name, needed), fmt.Sprintf("--%s=%d", budget.WatchesPerShard.Name, 2*needed)}
	}
	return onBed(ctx, much, options, func(b *bench) ([]result, error) {
		if err := errors.Join(b.offer(ctx, testbed.Provider, blueprintOf(bares), bares, testbed.Consumer), b.bed.Apply(ctx, testbed.Consumer2, watched)); err != nil {
			return nil, err
		}
		return b.compareAudiences(ctx, much)
	})
}

func (b *bench) compareAudiences(ctx context.Context, much size) ([]result, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	krop, err := b.newAudience(ctx, "instances of krop", testbed.Consumer)
	if err != nil {
		return nil, err
	}
	plain, err := b.newAudience(ctx, "custom resources of kcp", testbed.Consumer2)
	if err != nil {
		return nil, err
	}
	all := []*audience{krop, plain}
	for _, a := range all {
		if err := a.gather(ctx, much.watchers); err != nil {
			return nil, fmt.Errorf("%s: %w", a.sample.what, err)
		}
	}
	for range watchTurns {
		for _, a := range all {
			if err := b.measure(a.sample, func() ([]time.Duration, error) { return a.write(ctx, much.writes) }); err != nil {
				return nil, err
			}
		}
	}
	report(fmt.Sprintf("%d writes a second until each of %d watchers has seen them", much.writes, much.watchers), krop.sample, plain.sample)
	return []result{krop.sample.tailAgainst(plain.sample, "watches", 1.3)}, nil
}

// newAudience has nobody yet. It returns once a first write has succeeded.
func (b *bench) newAudience(ctx context.Context, what string, user testbed.User) (*audience, error) {
	config, err := b.bed.Config(user)
	if err != nil {
		return nil, err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	if err := onceServed(func() error { return create(ctx, client, bares, instance("Bare", "first")) }); err != nil {
		return nil, err
	}
	each := rest.CopyConfig(config)
	each.NextProtos = []string{"http/1.1"} // with HTTP/2, many would share a connection
	return &audience{sample: &sample{what: what}, config: each, objects: client.Resource(bares).Namespace(namespace)}, nil
}

// gather begins to watch.
func (a *audience) gather(ctx context.Context, count int) error {
	now, err := a.objects.List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(a.config)
	if err != nil {
		return err
	}
	url := fmt.Sprintf("%s/apis/%s/namespaces/%s/%s?watch=true&resourceVersion=%s", a.config.Host, bares.GroupVersion(), namespace, bares.Resource, now.GetResourceVersion())
	a.watchers = make([]*watcher, count)
	_, err = together(0, count, stockClients, func(i int) error {
		events, err := open(ctx, client, url)
		if err != nil {
			return fmt.Errorf("watch number %d: %w", i+1, err)
		}
		a.watchers[i] = &watcher{}
		go a.watchers[i].read(events)
		return nil
	})
	return err
}

// open begins to read an answer. A server that is busy is asked again.
func open(ctx context.Context, client *http.Client, url string) (body io.ReadCloser, err error) {
	var refusal error
	err = wait.PollUntilContextTimeout(ctx, busyPause, eventPatience, true, func(context.Context) (bool, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return false, err
		}
		response, err := client.Do(request)
		if err != nil {
			return false, err
		}
		if response.StatusCode == http.StatusOK {
			body = response.Body
			return true, nil
		}
		said, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if refusal = fmt.Errorf("%s: %s", response.Status, said); response.StatusCode == http.StatusTooManyRequests {
			return false, nil
		}
		return false, refusal
	})
	if wait.Interrupted(err) {
		err = errors.Join(err, refusal)
	}
	return body, err
}

// read reads events until the watch ends. It decodes none: that would take more of the machine than the servers do.
func (w *watcher) read(body io.ReadCloser) {
	defer body.Close()
	for events := bufio.NewReaderSize(body, watchBuffer); ; {
		event, err := events.ReadSlice('\n')
		if err != nil {
			return
		}
		if !bytes.HasPrefix(event, []byte(`{"type":"ADDED"`)) {
			continue
		}
		_, rest, _ := bytes.Cut(event, []byte(watchedPrefix))
		began, _, _ := bytes.Cut(rest, []byte(`"`))
		nanoseconds, err := strconv.ParseInt(string(began), 10, 64)
		if err != nil {
			continue
		}
		took := time.Since(time.Unix(0, nanoseconds))
		w.mutex.Lock()
		w.took = append(w.took, took)
		w.mutex.Unlock()
	}
}

// write creates objects at an even pace, and returns how long it took each watcher to see each of them.
func (a *audience) write(ctx context.Context, perSecond int) ([]time.Duration, error) {
	count := int(watchTurn.Seconds() * float64(perSecond))
	start, interval := time.Now(), time.Second/time.Duration(perSecond)
	_, err := together(0, count, count, func(i int) error {
		time.Sleep(time.Until(start.Add(time.Duration(i) * interval)))
		began := time.Now().UnixNano()
		_, err := a.objects.Create(ctx, instance("Bare", watchedPrefix+strconv.FormatInt(began, 10)), metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return nil, err
	}
	var took []time.Duration
	err = wait.PollUntilContextTimeout(ctx, pace, eventPatience, true, func(context.Context) (bool, error) {
		for _, w := range a.watchers {
			w.mutex.Lock()
			took, w.took = append(took, w.took...), nil
			w.mutex.Unlock()
		}
		return len(took) == count*len(a.watchers), nil
	})
	if err != nil {
		return nil, fmt.Errorf("watchers have seen %d events of %d: %w", len(took), count*len(a.watchers), err)
	}
	return took, nil
}
