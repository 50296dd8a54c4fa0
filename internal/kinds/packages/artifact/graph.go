package artifact

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

// Graph is a package with its dependencies.
type Graph struct {
	// Packages has each after its dependencies.
	Packages []*Package
	// Warnings are for who has asked for the package.
	Warnings []string
}

// Root is the package that was asked for.
func (g *Graph) Root() *Package { return g.Packages[len(g.Packages)-1] }

// unpack reads the objects of all packages.
func (g *Graph) unpack() error {
	total := 0
	for _, p := range g.Packages {
		size, err := p.unpack()
		if err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		if total += size; total > budget.PackageGraphBytes.Default {
			return budget.Limits{}.More(budget.PackageGraphBytes)
		}
	}
	return nil
}

// Request asks for a package with its dependencies.
type Request struct {
	// Source is the package's repository.
	Source string
	// Version is a range or a digest; empty for the highest version that is no prerelease.
	Version string
	// Others are the workspace's other roots, whose ranges count too.
	Others []Installed
	// Keep has the versions that stay unless a range forces them.
	Keep []Release
	// Stored may be nil. It is asked for a digest that the registry doesn't have, and fails with resolve.ErrNotFound if it has none either.
	Stored func(name, digest string) (*Package, error)
	// Key, if there is one, must have signed every package.
	Key *Key
	// Signatures asks for all signatures, so that they can be copied.
	Signatures bool
	// Root stands in for the version in the registry, if it is not there yet.
	Root *Package
}

// Resolve chooses versions as resolve.Resolve does, and downloads them.
func (c *Client) Resolve(ctx context.Context, request Request) (*Graph, error) {
	name, err := NameOf(request.Source)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	d := &downloads{ctx: ctx, client: c, request: request, seen: map[string]*Package{}, guessed: map[string]bool{}}
	defer d.guesses.Wait()
	defer cancel()
	root := Requirement{Name: name, Version: request.Version}
	if p := request.Root; p != nil {
		if err := checkRepository(request.Source, p); err != nil {
			return nil, err
		}
		root.Version = p.Digest
		_, _ = d.packages.get(root, func() (*Package, error) { return p, nil })
		d.guess(p)
	}
	solution, err := resolve.Resolve(d, root, request.Others, request.Keep...)
	if err != nil {
		return nil, err
	}
	graph := &Graph{}
	for _, release := range solution.Releases {
		graph.Packages = append(graph.Packages, d.seen[release.Digest])
	}
	if solution.PassedOver != nil {
		graph.Warnings = append(graph.Warnings, solution.PassedOver.Error())
	}
	if request.Key != nil || request.Signatures {
		if err := d.signatures(graph); err != nil {
			return nil, err
		}
	}
	if err := graph.Verify(request.Key); err != nil {
		return nil, err
	}
	if err := graph.unpack(); err != nil {
		return nil, err
	}
	return graph, nil
}

// downloads is the resolver's index. The resolver asks for one thing after the other, so each header starts the downloads that will
// probably be asked for: the kept or the highest version in each of its ranges.
type downloads struct {
	ctx     context.Context
	client  *Client
	request Request

	repositories once[string, *repository]
	tags         once[string, []string]
	packages     once[Requirement, *Package]
	// seen has the packages that the resolver has seen, by digest.
	seen map[string]*Package

	guesses sync.WaitGroup
	mutex   sync.Mutex
	guessed map[string]bool
}

func (d *downloads) repository(name string) (*repository, error) {
	return d.repositories.get(name, func() (*repository, error) { return d.client.repository(d.ctx, Beside(d.request.Source, name)) })
}

// Tags implements resolve.Index.
func (d *downloads) Tags(name string) ([]string, error) {
	return d.tags.get(name, func() ([]string, error) {
		r, err := d.repository(name)
		if err != nil {
			return nil, err
		}
		tags, err := r.tags(d.ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r, err)
		}
		return tags, nil
	})
}

// Release implements resolve.Index.
func (d *downloads) Release(name, reference string) (Release, error) {
	p, err := d.download(name, reference)
	if err != nil {
		return Release{}, err
	}
	d.seen[p.Digest] = p
	return p.Release(), nil
}

// Prefetch implements resolve.Index. An error waits until the resolver asks for the version.
func (d *downloads) Prefetch(name, reference string) {
	d.guesses.Go(func() { _, _ = d.download(name, reference) })
}

func (d *downloads) download(name, reference string) (*Package, error) {
	return d.packages.get(Requirement{Name: name, Version: reference}, func() (*Package, error) {
		r, err := d.repository(name)
		if err != nil {
			return nil, err
		}
		progress.Step(d.ctx, "Downloading "+referenceOf(r.Name(), reference))
		p, err := r.download(d.ctx, reference)
		if errors.Is(err, resolve.ErrNotFound) && d.request.Stored != nil && resolve.IsDigest(reference) {
			p, err = d.request.Stored(name, reference)
		}
		// A signature covers the header, not the tag: without this, any signed package could be passed off as any other.
		if err == nil && (p.Name != name || reference != p.Version && reference != p.Digest) {
			err = fmt.Errorf("its header says that it is %s", p)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", referenceOf(r.Name(), reference), err)
		}
		d.guess(p)
		return p, nil
	})
}

func referenceOf(repository, version string) string {
	if resolve.IsDigest(version) {
		return repository + "@" + version
	}
	return repository + ":" + version
}

// guess downloads at most one version of each package. Errors wait until the resolver asks for the same.
func (d *downloads) guess(p *Package) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, r := range p.DependsOn {
		if d.guessed[r.Name] || len(d.guessed) >= budget.PackageGraph.Default {
			continue
		}
		d.guessed[r.Name] = true
		d.guesses.Go(func() {
			reference, found := resolve.FirstChoice(r, d.request.Keep)
			if !found {
				tags, _ := d.Tags(r.Name)
				reference, found = resolve.Highest(tags, r.Version)
			}
			if found {
				_, _ = d.download(r.Name, reference)
			}
		})
	}
}

func (d *downloads) signatures(graph *Graph) error {
	progress.Step(d.ctx, "Downloading signatures")
	group, ctx := errgroup.WithContext(d.ctx)
	for _, p := range graph.Packages {
		group.Go(func() error {
			r, err := d.repository(p.Name)
			if err == nil {
				p.signatures, err = r.signatures(ctx, p.Digest)
			}
			if err != nil {
				return fmt.Errorf("the signatures of %s: %w", p, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// once computes each value one time, also if several ask for it at once.
type once[K comparable, V any] struct {
	mutex  sync.Mutex
	values map[K]func() (V, error)
}

func (o *once[K, V]) get(key K, compute func() (V, error)) (V, error) {
	o.mutex.Lock()
	if o.values == nil {
		o.values = map[K]func() (V, error){}
	}
	if o.values[key] == nil {
		o.values[key] = sync.OnceValues(compute)
	}
	value := o.values[key]
	o.mutex.Unlock()
	return value()
}
