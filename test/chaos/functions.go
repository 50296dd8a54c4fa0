package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// albumsBlueprint takes the folder from which function-go-templating reads the template at each call. The short ttl keeps krop's cache
// from hiding a fault.
const albumsBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: albums}
spec:
  schema: {group: functions.example.org, apiVersion: v1, kind: Album, spec: {text: string, pages: integer}}
  pipeline:
    steps:
    - name: render
      function: templating
      input: {apiVersion: gotemplating.fn.crossplane.io/v1beta1, kind: GoTemplate, ttl: 100ms, source: FileSystem, fileSystem: {dirPath: %q}}
  resources:
  - {id: cover, holdsData: true, produced: {apiVersion: v1, kind: Secret}}
  - {id: pages, produced: {apiVersion: v1, kind: ConfigMap, after: [cover]}}
`

const albumsTemplate = `
{{- $album := .observed.composite.resource }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $album.metadata.name }}
  annotations: { {{ setResourceNameAnnotation "cover" }} }
type: Opaque
{{- range $i := until (int $album.spec.pages) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $album.metadata.name }}-{{ $i }}
  annotations: { {{ setResourceNameAnnotation (print "page-" $i) }} }
data: {text: {{ $album.spec.text }}}
{{- end }}
`

const (
	// functionShare is the part of the time that rounds with a function get, in addition.
	functionShare = 5
	// longestFunctionFault is more than two calls of krop wait for an answer.
	longestFunctionFault = 12 * time.Second
)

// functionRun is a test bed whose consumer writes instances, and whose provider triggers an Operation, while their function suffers.
type functionRun struct {
	*run
	function *testbed.Function
	consumer *client
	users    []*albumUser
	orders   *orders
}

// functionChaos has servers of its own: the checks of the other rounds know all instances of theirs.
func functionChaos(ctx context.Context, o options) (findings []string, err error) {
	r := &functionRun{run: &run{options: o, began: time.Now()}}
	if r.bed, err = testbed.Start(ctx, testbed.Options{WithoutHost: true}); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.bed.Stop()) }()
	err = r.prepareAlbums(ctx)
	for round := 0; err == nil && len(r.findings) == 0 && (round < r.rounds || time.Since(r.began) < r.time/functionShare); round++ {
		err = r.functionRound(ctx, r.seed+uint64(round))
	}
	if err != nil || len(r.findings) > 0 {
		r.bed.Keep()
		r.say("logs are in %s", r.bed.Dir())
	}
	return r.findings, err
}

func (r *functionRun) prepareAlbums(ctx context.Context) (err error) {
	if err := errors.Join(os.Mkdir(r.templates(), 0o700), r.setTemplate(albumsTemplate)); err != nil {
		return err
	}
	if r.function, err = r.bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.GoTemplating}); err != nil {
		return err
	}
	if err := r.bed.Apply(ctx, testbed.Provider, r.function.Manifest("templating")+"---"+fmt.Sprintf(albumsBlueprint, r.templates())); err != nil {
		return err
	}
	if err := r.bed.Bind(ctx, testbed.Consumer, "albums", "albums.functions.example.org"); err != nil {
		return err
	}
	for number := range albumUsers {
		r.users = append(r.users, &albumUser{functionRun: r, number: number, albums: map[string]*album{}, answers: map[int]int{}})
	}
	if r.orders, err = newOrders(ctx, r.bed); err != nil {
		return err
	}
	r.consumer, err = newClient(r.bed, testbed.Consumer)
	return err
}

func (r *functionRun) templates() string { return filepath.Join(r.bed.Dir(), "templates") }

// setTemplate replaces the file at once: half a template would be a valid answer with fewer objects.
func (r *functionRun) setTemplate(text string) error {
	next := filepath.Join(r.bed.Dir(), "next-template")
	if err := os.WriteFile(next, []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(next, filepath.Join(r.templates(), "albums.tmpl"))
}

type functionFault struct {
	name       string
	begin, end func() error
}

func (r *functionRun) functionFaults(ctx context.Context) []functionFault {
	surely := func(do func()) func() error { return func() error { do(); return nil } }
	return []functionFault{
		{"kill the function", surely(r.function.Kill), func() error { return r.function.Start(ctx) }},
		{"stall the function", surely(r.function.Pause), surely(r.function.Resume)},
		{"have the function answer nothing", func() error { return r.setTemplate("") }, func() error { return r.setTemplate(albumsTemplate) }},
	}
}

// functionRound has each fault once, in an order and for times that follow from the seed.
func (r *functionRun) functionRound(ctx context.Context, seed uint64) error {
	r.say("round of the function with seed %d", seed)
	writing, stop := context.WithCancel(ctx)
	var users sync.WaitGroup
	for number, user := range r.users {
		users.Go(func() { user.write(ctx, writing, rand.New(rand.NewPCG(seed, uint64(number+1)))) })
	}
	users.Go(func() { r.report(r.orders.place(ctx, writing)) })
	err := r.disturbFunction(ctx, rand.New(rand.NewPCG(seed, 0)))
	stop()
	users.Wait()
	if err == nil {
		r.report(r.settleAlbums(ctx))
		r.report(until(ctx, convergeWithin, r.orders.confirmed))
	}
	return errors.Join(err, ctx.Err())
}

func (r *functionRun) disturbFunction(ctx context.Context, random *rand.Rand) error {
	faults := r.functionFaults(ctx)
	for _, next := range random.Perm(len(faults)) {
		lasts, quiet := time.Second+time.Duration(random.Int64N(int64(longestFunctionFault))), time.Duration(3+random.IntN(4))*time.Second
		fault := faults[next]
		if r.skips(fault.name) {
			continue
		}
		waitFor(ctx, quiet)
		r.say("%s, for %s", fault.name, lasts.Round(time.Second/10))
		if err := fault.begin(); err != nil {
			return err
		}
		waitFor(ctx, lasts)
		if err := fault.end(); err != nil {
			return err
		}
	}
	return nil
}
