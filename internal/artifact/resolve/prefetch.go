package resolve

import "slices"

// maxPrefetched is how many versions may be prefetched and not loaded. So a search downloads at most that many in vain.
const maxPrefetched = 8

// prefetch announces the candidates after the present one: the more have failed, the more of them. The first failure doesn't count,
// since its lesson usually leads to the right version.
func (s *search) prefetch(name string, d *decision) {
	isLoaded := func(key Requirement) bool { _, is := s.loaded[key]; return is }
	s.prefetched = slices.DeleteFunc(s.prefetched, isLoaded)
	ahead := d.candidates[d.tried:]
	for _, c := range ahead[:min(len(ahead), max(0, d.failed-1), maxPrefetched)] {
		key := Requirement{Name: name, Version: c.reference()}
		isKnown := c.release != nil || isLoaded(key) || slices.Contains(s.prefetched, key)
		if !isKnown && len(s.prefetched) < maxPrefetched && !d.excludes(c) {
			s.prefetched = append(s.prefetched, key)
			s.index.Prefetch(name, key.Version)
		}
	}
}
