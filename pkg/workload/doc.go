// Package workload finds the Pods of an instance's children, and says why they fail.
//
// A Pod counts only if a chain of controller references leads from it to the child's UID. Labels just narrow the search: in a shared
// namespace, the Pods of two consumers may have the same.
//
// Neither a request nor a pass reads Pods. Both hand their unready children on a host, including last steps, to this package's monitor,
// which polls their Pods, and enqueues the instance when a cause changes. pkg/compose/diagnosis puts the cause into the child's row. After
// a restart, the stored cause stays until the first poll.
//
// A cause comes from a Pod's status: an error (cause.go), or else the first stage that it has not passed (stage.go). The events of that one
// Pod only refine it. The loop of a Function calls the same diagnosis directly.
package workload
