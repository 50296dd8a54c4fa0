package agent

import (
	"context"
	"sync"
)

// sessions has the running session of each API.
type sessions struct {
	mu    sync.Mutex
	byAPI map[string]*session
}

// add holds the session until it ends.
func (all *sessions) add(name string, s *session) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byAPI == nil {
		all.byAPI = map[string]*session{}
	}
	all.byAPI[name] = s
	context.AfterFunc(s.ctx, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		if all.byAPI[name] == s {
			delete(all.byAPI, name)
		}
	})
}

// connected returns nil unless the API has a session with a workspace.
func (all *sessions) connected(name string) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byAPI[name]; s != nil && s.key.workspace != nil {
		return s
	}
	return nil
}
