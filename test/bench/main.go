package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"go.opendefense.cloud/krop/pkg/gc"
)

// size is how much is measured.
type size struct {
	operations         int           // of each kind that is measured one after another
	clients            int           // that create or delete instances at once
	changed            int           // instances that are deleted
	watchers           int           // of one kind
	writes             int           // that they see, in a second
	idle               int           // instances with five children that only exist
	pairs              int           // of export and shard
	far                int           // consumers on a second shard
	resting            int           // instances that exist while nothing happens
	rest               time.Duration // how long nothing happens
	period             time.Duration // how long nothing happens to resting instances
	age                time.Duration // of instances whose readiness flips
	compared           int           // instances of krop and of kro in a burst, and one after another
	rounds             int           // turns of what takes long
	rate               int           // creates, and gets, that a neighbour sends in a second
	stock, bound, wide sizes         // instances, blueprints and children of one instance at which krop is compared with itself
	claims             sizes         // of others, whose managed resources are on the host
	large              largeSize     // of scale-platform
	confine            string        // the command that gives krop a limit of memory
	onHost             bool          // whether the children of scale-start are there
	profile            string        // the folder for krop's profiles; none are taken if empty
	requests           int           // of a neighbour under load
	tenants, ingresses int           // workspaces of a platform, and Ingresses of others on its host
	flood              int           // clients that write without a pause
	seed               uint64        // of the inputs of width
	port               int           // the first of the servers'; free ones if zero
	only               string        // the measures to take; the usual ones if empty
}

func main() {
	much := size{stock: sizes{1000, 10_000}, bound: sizes{50, 500}, wide: sizes{100, 1000}, claims: sizes{10, 1000}}
	flag.IntVar(&much.operations, "operations", 200, "operations of each kind that is measured one by one")
	flag.IntVar(&much.clients, "clients", 16, "clients in a burst")
	flag.IntVar(&much.changed, "changed", 500, "instances that are deleted")
	flag.IntVar(&much.watchers, "watchers", 5000, "watchers of one kind")
	flag.IntVar(&much.writes, "writes", 8, "writes a second among the watchers, at most")
	flag.IntVar(&much.idle, "instances", 5000, "idle instances up to which memory is measured")
	flag.IntVar(&much.pairs, "pairs", 12, "pairs of export and shard up to which watches are counted")
	flag.IntVar(&much.far, "far-consumers", 32, "consumers on a second shard up to which watches are counted")
	flag.IntVar(&much.resting, "resting", 1000, "instances with five children that exist while nothing happens")
	flag.DurationVar(&much.rest, "rest", 2*time.Minute, "how long nothing happens")
	flag.DurationVar(&much.period, "period", gc.DefaultResync, "how long nothing happens to the resting instances; one period of the resync by default. scale-platform sets krop's --resync to it")
	flag.DurationVar(&much.age, "age", time.Minute, "how long instances rest before their readiness flips")
	flag.IntVar(&much.compared, "compared", 100, "instances that krop and kro each get in each measure, and that a rollout beside a neighbour changes")
	flag.IntVar(&much.rounds, "rounds", 3, "turns of measures that take long")
	flag.IntVar(&much.rate, "neighbour-rate", 4, "creates, and gets, that a neighbour sends in a second")
	flag.Var(&much.stock, "scale-instances", "two numbers of instances with five children, for the measure of this name; scale-start takes the second")
	flag.Var(&much.bound, "scale-blueprints", "two numbers of bound blueprints, for the measure of this name")
	flag.Var(&much.wide, "scale-children", "two numbers of children of one instance, for the measure of this name")
	flag.Var(&much.claims, "claims", "two numbers of other claims whose managed resources are on the host, for the measure of this name")
	flag.StringVar(&much.confine, "confine", "", "a command that executes its last arguments in a cgroup with 1 GiB of memory, such as \"cgexec -g memory:NAME\", for the measures limits and scale-start")
	flag.String("release", "", "has no effect")
	flag.BoolVar(&much.onHost, "scale-on-host", false, "puts the children of scale-start on the host, whose writes cost less than kcp's")
	flag.StringVar(&much.profile, "profile", "", "a folder for krop's CPU and heap profiles; taking them costs krop some time and memory")
	flag.IntVar(&much.requests, "neighbour-requests", 1000, "requests of a neighbour during a rollout, and during a flood; half are creates")
	flag.IntVar(&much.flood, "flood", 100, "clients in a flood")
	flag.IntVar(&much.tenants, "platform-workspaces", 30, "workspaces with one instance, for the measures platform and platform-replicated")
	flag.IntVar(&much.ingresses, "platform-others", 200, "Ingresses of others on the host, for the measures platform and platform-replicated")
	flag.IntVar(&much.large.instances, "scale-platform-instances", 50_000, "instances with two children on the host, for the measure scale-platform")
	flag.IntVar(&much.large.workspaces, "scale-platform-workspaces", 200, "workspaces that share these instances")
	flag.DurationVar(&much.large.fillTime, "scale-platform-fill", time.Hour, "the most time for ordering these instances; scale-platform goes on with those that it has by then")
	flag.Uint64Var(&much.seed, "seed", 1, "chooses the inputs of the measure width")
	flag.IntVar(&much.port, "port", 0, "the first of the ports that servers take; free ones by default")
	flag.StringVar(&much.only, "only", "", "measures to take, separated by commas; by default "+usual+". kro is all of kro-*. There are: "+strings.Join(names(), ", "))
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "Usage: bin/krop-bench [flags], in the checkout. test/bench/README.md describes the measures.")
		flag.PrintDefaults()
	}
	flag.Parse()
	if err := checkArguments(flag.CommandLine); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, much); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

// checkArguments rejects what would only show after minutes of measuring.
func checkArguments(flags *flag.FlagSet) (err error) {
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: name measures with --only", flags.Arg(0))
	}
	flags.Visit(func(f *flag.Flag) {
		if value := f.Value.String(); f.Name != "port" && (value == "0" || value == "0s" || strings.HasPrefix(value, "-")) {
			err = errors.Join(err, fmt.Errorf("--%s must be positive", f.Name))
		}
	})
	return err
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
	version, err := kropVersion(ctx)
	if err != nil {
		return err
	}
	fmt.Println("Measuring krop", version)
	began := time.Now()
	r := &record{before: before, version: version}
	r.takeAll(ctx, much, chosen)
	if len(r.now) > 0 {
		fmt.Printf("\nAll results of krop %s, after %s\n", version, time.Since(began).Round(time.Second))
		for _, result := range r.now {
			fmt.Println(result)
		}
		r.fail(printChanges(ctx, r.before, r.now))
	}
	return errors.Join(r.failures...)
}

// kropVersion asks the binary, which may be older than the checkout.
func kropVersion(ctx context.Context) (version string, _ error) {
	said, err := exec.CommandContext(ctx, "bin/krop", "version").Output()
	if err == nil {
		_, err = fmt.Sscanf(string(said), "krop %s", &version)
	}
	if err != nil {
		return "", fmt.Errorf("bin/krop version: %w", err)
	}
	return version, nil
}
