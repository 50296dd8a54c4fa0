package histories

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/histories/judge"
)

var (
	replayFlag  = flag.String("histories.replay", "", "tell these histories instead of searching, such as 'pause,drop@2 retain,delete'")
	recordFlag  = flag.String("histories.record", "", "an existing folder that gets a file for each shape, with the answers and writes of all histories")
	lengthFlag  = flag.Int("histories.length", -1, "enumerate the histories of up to so many events")
	samplesFlag = flag.Int("histories.samples", -1, "sample so many longer histories of each shape")
	seedFlag    = flag.Uint64("histories.seed", 1, "the seed of the samples")
)

// maxShown bounds the histories that are printed for one violation.
const maxShown = 8

// lagOdds gives lags to one in so many samples.
const lagOdds = 4

// minLagLength is the length from which a shape that risks stale reads has some.
const minLagLength = 3

// Options say which histories Run visits for each shape.
type Options struct {
	// Length is the number of events up to which all histories are visited.
	Length int
	// Samples is the number of random histories, and SampleLength the number of their events.
	Samples, SampleLength int
	// Outside chooses the shapes whose data has an outside name.
	Outside bool
	// NewLoop takes over a controller that does not run.
	NewLoop func(*gc.InstanceController) Loop
}

// Run has a parallel subtest for each shape.
func Run(t *testing.T, options Options) {
	if *lengthFlag >= 0 {
		options.Length = *lengthFlag
	}
	if *samplesFlag >= 0 {
		options.Samples = *samplesFlag
	}
	collectLessOften(t)
	backend := startBackend(t)
	chosen := shapes
	if options.Outside {
		chosen = outsideShapes
	}
	for i, of := range chosen {
		t.Run(of.name, func(t *testing.T) {
			t.Parallel()
			quiet := klog.NewContext(t.Context(), klog.Logger{})
			g := newGraph(newWorld(quiet, of, backend, options.NewLoop))
			s := &search{graph: g, root: g.begin(), failures: map[judge.Violation][]history{}}
			if !s.root.view.Ready || len(s.root.view.Data)+len(s.root.view.Databases) == 0 {
				t.Fatalf("the instance does not begin ready and with data: %s", s.root.story())
			}
			if *replayFlag != "" {
				s.replay(t)
			} else {
				s.explore(t, options, uint64(i))
			}
		})
	}
}

// collectLessOften trades memory for time: each garbage collection has to scan all known states.
func collectLessOften(t *testing.T) {
	percent, limit := debug.SetGCPercent(400), debug.SetMemoryLimit(3<<30)
	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	})
}

func startBackend(t *testing.T) *etcd.Backend {
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(backend.Close)
	return backend
}

func (s *search) replay(t *testing.T) {
	for _, written := range strings.Fields(*replayFlag) {
		moves, err := parseHistory(written)
		if err != nil {
			t.Fatal(err)
		}
		p := s.follow(s.root, moves)
		if p == nil {
			t.Fatalf("%s can't happen to this shape", moves)
		}
		end, violations := s.verdict(p)
		t.Log(end.story())
		for _, violation := range violations {
			t.Errorf("rule %s", violation)
		}
	}
}

// longerHistories need safeguards that no history of three events reaches.
var longerHistories = []string{
	"unlist,rename,list,restore", "drop,rename,add,restore", "protect,backup,rename,restore", "restore-oldest,rename,apply,restore",
	"drop,rename,add~,restore", "delete,rename,apply~,restore",
	"orphan,rename-allowed,delete,apply,unretain,delete", "retain,rename-allowed,unretain,lose-storage,delete",
	"orphan,rename-allowed,unretain,remove-allowed,lose-storage,drop",
	"orphan,delete,apply,delete,restore,delete", "restore-oldest,apply,retain,delete,restore,remove-allowed",
	"rename-allowed@5+,pause@2+,remove-allowed", "lose-storage@5+,pause,remove-allowed,orphan,unretain",
	"retain@1+,restore-oldest,apply@4+,unready,remove-allowed", "retain,backup,rename-allowed,restore",
	"restore-oldest,apply@4+,slip", "delete,rename-allowed,lose-step,apply,restore-unlisted", "remove-allowed,end-namespace,apply@4+,upgrade",
	"protect@1+,end-namespace", "retain@1+,end-namespace", "lose-storage@2+,backup,retain,restore-unread,drop",
	"end-namespace,retain@1+,unready,restore-unlisted,end-namespace", "pause,drop,add,unlist",
	"delete-unread,apply,backup,rename-allowed,restore", "rename-allowed@3+,restore-unlisted,delete-unlisted@6+,apply",
	"delete-unread,apply@4+,drop-unlisted@4+,remove", "delete-unread,apply,restore@3+,drop-by-id",
}

func (s *search) checkLonger(t *testing.T) {
	longer := longerHistories
	if s.world.shape.isOutside {
		longer = longerOutsideHistories
	}
	if s.world.shape.hasLastStep {
		longer = slices.Concat(longer, longerStepHistories)
	}
	for _, written := range longer {
		moves, err := parseHistory(written)
		if err != nil {
			t.Fatal(err)
		}
		if p := s.follow(s.root, moves); p != nil { // some shapes lack an event
			if _, violations := s.verdict(p); len(violations) > 0 {
				t.Errorf("-histories.replay=%s: %s", written, violations)
			}
		}
	}
}

func (s *search) explore(t *testing.T, options Options, shapeNumber uint64) {
	if *recordFlag != "" {
		s.record = map[string]string{}
		defer s.writeRecord(t)
	}
	s.enumerate(s.root, options.Length)
	enumerated := s.visited
	s.checkLonger(t)
	for i := range options.Samples { // with a generator each, so that a change in one sample leaves the others
		s.sample(rand.New(rand.NewPCG(*seedFlag, shapeNumber<<32+uint64(i))), options.SampleLength, i%lagOdds == 0)
	}
	children, profiles := s.world.staleChildren.Load(), s.world.staleProfiles.Load()
	t.Logf("%d histories of up to %d events and %d samples of %d, for which krop ran %d times and read %d stale children and %d stale profiles",
		enumerated, options.Length, options.Samples, options.SampleLength, s.runs, children, profiles)
	if s.world.shape.risksStaleReads && options.Length >= minLagLength && min(children, profiles) == 0 {
		t.Error("krop has read no stale child or no stale profile, so the lags test too little")
	}
	for _, violation := range slices.Sorted(maps.Keys(s.failures)) {
		failures := s.failures[violation]
		slices.SortStableFunc(failures, func(a, b history) int { return cmp.Compare(a.length(), b.length()) })
		var shown strings.Builder
		for _, failure := range failures[:min(len(failures), maxShown)] {
			fmt.Fprintf(&shown, "\n-histories.replay=%s", failure)
		}
		t.Errorf("rule %s; the shortest of %d:%s", violation, len(failures), &shown)
	}
}

func (s *search) writeRecord(t *testing.T) {
	var content []byte
	for _, name := range slices.Sorted(maps.Keys(s.record)) {
		content = fmt.Appendf(content, "%s: %s\n", name, s.record[name])
	}
	if err := os.WriteFile(filepath.Join(*recordFlag, s.world.shape.name+".txt"), content, 0o600); err != nil {
		t.Error(err)
	}
}
