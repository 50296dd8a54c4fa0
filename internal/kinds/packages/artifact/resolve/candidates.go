package resolve

import (
	"errors"
	"slices"

	"go.opendefense.cloud/krop/pkg/budget"
)

// offer gives a decision the candidates that take no list of tags. Pull-through caches list only what they have served before.
func (s *search) offer(d *decision, ofOthers bool) error {
	name := d.needs[0].Name
	if ofOthers {
		d.candidates, d.closed = s.installed[name], true
		return nil
	}
	if release := s.kept(name); release != nil {
		version, err := ParseVersion(release.Version)
		if err != nil {
			return err
		}
		d.candidates = []candidate{{version: version, digest: release.Digest}}
	}
	d.unlisted = true
	for _, n := range d.needs {
		if d.addNamedBy(n) {
			d.unlisted = false
		}
	}
	return budget.Limits{}.Check(budget.PackageGraph, len(s.chosen)+1)
}

func (s *search) kept(name string) *Release {
	if i := slices.IndexFunc(s.keep, func(r Release) bool { return r.Name == name }); i >= 0 {
		return &s.keep[i]
	}
	return nil
}

// next loads the next candidate that the decision doesn't exclude. It lists the tags when the others are used up.
func (s *search) next(d *decision) (_ candidate, more bool, _ error) {
	name := d.needs[0].Name
	for {
		c, more := d.next(&s.steps)
		switch {
		case !more && d.unlisted:
			if err := s.addTags(d); err != nil {
				return c, false, err
			}
			continue
		case !more:
			if d.failed == 0 && !d.closed && d.needs[0].exact != nil {
				_ = s.addTags(d) // only for the message, which names the versions that exist
			}
			return c, false, nil
		}
		s.prefetch(name, d)
		if c, err := s.load(name, c); errors.Is(err, ErrNotFound) {
			d.dropLast()
		} else if err != nil || !d.excludes(c) {
			return c, true, err
		}
	}
}

func (s *search) addTags(d *decision) error {
	name := d.needs[0].Name
	if _, listed := s.tags[name]; !listed {
		tags, err := s.index.Tags(name)
		if err != nil {
			return err
		}
		s.tags[name] = candidatesOf(tags)
	}
	d.candidates, d.unlisted = slices.Concat(d.candidates, s.tags[name]), false
	return nil
}
