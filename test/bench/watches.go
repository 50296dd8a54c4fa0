package main

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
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

//go:embed exported.yaml
var exported string

const (
	// watchTurns are enough to tell a difference to an earlier run from chance. Each has watchWrites.
	watchTurns, watchWrites = 4, 15
	// watchedPrefix begins the names of objects that are watched. The time of their creation follows.
	watchedPrefix = "watched-"
	// busyPause is how long to leave a server alone that is busy.
	busyPause = time.Second
	// watchBuffer holds an event.
	watchBuffer = 8 << 10
	// watchesPerConnection is below each server's limit of streams, so that both sides get as many connections. A connection for each
	// watch would take more file descriptors than many machines allow.
	watchesPerConnection = 50
)

// audience watches one kind in several workspaces.
type audience struct {
	*bench
	sample *sample
	// users have a workspace each, and objects are the watched ones there.
	users   []testbed.User
	objects []dynamic.ResourceInterface
	// seen has how long each event took since the write of its object began.
	seen chan time.Duration
	// redirected and ended count watches.
	redirected, ended atomic.Int64
}

// watches compares how fast many watchers see writes of instances, and of an API that kcp stores itself, bound in other workspaces.
// Meanwhile a tenant without krop keeps reading.
func watches(ctx context.Context, much size) ([]result, error) {
	return onBed(ctx, much, testbed.Options{WithoutHost: true, RedirectWatches: true}, func(b *bench) ([]result, error) {
		if err := b.offer(ctx, testbed.Provider, blueprintOf(bares), bares); err != nil {
			return nil, err
		}
		var refusals result
		var failure error
		stop := inBackground(ctx, func(ctx context.Context) { refusals, failure = b.countRefusals(ctx, testbed.Consumer2) })
		results, err := b.compareAudiences(ctx, much)
		if stop(); err != nil || failure != nil {
			return results, errors.Join(err, failure)
		}
		return append(results, refusals), nil
	})
}

// countRefusals reads a namespace until ctx ends. It sends each request once: client-go would hide a 429.
func (b *bench) countRefusals(ctx context.Context, user testbed.User) (result, error) {
	config, err := b.bed.Config(user)
	if err != nil {
		return result{}, err
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return result{}, err
	}
	var reads, refused int
	for ; pause(ctx, pace) == nil; reads++ {
		response, err := client.Get(config.Host + "/api/v1/namespaces/" + namespace)
		if err != nil {
			return result{}, err
		}
		_ = response.Body.Close()
		if response.StatusCode == http.StatusTooManyRequests {
			refused++
		} else if response.StatusCode != http.StatusOK {
			return result{}, fmt.Errorf("a tenant without krop has got %s", response.Status)
		}
	}
	return newResult("watches-429", 0, fmt.Sprintf("%d of %d reads", refused, reads), atMost("0"), float64(refused)), nil
}

func (b *bench) compareAudiences(ctx context.Context, much size) ([]result, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	krop, err := b.newAudience(ctx, much, "instances", func(user testbed.User) error { return b.bind(ctx, testbed.Provider, user, bares) })
	if err != nil {
		return nil, err
	}
	if err := errors.Join(b.bed.AddUser(ctx, plainUser), b.bed.Apply(ctx, plainUser, exported)); err != nil {
		return nil, err
	}
	plain, err := b.newAudience(ctx, much, "bound-objects", func(user testbed.User) error { return b.bind(ctx, plainUser, user, bares) })
	if err != nil {
		return nil, err
	}
	for _, a := range []*audience{plain, krop} { // redirected watches end sooner
		began := time.Now()
		if err := a.gather(ctx, much.watchers); err != nil {
			return nil, fmt.Errorf("%s, after %d redirects: %w", a.sample.what, a.redirected.Load(), err)
		}
		fmt.Printf("%d watches of %s are open after %s, %d by a redirect\n", much.watchers, a.sample.what, round(time.Since(began)), a.redirected.Load())
	}
	if int(krop.redirected.Load()) != much.watchers {
		return nil, errors.New("krop has not redirected all watches")
	}
	much.rounds = watchTurns
	if err := errors.Join(b.calm(ctx), takeTurns(ctx, much, krop, plain, (*audience).write)); err != nil {
		return nil, err
	}
	report(fmt.Sprintf("All %d watchers have seen each of %d creates", much.watchers, watchTurns*watchWrites), krop.sample, plain.sample)
	used, err := b.bed.Krop.Usage()
	fmt.Printf("krop has %d MiB of anonymous memory\n", used.Anonymous/mebi)
	return []result{krop.sample.tailAgainst(plain.sample, "watches", 1.5), krop.sample.wholeAgainst(plain.sample, "watches-median", noAim, p50)}, err
}

