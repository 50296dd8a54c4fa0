package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// result is how krop compares to something else, or to what it may take.
type result struct {
	Name   string  `json:"name"`
	Krop   string  `json:"krop"`   // with its unit
	Beside string  `json:"beside"` // the same of what krop is compared with; a limit if there is nothing of the kind
	Ratio  float64 `json:"ratio"`  // the median of all turns; for a p99 and idling, that of all turns as one
	Aim    float64 `json:"aim"`    // the highest ratio that is wanted, or noAim
	// Turns are the ratios of all turns. They tell a change from chance.
	Turns []float64 `json:"turns"`
	// Version is that of the measured krop. It ends in the commit, unless it is a release.
	Version string `json:"version,omitempty"`
}

// noAim is the aim of a result that is only reported.
const noAim = -1

func newResult(name string, aim float64, krop, beside string, ratios ...float64) result {
	for i := range ratios {
		ratios[i] = math.Round(ratios[i]*1000) / 1000
	}
	return result{Name: name, Krop: krop, Beside: beside, Ratio: median(ratios), Aim: aim, Turns: ratios}
}

// against compares krop to another sample, turn by turn.
func (s *sample) against(beside *sample, name string, aim float64, of statistic) result {
	var ratios []float64
	for i := range min(len(s.turns), len(beside.turns)) {
		ratios = append(ratios, float64(of(s.turns[i]))/float64(of(beside.turns[i])))
	}
	return newResult(name, aim, s.show(of), beside.show(of), ratios...)
}

// tailAgainst compares the p99 of all turns as one. The median of the turns' would hide the one in which krop was slow.
func (s *sample) tailAgainst(beside *sample, name string, aim float64) result {
	return s.wholeAgainst(beside, name, aim, p99)
}

// wholeAgainst compares all turns as one.
func (s *sample) wholeAgainst(beside *sample, name string, aim float64, of statistic) result {
	return s.against(beside, name, aim, of).withRatio(of(s.whole()), of(beside.whole()))
}

func (r result) withRatio(krop, beside time.Duration) result {
	r.Ratio = math.Round(float64(krop)/float64(beside)*1000) / 1000
	return r
}

// eachAgainst is against for what grows with the number of turns: it shows the median turn.
func (s *sample) eachAgainst(beside *sample, name string, aim float64, of statistic) result {
	r := s.against(beside, name, aim, of)
	r.Krop, r.Beside = s.showMedian(of), beside.showMedian(of)
	return r
}

// memoryAgainst compares bytes, turn by turn.
func memoryAgainst(name string, aim float64, krop, beside []float64) result {
	var ratios []float64
	for i := range krop {
		ratios = append(ratios, krop[i]/beside[i])
	}
	return newResult(name, aim, fmt.Sprintf("%.0f MiB", median(krop)/mebi), fmt.Sprintf("%.0f MiB", median(beside)/mebi), ratios...)
}

// within compares krop to the time that it may take.
func (s *sample) within(limit time.Duration, name string, of statistic) result {
	var ratios []float64
	for _, turn := range s.turns {
		ratios = append(ratios, float64(of(turn))/float64(limit))
	}
	return newResult(name, 1, s.show(of), atMost(limit.String()), ratios...)
}

func atMost(limit string) string { return "at most " + limit }

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	half := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[half]
	}
	return (sorted[half-1] + sorted[half]) / 2
}

// String is for people to read.
func (r result) String() string {
	return fmt.Sprintf("%s: %s, beside %s: ratio %.2f, %s%s", r.Name, r.Krop, r.Beside, r.Ratio, r.spread(), r.verdict())
}

func (r result) verdict() string {
	switch {
	case r.Aim == noAim:
		return ""
	case r.Ratio > r.Aim:
		return fmt.Sprintf(" (aim: %.4g, missed)", r.Aim)
	}
	return fmt.Sprintf(" (aim: %.4g)", r.Aim)
}

func (r result) spread() string {
	if len(r.Turns) < 2 {
		return "measured once"
	}
	return fmt.Sprintf("%.2f to %.2f in %d turns", slices.Min(r.Turns), slices.Max(r.Turns), len(r.Turns))
}

// latest has the results of the last run of each measure.
const latest = ".bench/latest.json"

// stored are the results of earlier runs.
func stored() ([]result, error) {
	text, err := os.ReadFile(latest)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var results []result
	if err := json.Unmarshal(text, &results); err != nil {
		return nil, fmt.Errorf("%s: %w", latest, err)
	}
	return results, nil
}

// record collects the results of a run.
type record struct {
	before, now []result // of earlier runs, and of this one
	failures    []error
	version     string
}

// take takes a measure, and stores what it results in. What fails is no reason to miss the others.
func (r *record) take(ctx context.Context, name string, measure func() ([]result, error)) {
	if ctx.Err() != nil {
		return
	}
	results, err := measure()
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
		fmt.Println(err)
	}
	for i := range results {
		results[i].Version = r.version
	}
	r.now = append(r.now, results...)
	r.fail(err)
	r.fail(r.store())
	for _, result := range results {
		fmt.Println(result)
	}
}

func (r *record) fail(err error) {
	if err != nil {
		r.failures = append(r.failures, err)
	}
}

// store replaces the results of the measures that were taken.
func (r *record) store() error {
	all := slices.DeleteFunc(slices.Clone(r.before), func(old result) bool {
		return slices.ContainsFunc(r.now, func(now result) bool { return now.Name == old.Name })
	})
	text, err := json.MarshalIndent(append(all, r.now...), "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(latest), 0o755); err != nil {
		return err
	}
	return os.WriteFile(latest, append(text, '\n'), 0o644)
}
