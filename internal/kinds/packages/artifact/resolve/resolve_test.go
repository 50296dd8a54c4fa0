package resolve

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/budget"
)

// registry is an Index that counts its downloads.
type registry struct {
	releases  []Release
	downloads int
	broken    string
	// lists counts the calls of Tags.
	lists int
	// unused were prefetched and not asked for. waits counts the downloads that were not prefetched.
	unused []string
	waits  int
}

func digestOf(title string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(title))) }

// release reads "app 1.0.0: net ^1, base @1.2.0", where @ stands for the digest of a version.
func release(line string) Release {
	title, needs, _ := strings.Cut(line, ": ")
	name, version, _ := strings.Cut(title, " ")
	r := Release{Name: name, Version: version, Digest: digestOf(title)}
	for text := range strings.FieldsFuncSeq(needs, func(r rune) bool { return r == ',' }) {
		r.DependsOn = append(r.DependsOn, requirement(text))
	}
	return r
}

func requirement(text string) Requirement {
	name, version, _ := strings.Cut(strings.TrimSpace(text), " ")
	if pinned, is := strings.CutPrefix(version, "@"); is {
		version = digestOf(name + " " + pinned)
	}
	return Requirement{Name: name, Version: version}
}

func registryOf(lines ...string) *registry {
	r := &registry{}
	for _, line := range lines {
		r.releases = append(r.releases, release(line))
	}
	return r
}

func installed(root string, lines ...string) []Installed {
	return []Installed{{Title: "other", Root: requirement(root), Releases: registryOf(lines...).releases}}
}

var errOutage = errors.New("outage")

func (r *registry) Tags(name string) (tags []string, err error) {
	r.lists++
	for _, release := range r.releases {
		if release.Name == name {
			tags = append(tags, release.Version, "latest", "9.9", "sha256-abc.sig")
		}
	}
	return tags, nil
}

func (r *registry) Prefetch(name, reference string) { r.unused = append(r.unused, name+" "+reference) }

func (r *registry) Release(name, reference string) (Release, error) {
	r.downloads++
	if at := slices.Index(r.unused, name+" "+reference); at >= 0 {
		r.unused = slices.Delete(r.unused, at, at+1)
	} else {
		r.waits++
	}
	if name+" "+reference == r.broken {
		return Release{}, errOutage
	}
	for _, release := range r.releases {
		if release.Name == name && (release.Version == reference || release.Digest == reference) {
			return release, nil
		}
	}
	return Release{}, ErrNotFound
}

func outcome(solution *Solution, err error) string {
	if err != nil {
		return err.Error()
	}
	var titles []string
	for _, r := range solution.Releases {
		titles = append(titles, r.Name+" "+r.Version)
	}
	if solution.PassedOver != nil {
		titles = append(titles, solution.PassedOver.Error())
	}
	return strings.Join(titles, ", ")
}

