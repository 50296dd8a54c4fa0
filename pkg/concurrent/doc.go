// Package concurrent has the small tools with which goroutines wait: for a slot, for a change, or for some time. The packages
// below it have queues and caches.
package concurrent
