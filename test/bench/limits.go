package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// refusalAim is what a refusal may take.
	refusalAim = time.Second
	// floodPause lets the requests of a flood end, once their clients have left.
	floodPause = 3 * time.Second
)

// limits measures how fast input past each limit is refused, what a neighbour notices, and how much memory it takes.
func limits(ctx context.Context, much size) ([]result, error) {
	ctx, stop := context.WithCancel(ctx) // ends the servers of excesses
	defer stop()
	return onBed(ctx, much, confined(much.confine), func(b *bench) ([]result, error) {
		if err := b.checkConfined(ctx); err != nil {
			return nil, err
		}
		if err := b.offer(ctx, testbed.Provider, blueprintOf(fives), fives, testbed.Consumer); err != nil {
			return nil, err
		}
		excesses, err := b.prepareExcess(ctx)
		if err != nil {
			return nil, err
		}
		r := &refusals{bench: b, excesses: excesses, took: make([]sample, len(excesses))}
		busy, quiet, err := b.disturb(ctx, much, "input past the limits", r.round)
		if err != nil {
			return r.results(), errors.Join(err, r.failed)
		}
		fmt.Println("not tried:", strings.Join(r.untried(), ", "))
		return append(r.results(),
			busy.creates.wholeAgainst(&quiet.creates, "limits-neighbours", noAim, p95),
			memoryAgainst("limits-memory", 1, []float64{slices.Max(r.anonymous)}, []float64{memoryLimit}),
		), r.failed
	})
}

// refusals are the answers to all excesses.
type refusals struct {
	*bench
	excesses  []excess
	took      []sample  // for each excess
	failed    error     // those that were not refused by their limit
	anonymous []float64 // krop's memory, at a pace
}

// round tries each excess once.
func (r *refusals) round(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watching.Go(func() {
		for err := error(nil); err == nil; err = pause(ctx, pace/5) {
			if used, err := r.bed.Krop.Usage(); err == nil {
				r.anonymous = append(r.anonymous, float64(used.Anonymous))
			}
		}
	})
	for i, e := range r.excesses {
		if took, err := r.refusal(ctx, e); err != nil {
			r.failed = errors.Join(r.failed, fmt.Errorf("%s: %w", e.bound.Name, err))
		} else {
			r.took[i].turns = append(r.took[i].turns, turn{durations: []time.Duration{took}})
		}
		if e.atOnce > 0 {
			if err := pause(ctx, floodPause); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *refusals) results() (results []result) {
	for i, e := range r.excesses {
		if len(r.took[i].turns) > 0 {
			results = append(results, r.took[i].within(refusalAim, "limits-"+e.bound.Name, p50))
		}
	}
	return results
}

// untried are the limits that refuse requests and have no excess.
func (r *refusals) untried() (names []string) {
	for _, bound := range budget.All() {
		refuses := slices.Contains([]string{budget.Invalid, budget.TooLarge, budget.Busy, budget.Slow}, bound.Answer)
		if refuses && !slices.ContainsFunc(r.excesses, func(e excess) bool { return e.bound == bound }) {
			names = append(names, bound.Name)
		}
	}
	return names
}

// refusal sends an excess through kcp, and says how long the first request took whose answer names the limit. It doesn't use
// client-go, which would try again after a 429.
func (b *bench) refusal(ctx context.Context, e excess) (time.Duration, error) {
	config, err := b.bed.Config(e.user)
	if err != nil {
		return 0, err
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return 0, err
	}
	method, address := http.MethodGet, config.Host+e.path()+"?watch=true"
	if e.object != nil {
		method, address = http.MethodPost, config.Host+e.path()
		if e.atOnce > 0 {
			address += "?dryRun=All"
		}
	}
	bodies, err := e.bodies()
	if err != nil {
		return 0, err
	}
	ctx, stop := context.WithTimeout(ctx, eventPatience)
	defer stop()
	for _, other := range e.others {
		if err := b.holdWatches(ctx, other, e); err != nil {
			return 0, err
		}
	}
	type answer struct {
		text string
		took time.Duration
		err  error
	}
	answers := make(chan answer, len(bodies))
	for _, body := range bodies {
		go func() {
			began := time.Now()
			text, err := exchange(ctx, client, method, address, body)
			answers <- answer{text, time.Since(began), err}
		}()
	}
	var last answer
	for range cap(answers) {
		if last = <-answers; strings.Contains(last.text, budget.Prefix+e.bound.Of+" is ") || strings.Contains(last.text, budget.Prefix+e.bound.Of+" exceeds ") {
			return last.took, nil
		}
	}
	return 0, errors.Join(fmt.Errorf("no answer names the limit; the last is %.400q", last.text), last.err)
}

// holdWatches opens as many watches as an excess has in another user's workspace, one after the other. They end with ctx.
func (b *bench) holdWatches(ctx context.Context, user testbed.User, e excess) error {
	config, err := b.bed.Config(user)
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return err
	}
	for range e.atOnce {
		response, err := open(ctx, client, config.Host+e.path()+"?watch=true")
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { _ = response.Body.Close() })
	}
	return nil
}

// bodies has one for each request. Their names differ, since writes of one object wait for each other.
func (e excess) bodies() (all [][]byte, err error) {
	all = make([][]byte, max(1, e.atOnce))
	for i := 0; i < len(all) && e.object != nil && err == nil; i++ {
		one := e.object.DeepCopy()
		one.SetName(fmt.Sprint(one.GetName(), i))
		all[i], err = one.MarshalJSON()
	}
	return all, err
}

func (e excess) path() string {
	if e.resource.Group == blueprint.Group {
		return path.Join("/apis", e.resource.GroupVersion().String(), e.resource.Resource)
	}
	return path.Join("/apis", e.resource.GroupVersion().String(), "namespaces", namespace, e.resource.Resource)
}

// exchange returns the status and the body of the answer.
func exchange(ctx context.Context, client *http.Client, method, address string, body []byte) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.Status + " " + string(text), err
}