// newAudience has as many workspaces as krop's default limit needs, and no watches yet. serve adds the kind to one.
func (b *bench) newAudience(ctx context.Context, much size, what string, serve func(testbed.User) error) (*audience, error) {
	a := &audience{bench: b, sample: &sample{what: what}, seen: make(chan time.Duration, much.watchers)}
	for len(a.users)*budget.DirectWatchesPerConsumer.Default < much.watchers {
		user := testbed.User(fmt.Sprint(what, "-", len(a.users)))
		if err := b.bed.AddUser(ctx, user); err != nil {
			return nil, err
		}
		client, err := b.client(user)
		if err = errors.Join(err, serve(user)); err != nil {
			return nil, err
		}
		if err := onceServed(func() error { return create(ctx, client, bares, instance("Bare", "first")) }); err != nil {
			return nil, err
		}
		a.users, a.objects = append(a.users, user), append(a.objects, client.Resource(bares).Namespace(namespace))
	}
	return a, nil
}

// gather spreads so many watches over the workspaces.
func (a *audience) gather(ctx context.Context, count int) error {
	for at := range a.users {
		if err := a.gatherIn(ctx, at, count*(at+1)/len(a.users)-count*at/len(a.users)); err != nil {
			return err
		}
	}
	return nil
}

func (a *audience) gatherIn(ctx context.Context, workspace, count int) error {
	now, err := a.objects[workspace].List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return err
	}
	config, err := a.bed.Config(a.users[workspace])
	if err != nil {
		return err
	}
	config.UserAgent = rest.DefaultKubernetesUserAgent() // as a controller's; krop redirects by it
	config.Dial = (&net.Dialer{}).DialContext            // keeps client-go from sharing connections among clients
	url := fmt.Sprintf("%s/apis/%s/namespaces/%s/%s?watch=true&resourceVersion=%s", config.Host, bares.GroupVersion(), namespace, bares.Resource, now.GetResourceVersion())
	_, err = together(0, (count+watchesPerConnection-1)/watchesPerConnection, stockClients, func(connection int) error {
		client, err := rest.HTTPClientFor(config)
		if err != nil {
			return err
		}
		for range min(watchesPerConnection, count-connection*watchesPerConnection) {
			response, err := open(ctx, client, url)
			if err != nil {
				return err
			}
			if response.Request.Response != nil {
				a.redirected.Add(1)
			}
			go a.read(response.Body)
		}
		return nil
	})
	return err
}

// open begins to read an answer. A server that is busy is asked again.
func open(ctx context.Context, client *http.Client, url string) (opened *http.Response, err error) {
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
			opened = response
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
	return opened, err
}

// read reads events until the watch ends. It decodes none: that would take more of the machine than the servers do.
func (a *audience) read(body io.ReadCloser) {
	defer a.ended.Add(1)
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
		a.seen <- time.Since(time.Unix(0, nanoseconds))
	}
}

// write adds a turn. All workspaces get a create at once, when all watchers have seen the one before.
// A backlog would measure the length of the turn.
func (a *audience) write(ctx context.Context, much size, _ int) error {
	return a.measure(a.sample, func() (took []time.Duration, _ error) {
		for range watchWrites {
			began, deadline := time.Now(), time.After(eventPatience)
			_, err := together(0, len(a.objects), len(a.objects), func(at int) error {
				_, err := a.objects[at].Create(ctx, instance("Bare", fmt.Sprint(watchedPrefix, began.UnixNano())), metav1.CreateOptions{})
				return err
			})
			if err != nil {
				return nil, err
			}
			for seen := range much.watchers {
				select {
				case one := <-a.seen:
					took = append(took, one)
				case <-deadline:
					return nil, fmt.Errorf("%d of %d watchers have seen a create, and %d watches have ended", seen, much.watchers, a.ended.Load())
				}
			}
			time.Sleep(time.Second/time.Duration(much.writes) - time.Since(began))
		}
		return took, nil
	})
}