func TestResolve(t *testing.T) {
	for name, c := range map[string]struct {
		root     string
		releases []string
		others   []Installed
		want     string
	}{
		"highest by number, and no prerelease": {root: "a ^1", releases: []string{"a 1.9.0", "a 1.10.0", "a 1.11.0-rc.1", "a 2.0.0"}, want: "a 1.10.0"},
		"a prerelease that is asked for":       {root: "a 1.1.0-rc.1", releases: []string{"a 1.0.0", "a 1.1.0-rc.1"}, want: "a 1.1.0-rc.1"},
		"diamond": {root: "a", releases: []string{"a 1.0.0: b >=1, c ^1", "c 1.0.0: b <1.5", "b 1.4.0", "b 1.5.0", "b 2.0.0"},
			want: "b 1.4.0, c 1.0.0, a 1.0.0"},
		"a digest that comes up late": {root: "a", releases: []string{"a 1.0.0: b ^1, c ^1", "c 1.0.0: b @1.0.0", "b 1.0.0", "b 1.1.0"},
			want: "b 1.0.0, c 1.0.0, a 1.0.0"},
		"an older root is explained": {root: "a", releases: []string{"a 1.1.0: b ^2", "a 1.0.0", "b 1.0.0"},
			want: "a 1.0.0, a 1.1.0 was passed over: no version of b matches: a 1.1.0 -> b ^2 (found 1.0.0)"},
		"missing package": {root: "a", releases: []string{"a 1.0.0: b ^1", "b 1.0.0: c ^1"},
			want: "no version of c was found: a 1.0.0 -> b 1.0.0 -> c ^1"},
		"missing digest": {root: "a @2.0.0", releases: []string{"a 1.0.0"}, want: "no version of a was found: a " + digestOf("a 2.0.0")},
		"conflict": {root: "a", releases: []string{"a 1.0.0: b ^1, c ^1", "b 1.0.0: d ^1", "c 1.0.0: d ^2", "d 1.0.0", "d 2.0.0"},
			want: "no version of d meets all ranges: a 1.0.0 -> b 1.0.0 -> d ^1; a 1.0.0 -> c 1.0.0 -> d ^2"},
		"cycle": {root: "a", releases: []string{"a 1.0.0: b ^1", "b 1.0.0: c ^1", "c 1.0.0: b ^1"},
			want: "b depends on itself: a 1.0.0 -> b 1.0.0 -> c 1.0.0 -> b"},
		"another root holds a dependency back": {root: "a", releases: []string{"a 1.0.0: b ^1", "b 1.1.0", "b 1.2.0"},
			others: installed("x ^1", "x 1.0.0: b ~1.1", "b 1.1.0"), want: "b 1.1.0, a 1.0.0"},
		"conflict with another root": {root: "a", releases: []string{"a 1.0.0: b ^2", "b 1.0.0", "b 2.0.0"},
			others: installed("x ^1", "x 1.0.0: b ^1", "b 1.0.0"),
			want:   "no version of b meets all ranges: a 1.0.0 -> b ^2; other -> x 1.0.0 -> b ^1"},
		"the ranges of a replaced release don't count": {root: "a", releases: []string{"a 1.0.0: b ^1.1", "b 1.1.0: c ^2", "c 2.0.0"},
			others: installed("x ^1", "x 1.0.0: b ^1", "b 1.0.0: c ^1", "c 1.0.0"), want: "c 2.0.0, b 1.1.0, a 1.0.0"},
	} {
		if got := outcome(Resolve(registryOf(c.releases...), requirement(c.root), c.others)); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestTagsAreListedOnlyIfNoExactOrKeptVersionFits(t *testing.T) {
	for _, c := range []struct {
		root, keep, want string
		lists            int
	}{
		{"a 1.0.0", "b 1.0.0", "b 1.0.0, a 1.0.0", 0},
		{"a =v3.0.0", "b 1.0.0", "b 1.1.0, a 3.0.0", 0},
		{"b *", "b 1.0.0", "b 1.0.0", 0},
		{"a 2.0.0", "b 1.0.0", "b 1.2.0, a 2.0.0", 1},
		{"a 1.0.0", "b 1.0.5", "b 1.2.0, a 1.0.0", 1},
		{"b 1.1", "b 1.0.0", "b 1.1.0", 1},
		{"b 7.0.0", "b 1.0.0", "no version of b matches: b 7.0.0 (found 1.2.0, 1.1.0, 1.0.0)", 1},
	} {
		r := registryOf("a 1.0.0: b ^1", "a 2.0.0: b ^1.1", "a 3.0.0: b 1.1.0", "b 1.0.0", "b 1.1.0", "b 1.2.0")
		if got := outcome(Resolve(r, requirement(c.root), nil, release(c.keep))); got != c.want || r.lists != c.lists {
			t.Errorf("%+v: got %s after %d lists", c, got, r.lists)
		}
	}
}

func TestAnOutageIsNoReasonForAnOlderVersion(t *testing.T) {
	r := registryOf("a 1.0.0", "a 1.1.0")
	r.broken = "a 1.1.0"
	if _, err := Resolve(r, requirement("a"), nil); !errors.Is(err, errOutage) {
		t.Error(err)
	}
}

func TestALateRangeCostsOneDownloadMore(t *testing.T) {
	root, r := "a 1.0.0: ", registryOf()
	for i := range 20 {
		root += fmt.Sprintf("d%d *,", i)
		for minor := range 100 {
			r.releases = append(r.releases, release(fmt.Sprintf("d%d 1.%d.0", i, minor)))
		}
	}
	r.releases = append(r.releases, release(root))
	got := outcome(Resolve(r, requirement("a"), installed("x", "x 1.0.0: d0 <1.2", "d0 1.0.0")))
	if !strings.HasPrefix(got, "d0 1.1.0, d1 1.99.0") || r.downloads != 22 || len(r.unused) > 0 {
		t.Errorf("%d downloads: %s", r.downloads, got)
	}
}

func TestVersionsArePrefetchedWhileOneAfterTheOtherFails(t *testing.T) {
	for version, unused := range map[string]int{"*": maxPrefetched - 1, ">=1.18": 2} {
		r := registryOf("a 1.20.0")
		for minor := range 60 {
			if minor != 20 {
				r.releases = append(r.releases, release(fmt.Sprintf("a 1.%d.0: absent *", minor)))
			}
		}
		got := outcome(Resolve(r, requirement("a "+version), nil))
		if !strings.HasPrefix(got, "a 1.20.0") || r.downloads != 40 || r.waits != 3 || len(r.unused) != unused {
			t.Errorf("%s: %d downloads, %d waits, unused %v: %s", version, r.downloads, r.waits, r.unused, got)
		}
	}
}

func TestBounds(t *testing.T) {
	deep, wide, many := registryOf("p11 1.0.0"), registryOf(), registryOf()
	for i := range budget.PackageDepth.Default + 1 {
		deep.releases = append(deep.releases, release(fmt.Sprintf("p%d 1.0.0: p%d *", i, i+1)))
	}
	root := "p0 1.0.0: "
	for i := range budget.PackageGraph.Default {
		root += fmt.Sprintf("d%d *,", i)
		wide.releases = append(wide.releases, release(fmt.Sprintf("d%d 1.0.0", i)))
	}
	wide.releases = append(wide.releases, release(root))
	for i := range budget.PackageTries.Default + 1 {
		many.releases = append(many.releases, release(fmt.Sprintf("p0 1.%d.0: absent *", i)))
	}
	for bound, r := range map[*budget.Bound]*registry{budget.PackageDepth: deep, budget.PackageGraph: wide, budget.PackageTries: many} {
		_, err := Resolve(r, requirement("p0"), nil)
		if over, is := errors.AsType[*budget.Over](err); !is || over.Bound != bound {
			t.Errorf("%s: %v", bound.Name, err)
		}
	}
	if len(many.unused) > 0 {
		t.Errorf("prefetched past the limit: %v", many.unused)
	}
	if _, err := Resolve(deep, requirement("p1"), nil); err != nil {
		t.Errorf("as deep as is allowed: %v", err)
	}
}

// Nine packages can't each have one of eight others to themselves, and a search only finds that out by trying.
func TestAnExponentialSearchEnds(t *testing.T) {
	root, r := "a 1.0.0: ", registryOf()
	for p := range 9 {
		root += fmt.Sprintf("p%d *,", p)
		for hole := range 8 {
			r.releases = append(r.releases, release(fmt.Sprintf("p%d 1.%d.0: h%d 1.%d.0", p, hole, hole, p)), release(fmt.Sprintf("h%d 1.%d.0", hole, p)))
		}
	}
	r.releases = append(r.releases, release(root))
	if got := outcome(Resolve(r, requirement("a"), nil)); !strings.Contains(got, "too many combinations") || !strings.Contains(got, "meets all ranges") {
		t.Error(got)
	}
}

// isSolution says whether the chosen releases meet a requirement and all below it, without a cycle.
func isSolution(chosen map[string]Release, r Requirement, above []string) bool {
	release, has := chosen[r.Name]
	return has && !slices.Contains(above, r.Name) && Allows(r.Version, release) &&
		!slices.ContainsFunc(release.DependsOn, func(below Requirement) bool { return !isSolution(chosen, below, append(above, r.Name)) })
}

func TestResolveAgreesWithTryingAllCombinations(t *testing.T) {
	names, versions := []string{"a", "b", "c", "d"}, []string{"1.0.0", "1.1.0", "2.0.0"}
	ranges := []string{"*", "*", "^1", "^2", ">=1.1", "<1.1", "@1.0.0", "@2.0.0", "1.1.0"}
	outcomes := map[Reason]int{}
	for seed := range uint64(600) {
		random, r := rand.New(rand.NewPCG(seed, 1)), registryOf()
		for i, name := range names {
			for _, version := range versions {
				line := name + " " + version + ": "
				for j, other := range names {
					if j > i && random.IntN(3) > 0 || j < i && random.IntN(8) == 0 {
						line += other + " " + ranges[random.IntN(len(ranges))] + ","
					}
				}
				r.releases = append(r.releases, release(line))
			}
		}
		root, held := requirement("a"), requirement("d "+ranges[random.IntN(len(ranges))])
		highest := ""
		for combination := range 81 {
			chosen := map[string]Release{}
			for i, rest := 0, combination; i < len(names); i, rest = i+1, rest/3 {
				chosen[names[i]] = r.releases[3*i+rest%3]
			}
			if isSolution(chosen, root, nil) && (!needs(chosen, "a", "d") || Allows(held.Version, chosen["d"])) {
				highest = max(highest, chosen["a"].Version)
			}
		}
		solution, err := Resolve(r, root, []Installed{{Title: "other", Root: held}}, r.releases[3+random.IntN(9)])
		if problem, is := errors.AsType[*Error](err); is && highest == "" && len(problem.Chains) > 0 {
			outcomes[problem.Reason]++
			continue
		} else if err != nil {
			t.Fatalf("seed %d: %v, want version %q", seed, err, highest)
		}
		outcomes[""]++
		chosen := map[string]Release{}
		for _, release := range solution.Releases {
			chosen[release.Name] = release
			if !isSolution(chosen, Requirement{Name: release.Name}, nil) || release.Name == "d" && !Allows(held.Version, release) {
				t.Fatalf("seed %d: %s is not met, or comes too early: %s", seed, release.Name, outcome(solution, nil))
			}
		}
		for name := range chosen {
			if chosen["a"].Version != highest || !needs(chosen, "a", name) {
				t.Fatalf("seed %d: %s, want version %q and only what it needs", seed, outcome(solution, nil), highest)
			}
		}
	}
	if outcomes[""] < 100 || outcomes[Conflict] == 0 || outcomes[Cycle] == 0 {
		t.Errorf("the cases are one-sided: %v", outcomes)
	}
}

func needs(chosen map[string]Release, from, to string) bool {
	return from == to || slices.ContainsFunc(chosen[from].DependsOn, func(r Requirement) bool { return needs(chosen, r.Name, to) })
}
