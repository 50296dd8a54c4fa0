// Package check compares what krop has stored with what exists: instances with their children on all planes, blueprints with their
// exports, and exports with their claims and bindings. It reports differences, and what to do about them.
//
// It only reads, and always from etcd, kcp and the host themselves. It uses no cache, and shares as little code as possible with
// the server that it checks.
package check

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	// maxReads is how many reads run at once: a check must not crowd out krop, which uses the same API servers.
	maxReads = 8
	// pause between two checks leaves krop time to do something about what the first has found.
	pause = time.Second
)

// Config says where everything is read from.
type Config struct {
	// Storage is krop's etcd.
	Storage *etcd.Backend
	// Published reads exports and bindings.
	Published *kcp.Client
	// Planes reads children, as krop's own users.
	Planes *plane.Set
	// SchemasFolder is where etcd has the schemas that revisions were compiled against, below the prefix.
	SchemasFolder string
	// Leaks compiles a revision as this version's server does, and returns what makes it take no new instances.
	Leaks func(ctx context.Context, provider logicalcluster.Name, revision *v1alpha1.GraphRevision) ([]engine.Warning, error)
	// Installation identifies this krop's children on a host that others share.
	Installation string
	// Allowed has the addresses at which the Hosts of providers may be. If it is nil, there are none.
	Allowed *dialer.AllowList
}

// Run checks until nothing differs, or until patience is used up: what krop is working on differs for a moment. In the
// end, only differences count that were there in the last two checks. Without patience there is one check, and all
// of its differences count. Each of krop's own kinds has to be published and served.
//
// It fails if krop's storage or kcp can't be read. What else can't be read is listed in the report.
func Run(ctx context.Context, config Config, kinds []kcp.OwnKind, patience time.Duration) (*Report, error) {
	planes, err := config.Planes.WithPinnedHost(readOnlyPins{config.Storage.Values(plane.HostPinFolder)})
	if err != nil {
		return nil, err
	}
	config.Planes = planes
	deadline := time.Now().Add(patience)
	report, err := once(ctx, config, kinds)
	for err == nil && len(report.Differences) > 0 && patience > 0 {
		earlier := report.Differences
		progress.Step(ctx, "Waiting for krop to settle "+v1alpha1.Count(len(earlier), "difference"))
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
		if report, err = once(ctx, config, kinds); err == nil && time.Now().After(deadline) {
			report.Differences = slices.DeleteFunc(report.Differences, func(d Difference) bool { return !slices.Contains(earlier, d) })
			break
		}
	}
	return report, err
}

// look is one check. What it reads doesn't change while it is compared.
type look struct {
	config Config
	home   v1alpha1.ExportKey
	began  time.Time
	// earlierHome is another workspace of krop for which blueprints are stored, if there is one.
	earlierHome logicalcluster.Name

	own        ownObjects
	hosts      hostLinks
	blueprints []*blueprint
	revisions  []*revision // the newest last
	instances  []*instance
	functions  []*function
	operations []*operation
	packages   packages
	schemas    map[string]bool              // names of those that are stored
	unreadable bool                         // some stored objects can't be decoded
	providers  map[logicalcluster.Name]bool // workspaces that may have blueprints, and whether their exports could be read
	exports    map[v1alpha1.ExportKey]kcp.PublishedExport
	// bindings by export and workspace; there is no entry for exports whose bindings could not be read
	bindings map[v1alpha1.ExportKey]map[logicalcluster.Name]kcp.ConsumerBinding
	labelled map[location]metav1.Object
	claimed  []claimedResources
	// partlyRead are the planes that may have more labelled objects
	partlyRead sets.Set[listedPlane]

	mutex  sync.Mutex // guards what concurrent reads add to
	report Report
}

func once(ctx context.Context, config Config, kinds []kcp.OwnKind) (*Report, error) {
	l := &look{
		config: config, schemas: map[string]bool{}, providers: map[logicalcluster.Name]bool{}, exports: map[v1alpha1.ExportKey]kcp.PublishedExport{},
		bindings: map[v1alpha1.ExportKey]map[logicalcluster.Name]kcp.ConsumerBinding{}, labelled: map[location]metav1.Object{},
		began: time.Now(), partlyRead: sets.New[listedPlane](), own: ownObjects{}, report: Report{Differences: []Difference{}},
	}
	var err error
	if l.home, err = config.Published.Home(ctx); err != nil {
		return nil, err
	}
	defer l.hosts.close()
	for _, step := range []func(context.Context) error{
		l.readStorage, l.readPublished, l.connectHosts, l.readLabelled, l.findAbsentOwners, l.findUnusedNamespaces, l.checkConnections,
		l.findMissingGrants, l.findLeaks, l.findClosedNamespaces,
	} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	l.checkBlueprints()
	l.checkRevisions()
	l.report.WideSelectors = wideSelectorsIn(l.blueprints, l.instances)
	l.report.BorrowedChildren = borrowedIn(l.instances)
	l.report.Unfit = unfitIn(l.instances)
	l.checkPackages()
	l.checkExports()
	if err := errors.Join(each(ctx, kinds, l.checkOwnKind), l.checkServed(ctx), l.checkInstances(ctx)); err != nil {
		return nil, err
	}
	l.checkOrphans()
	l.report.sort()
	l.explainMissingBlueprints()
	return &l.report, nil
}

// add records a difference; of is the instance that the object is a child of, nil for other objects.
func (l *look) add(problem Problem, at location, of *instance, message string) {
	found := Difference{Problem: problem, Plane: l.planeOf(at), Object: at.String(), Message: message, Action: actions[problem]}
	if of != nil {
		found.Instance = of.at.String() + " in " + of.at.cluster.String()
	}
	l.record(found)
}

func (l *look) record(found Difference) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.report.Differences = append(l.report.Differences, found)
}

func (l *look) notChecked(what string, reason error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.report.NotChecked = append(l.report.NotChecked, Unchecked{What: what, Reason: reason.Error()})
}

// planeOf names the plane for people. A workspace with blueprints is a provider's, even if it consumes some, too.
func (l *look) planeOf(at location) string {
	if at.cluster == "" {
		return listedPlane{target: v1alpha1.TargetHost, host: at.host}.String()
	}
	if _, is := l.providers[at.cluster]; is {
		return string(v1alpha1.TargetProvider) + " " + at.cluster.String()
	}
	return string(v1alpha1.TargetConsumer) + " " + at.cluster.String()
}

// each calls do for all items, some at a time. It fails only if ctx ends.
func each[T any](ctx context.Context, items []T, do func(context.Context, T)) error {
	var reads errgroup.Group
	reads.SetLimit(maxReads)
	for _, item := range items {
		reads.Go(func() error { do(ctx, item); return ctx.Err() })
	}
	return reads.Wait()
}
