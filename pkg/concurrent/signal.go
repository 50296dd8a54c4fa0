package concurrent

import "sync"

// Signal tells all who wait that something has changed. Unlike a sync.Cond, it can be a case of a select.
//
// The zero value is ready. Safe for concurrent use.
type Signal struct {
	mutex   sync.Mutex
	changed chan struct{} // nil while nobody waits
}

// Changed returns a channel that the next Broadcast closes. To miss no change, call it before you read the state.
func (s *Signal) Changed() <-chan struct{} {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// Broadcast wakes all who wait. It never blocks.
func (s *Signal) Broadcast() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
