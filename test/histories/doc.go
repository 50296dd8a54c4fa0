// Package histories enumerates what can happen to an instance with data, and has each history judged. It runs krop's own admission,
// pass, teardown and sweep, one call after the other, on planes and a store in memory.
//
// Start reading at events.go and shapes.go. pkg/gc/histories_test.go has the tests, since only that package can call a single pass.
package histories
