package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// size is how much is measured.
type size struct {
	operations int           // of each kind that is measured one after another
	burst      int           // instances that are created at once
	clients    int           // that create or delete them
	changed    int           // instances that are deleted, or whose blueprint is edited
	watchers   int           // of one kind
	writes     int           // that they see, in a second
	idle       int           // instances that only exist
	published  int           // blueprints that nobody has bound
	restarts   int           // of krop
	consumers  int           // with one instance each
	pairs      int           // of export and shard
	far        int           // consumers on a second shard
	resting    int           // instances that exist while nothing happens
	rest       time.Duration // how long nothing happens
	operated   int           // instances that an Operation runs for
	only       string        // the one measure to take; all if empty
}

func main() {
	var much size
	flag.IntVar(&much.operations, "operations", 200, "operations of each kind that is measured one by one")
	flag.IntVar(&much.burst, "burst", 200, "instances in a burst")
	flag.IntVar(&much.clients, "clients", 16, "clients in a burst")
	flag.IntVar(&much.changed, "changed", 500, "instances that are deleted, or whose blueprint is edited")
	flag.IntVar(&much.watchers, "watchers", 1000, "watchers of one kind")
	flag.IntVar(&much.writes, "writes", 8, "writes a second that each watcher sees")
	flag.IntVar(&much.idle, "instances", 5000, "idle instances up to which memory is measured, and with which krop is restarted")
	flag.IntVar(&much.published, "blueprints", 500, "blueprints up to which memory is measured, and with which krop is restarted")
	flag.IntVar(&much.restarts, "restarts", 4, "how often krop is restarted")
	flag.IntVar(&much.consumers, "consumers", 500, "consumers up to which memory is measured")
	flag.IntVar(&much.pairs, "pairs", 12, "pairs of export and shard up to which watches are counted")
	flag.IntVar(&much.far, "far-consumers", 32, "consumers on a second shard up to which watches are counted")
	flag.IntVar(&much.resting, "resting", 1000, "instances with five children that exist while nothing happens")
	flag.DurationVar(&much.rest, "rest", 2*time.Minute, "how long nothing happens")
	flag.IntVar(&much.operated, "operated", 1000, "instances that an Operation runs for")
	flag.StringVar(&much.only, "only", "", "measures to take, separated by commas: "+strings.Join(names(), ", "))
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, much); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, much size) error {
	chosen, err := choose(much.only)
	if err != nil {
		return err
	}
	before, err := stored()
	if err != nil {
		return err
	}
	r := &record{before: before}
	for _, m := range chosen {
		if m.alone != nil {
			r.take(ctx, m.name, func() ([]result, error) { return m.alone(ctx, much) })
		}
	}
	if slices.ContainsFunc(chosen, func(m measure) bool { return m.servers != nil }) {
		r.fail(withServers(ctx, much, func(b *bench) {
			for _, m := range chosen {
				if m.servers != nil {
					r.take(ctx, m.name, func() ([]result, error) { return m.servers(b, ctx, much) })
				}
			}
		}))
	}
	if len(r.now) > 0 {
		r.fail(printChanges(ctx, r.before, r.now))
	}
	return errors.Join(r.failures...)
}

// spare is more than what other measures need of these.
const spare = 100

// withServers does something on a test bed with everything published and bound.
func withServers(ctx context.Context, much size, do func(*bench)) (err error) {
	fmt.Println("\nStarting kcp, krop and the host, in a temporary folder.")
	// A folder of our own, so that kcp's and the host's storage is flushed to disk as krop's is.
	dir, err := os.MkdirTemp("", "krop-bench-")
	if err != nil {
		return fmt.Errorf("a folder for the test bed: %w", err)
	}
	defer os.RemoveAll(dir)
	// One workspace has all blueprints that are measured, and one all watches.
	flags := []string{"--resync=1h", fmt.Sprintf("--max-blueprints=%d", much.published+spare), fmt.Sprintf("--max-watches-per-consumer=%d", much.watchers+spare)}
	bed, err := testbed.Start(ctx, testbed.Options{Dir: dir, KropFlags: flags})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bed.Stop()) }()
	b, err := prepare(ctx, bed)
	if err != nil {
		return err
	}
	do(b)
	return nil
}
