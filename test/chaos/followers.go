package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
)

const (
	// watchSeconds are few, so that watches also begin during faults.
	watchSeconds = 8
	// allGadgets is the path of a workspace's instances.
	allGadgets = "/apis/" + group + "/" + firstVersion + "/" + resource
)

// follower knows a consumer's instances from one list and the events since. Unlike an informer, it does not list again after a broken
// connection, which would hide a lost event.
type follower struct {
	*consumer
	// userAgent decides whether krop redirects the watches.
	userAgent     string
	wantsRedirect bool
	tally         *tally

	relist     atomic.Bool
	redirected atomic.Bool
	since      string // the resourceVersion at which the next watch begins; empty if a list is due

	guard    sync.Mutex
	versions map[types.UID]string
}

// follow gives each consumer a follower whose watches are redirected on kcp v0.32, and one whose watches kcp forwards. They end with ctx.
func (r *run) follow(ctx context.Context, running *sync.WaitGroup) (all []*follower, _ error) {
	forwardsAll, err := r.bed.IsAfterV032(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range r.consumers {
		all = append(all,
			&follower{consumer: c, tally: r.tally, userAgent: rest.DefaultKubernetesUserAgent(), wantsRedirect: !forwardsAll},
			&follower{consumer: c, tally: r.tally, userAgent: "unknown-client"})
	}
	for _, f := range all {
		running.Go(func() { f.run(ctx) })
	}
	return all, nil
}

func (f *follower) run(ctx context.Context) {
	for sleep(ctx, retryMove) {
		if f.relist.Swap(false) || f.since == "" {
			f.listAgain(ctx)
		}
		if f.since != "" {
			f.tally.saw("watch: "+f.watchOnce(ctx), 1)
		}
	}
}

func (f *follower) listAgain(ctx context.Context) {
	versions, from, _ := f.listed(ctx) // after a failure, the next list is due
	f.guard.Lock()
	defer f.guard.Unlock()
	f.versions, f.since = versions, from
}

// listed returns the resourceVersion of each instance, and that of the list.
func (f *follower) listed(ctx context.Context) (map[types.UID]string, string, error) {
	a := f.get(ctx, allGadgets)
	if a.err != nil {
		return nil, "", a.err
	}
	list, err := a.object.ToList()
	if err != nil {
		return nil, "", err
	}
	versions := map[types.UID]string{}
	for i := range list.Items {
		versions[list.Items[i].GetUID()] = list.Items[i].GetResourceVersion()
	}
	return versions, list.GetResourceVersion(), nil
}

// watchOnce returns when the watch has ended, and says how it was answered.
func (f *follower) watchOnce(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, watchSeconds*time.Second+requestTimeout)
	defer cancel()
	address := fmt.Sprintf("%s%s?watch=true&timeoutSeconds=%d&resourceVersion=%s", f.url, allGadgets, watchSeconds, f.since)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err.Error()
	}
	request.Header.Set("User-Agent", f.userAgent)
	response, err := f.http.Do(request)
	if err != nil {
		return "no answer"
	}
	defer func() { _ = response.Body.Close() }()
	isRedirected := response.Request.Response != nil
	switch response.StatusCode {
	case http.StatusOK:
		f.redirected.CompareAndSwap(false, isRedirected)
		f.read(json.NewDecoder(response.Body))
	case http.StatusGone:
		f.since = ""
	}
	if isRedirected {
		return response.Status + " after a redirect"
	}
	return response.Status
}

func (f *follower) read(events *json.Decoder) {
	for f.since != "" {
		var event struct {
			Type   watch.EventType              `json:"type"`
			Object metav1.PartialObjectMetadata `json:"object"`
		}
		if events.Decode(&event) != nil {
			return
		}
		f.guard.Lock()
		f.since = event.Object.ResourceVersion // an error has none
		switch event.Type {
		case watch.Added, watch.Modified:
			f.versions[event.Object.UID] = f.since
		case watch.Deleted:
			delete(f.versions, event.Object.UID)
		}
		f.guard.Unlock()
	}
}

// checkFollowers says what is wrong unless each follower comes to know what a list shows.
func (r *run) checkFollowers(ctx context.Context, all []*follower) error {
	for _, f := range all {
		if err := until(ctx, convergeWithin, f.compare); err != nil {
			return fmt.Errorf("the watches of %s as %q: %w", f.user, f.userAgent, err)
		}
	}
	r.say("redirected and forwarded watches have seen what lists show")
	return nil
}

func (f *follower) compare(ctx context.Context) error {
	if is := f.redirected.Load(); is != f.wantsRedirect {
		return fmt.Errorf("redirected is %t, want %t", is, f.wantsRedirect)
	}
	listed, _, err := f.listed(ctx)
	f.guard.Lock()
	defer f.guard.Unlock()
	if err == nil && !maps.Equal(f.versions, listed) {
		return fmt.Errorf("they have seen the versions %v, but a list has %v", f.versions, listed)
	}
	return err
}
