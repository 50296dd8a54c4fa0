// Package gc is the controller of instances. It creates, updates and deletes their children, and updates their status.
//
// # From an event to a reconciliation
//
// One reconciliation of one instance is called a pass. For each kind that krop serves, the controller watches the stored instances
// (servedkind.go), their children, and the objects that they refer to (watches.go). When an object changes, an index finds the
// instances that it concerns (index.go). Their keys go into a queue that shares the workers fairly among tenants (pkg/concurrent/fairqueue). A
// worker takes a key and reconciles the instance under its lock: start reading at (*reconciler).reconcile. It reads the current
// state itself, so events may be lost, repeated or out of order.
//
// krop's own writes also cause events. The controller recognises them by their resourceVersion, and skips them (observed.go). A
// periodic resync looks at all instances, in case an event was lost (resync.go).
//
// # Deletion needs intent
//
// The controller finds out why something is no longer wanted, and pkg/deletion decides what happens to it. A pass does so for
// an instance whose provider, binding or namespace is deleted or absent (absence.go). The sweep does so for children that no plan
// wants (orphans.go). A missed event, the age of an object or a failed read proves nothing.
//
// # The resync
//
// When a watch has listed children, instances with a missing one get a pass. In case an event was lost, each instance gets a pass once per
// --resync. That pass reads the children live, and checks the labels and objects of isolated namespaces. A pass for a changed child does
// not. Up to 50 instances of a namespace have their turn together, and share these checks.
//
// If an API has 64 or more instances, only every sixth pass reads live. Instead, a list checks its watches once per period, while their
// events go on. A watch that has missed a change is replaced.
package gc
