package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// widthFactor is how many times larger the second input of each row is.
const widthFactor = 10

// widths times each command and each kind of write at two sizes.
type widths struct {
	*bench // nil while no server runs
	much   size
	random *rand.Rand
	// dir has the commands' files.
	dir  string
	rows []*widthRow
}

// widthRow has the usual size first.
type widthRow struct {
	name    string
	sizes   []int
	samples []*sample
}

// width compares the growth of each row's time with that of its input.
func width(ctx context.Context, much size) (_ []result, err error) {
	w := &widths{much: much, random: rand.New(rand.NewPCG(much.seed, 0))}
	if w.dir, err = os.MkdirTemp("", "krop-width-"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(w.dir)) }()
	fmt.Println("\nThe inputs are those of --seed", much.seed)
	failure := errors.Join(w.offline(ctx, 1), w.offline(ctx, widthFactor))
	compared, err := onBed(ctx, much, testbed.Options{WithoutHost: true}, func(b *bench) ([]result, error) {
		w.bench = b
		return w.online(ctx)
	})
	var results []result
	var samples []*sample
	for _, row := range w.rows {
		taken := slices.DeleteFunc(slices.Clone(row.samples), func(s *sample) bool { return len(s.turns) == 0 })
		samples = append(samples, taken...)
		if len(taken) == 2 {
			results = append(results, row.growth())
		}
	}
	report("Commands and writes (krop's CPU time is the command's own if no server is involved)", samples...)
	return append(results, compared...), errors.Join(failure, err)
}

// growth is 1 if the time grows as the input does.
func (r *widthRow) growth() result {
	found := r.samples[1].eachAgainst(r.samples[0], "width-"+r.name, linearAim, elapsed)
	for i := range found.Turns {
		found.Turns[i] *= float64(r.sizes[0]) / float64(r.sizes[1])
	}
	return newResult(found.Name, found.Aim, fmt.Sprint(found.Krop, " for ", r.sizes[1]), fmt.Sprint(found.Beside, " for ", r.sizes[0]), found.Turns...)
}

// sampleOf adds the row and its size at their first use.
func (w *widths) sampleOf(name string, size int) *sample {
	var row *widthRow
	for _, known := range w.rows {
		if known.name == name {
			row = known
		}
	}
	if row == nil {
		row = &widthRow{name: name}
		w.rows = append(w.rows, row)
	}
	if len(row.sizes) == 0 || row.sizes[len(row.sizes)-1] != size {
		fmt.Println(time.Now().Format(time.TimeOnly), name, size)
		row.sizes, row.samples = append(row.sizes, size), append(row.samples, &sample{what: fmt.Sprint(name, " ", size)})
	}
	return row.samples[len(row.samples)-1]
}

// command is a call of one of the programs in bin.
type command struct {
	program string
	args    []string
	// as is empty if the command needs no server.
	as testbed.User
	// exit is the expected code, and says a part of the expected output.
	exit int
	says string
}

func krop(as testbed.User, says string, args ...string) command {
	return command{program: "krop", args: args, as: as, says: says}
}

func (c command) exitingWith(code int) command {
	c.exit = code
	return c
}

// run returns the command's own processor time.
func (w *widths) run(ctx context.Context, c command) (time.Duration, error) {
	program, err := filepath.Abs(filepath.Join("bin", c.program))
	if err != nil {
		return 0, err
	}
	call := exec.CommandContext(ctx, program, c.args...)
	call.Dir = w.dir
	if c.as != "" {
		call.Env = append(os.Environ(), "KUBECONFIG="+w.bed.Kubeconfig(c.as), "KUBECACHEDIR="+filepath.Join(w.dir, "cache"))
	}
	said, err := call.CombinedOutput()
	if call.ProcessState == nil {
		return 0, err
	}
	if code := call.ProcessState.ExitCode(); code != c.exit || !bytes.Contains(said, []byte(c.says)) {
		return 0, fmt.Errorf("%s %q: want the exit code %d and %q, got %d and: %.2000s", c.program, c.args, c.exit, c.says, code, said)
	}
	return call.ProcessState.UserTime() + call.ProcessState.SystemTime(), nil
}

// timeCommand adds a turn for each round. A first run, which fills caches, doesn't count.
func (w *widths) timeCommand(ctx context.Context, s *sample, c command) error {
	if _, err := w.run(ctx, c); err != nil {
		return err
	}
	for range w.much.rounds {
		if c.as != "" {
			if err := w.timeOnce(s, func() error { _, err := w.run(ctx, c); return err }); err != nil {
				return err
			}
			continue
		}
		began := time.Now()
		cpu, err := w.run(ctx, c)
		if err != nil {
			return err
		}
		took := time.Since(began)
		s.turns = append(s.turns, turn{durations: []time.Duration{took}, elapsed: took, krop: cpu})
	}
	return nil
}

func (w *widths) timeOnce(s *sample, do func() error) error {
	return w.measure(s, func() ([]time.Duration, error) { return together(0, 1, 1, func(int) error { return do() }) })
}

// save writes a file below dir.
func (w *widths) save(name, text string) error {
	path := filepath.Join(w.dir, name)
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
}
