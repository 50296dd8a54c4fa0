package apiserver

import "time"

// SetWatchLifetime shortens redirected watches.
func (c *Config) SetWatchLifetime(lifetime time.Duration) { c.watchLifetime = lifetime }

// ListedPaths are the paths that the generic server has handlers for.
func (s *Server) ListedPaths() []string { return s.generic.Handler.ListedPaths() }
