package resolve

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/budget"
)

// maxPrefetched is how many versions may be prefetched and not loaded. So a search downloads at most that many in vain.
const maxPrefetched = 8

// prefetch starts downloads of the next candidates. It looks one candidate further ahead for each failed version, except the first:
// after one failure, the next version usually fits.
func (s *search) prefetch(name string, d *decision) {
	isLoaded := func(key Requirement) bool { _, is := s.loaded[key]; return is }
	s.prefetched = slices.DeleteFunc(s.prefetched, isLoaded)
	limit := min(maxPrefetched, budget.PackageTries.Default-len(s.loaded))
	ahead := d.candidates[d.tried:]
	for _, c := range ahead[:min(len(ahead), max(0, d.failed-1), maxPrefetched)] {
		key := Requirement{Name: name, Version: c.reference()}
		isKnown := c.release != nil || isLoaded(key) || slices.Contains(s.prefetched, key)
		if !isKnown && len(s.prefetched) < limit && !d.excludes(c) {
			s.prefetched = append(s.prefetched, key)
			s.index.Prefetch(name, key.Version)
		}
	}
}
