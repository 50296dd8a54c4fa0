package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// staleText is what the paused replica is writing.
	staleText = "stale"
	// pauseWithin is about as long as a replica takes to write the children of the requests that it has stored.
	pauseWithin = 40 * time.Millisecond
	// shard is the user as which requests reach a replica without kcp.
	shard = "kcp-shard"
)

// pausing is a second krop that is stopped in the middle of its writes, and continues after the first has overtaken it.
type pausing struct {
	*run
	delay    time.Duration
	requests sync.WaitGroup
	// versions are the resourceVersions of the planes before it continues.
	versions map[plane]string
}

// pausedReplica checks that a replica writes no outdated value and leaves no child behind after SIGSTOP and SIGCONT.
func (r *run) pausedReplica(random *rand.Rand) []step {
	p := &pausing{run: r, delay: upTo(random, pauseWithin), versions: map[plane]string{}}
	steps := []step{p.pauseInWrites, r.applies(older, changed), r.deletes(dropped, newer), patiently(p.overtaken), p.resume, r.settle, p.wroteNothingStale}
	if r.sharded() { // it is always there
		return slices.Concat([]step{p.withdraw}, steps, []step{p.restore})
	}
	start := func(ctx context.Context) error { return r.bed.SecondKrop.Start(ctx) }
	stop := func(context.Context) error { return r.bed.SecondKrop.Stop() }
	return slices.Concat([]step{start}, steps, []step{stop})
}

// withdraw leaves kcp with connections to the first replica. A router never gives up one to a paused replica, and the first could not
// overtake it.
func (p *pausing) withdraw(context.Context) error {
	p.bed.Balancer.Withdraw(p.bed.SecondKrop)
	p.bed.Proxies.Krop.Cut()
	return nil
}

func (p *pausing) restore(context.Context) error {
	p.bed.Balancer.Restore(p.bed.SecondKrop)
	return nil
}

// pauseInWrites sends the replica a write for each instance, and pauses it soon after it has stored the first.
func (p *pausing) pauseInWrites(ctx context.Context) error {
	var sends []func()
	for _, c := range p.consumers {
		direct, err := p.direct(ctx, c)
		if err != nil {
			return err
		}
		instances, err := c.instances(ctx)
		if err != nil {
			return err
		}
		for i := range instances { // with their resourceVersions, these can't be stored after the writes that overtake them
			sent := writing{verb: replace, key: key{instances[i].GetNamespace(), instances[i].GetName()}, value: staleText, version: firstVersion}
			sends = append(sends, func() { p.tally.count("replace by a paused replica", direct.request(ctx, sent, &instances[i])) })
		}
		sent := writing{verb: create, key: newer, value: "late", version: firstVersion}
		sends = append(sends, func() { p.tally.count("create by a paused replica", direct.request(ctx, sent, nil)) })
	}
	return p.withEtcd(ctx, patience, func(ctx context.Context, etcd *clientv3.Client) error {
		stored := etcd.Watch(ctx, "/", clientv3.WithPrefix())
		for _, send := range sends {
			p.requests.Go(send)
		}
		for batch := range stored {
			if slices.ContainsFunc(batch.Events, func(e *clientv3.Event) bool { return bytes.Contains(e.Kv.Value, []byte(`"`+staleText+`"`)) }) {
				sleep(ctx, p.delay)
				p.bed.SecondKrop.Pause()
				return nil
			}
		}
		return errors.New("the second krop has stored no write")
	})
}

// direct is a consumer whose requests go to the second krop, and wait until it continues.
func (p *pausing) direct(ctx context.Context, c *consumer) (*consumer, error) {
	own, ownErr := p.bed.Cluster(ctx, c.user)
	from, fromErr := p.bed.Cluster(ctx, c.from.user)
	sender, err := newKropClient(p.bed, shard)
	if err := errors.Join(ownErr, fromErr, err); err != nil {
		return nil, err
	}
	path, err := p.bed.ShardPath(ctx, from+"/"+export)
	if err != nil {
		return nil, err
	}
	url := fmt.Sprintf("https://%s%s/clusters/%s", p.bed.SecondKrop.Address(), path, own)
	direct := &consumer{client: &client{http: sender, url: url, timeout: patience}}
	return direct, until(ctx, patience, func(ctx context.Context) error { return direct.get(ctx, older.path(firstVersion)).err })
}

// overtaken says what is wrong unless no instance's child has the replica's text any more.
func (p *pausing) overtaken(ctx context.Context) error {
	for _, on := range p.planes() {
		children, err := on.children(ctx)
		if err != nil {
			return err
		}
		if at := slices.IndexFunc(children, func(each child) bool { return each.text == staleText }); at >= 0 {
			return fmt.Errorf("the first krop has not overwritten %s", children[at])
		}
		a := on.get(ctx, "/api/v1/"+dataKind.resource)
		if a.err != nil {
			return a.err
		}
		p.versions[on] = a.object.GetResourceVersion()
	}
	return nil
}

func (p *pausing) resume(context.Context) error {
	p.bed.SecondKrop.Resume()
	p.requests.Wait()
	return nil
}

// wroteNothingStale reads what has happened to children since the replica has continued, however briefly.
func (p *pausing) wroteNothingStale(ctx context.Context) error {
	for on, version := range p.versions {
		states, err := on.changesSince(ctx, version)
		if err != nil {
			return fmt.Errorf("changes on %s: %w", on.name, err)
		}
		for _, each := range states {
			// A create can have no precondition, so a child of a deleted instance may be back for a moment.
			if each.Annotations[textAnnotation] == staleText && each.Annotations[keyAnnotation] != dropped.String() {
				return fmt.Errorf("the paused replica has written an outdated value to %s/%s on %s", each.Namespace, each.Name, on.name)
			}
		}
	}
	return nil
}

// changesSince are all states of data after a resourceVersion.
func (p plane) changesSince(ctx context.Context, version string) (states []metav1.PartialObjectMetadata, err error) {
	url := p.url + "/api/v1/" + dataKind.resource + "?watch=true&timeoutSeconds=1&resourceVersion=" + version
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := p.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	for events := json.NewDecoder(response.Body); ; {
		var event struct{ Object metav1.PartialObjectMetadata }
		switch err := events.Decode(&event); {
		case errors.Is(err, io.EOF):
			return states, nil
		case err != nil:
			return nil, err
		case event.Object.Kind != dataKind.kind:
			return nil, fmt.Errorf("the watch has failed (%s)", response.Status)
		}
		states = append(states, event.Object)
	}
}
