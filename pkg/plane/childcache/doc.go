// Package childcache keeps the children that watches deliver, and those that krop has just read or written.
//
// A hit is never older than an earlier hit or answer, nor than the moment that the reader names. A miss says nothing about the object.
//
// Passes and updates plan from this cache. Watches fill it, and so do the answers to krop's own calls. Beyond --child-cache-bytes, it
// evicts those that were used least recently. krop_child_cache_reads_total counts hits and misses.
//
// A cached child may be late. That is enough for a status, including Ready, since the next event corrects it. It is also enough to update
// that child, since the write has its resourceVersion. In these cases krop reads live, and plans again if something has changed
// (pkg/compose/reader_cache.go and work_firstplan.go):
//
//   - If a child is not cached, or its write has a conflict: that child, so the cache never proves an absence.
//   - If a child is to be updated: the objects that its changing fields are computed from.
//   - If a child is to be created or replaced, or has generated values: all objects that it depends on.
//   - If a write changes the plan, or has a conflict: the child's dependents, and all that it or they depend on.
//   - If a pass would reserve a new name: all children and referenced objects.
//   - If a child may be replaced, or is an instance: that child too, before the write.
//   - If a child may leave the plan, the instance may be held, or an update would be rejected: all children.
//   - If an instance is nested or has functions, and its children or its status would change: all children.
//   - If another replica has written the instance, a binding of the consumer has changed, or the last pass has failed: all children, once.
//
// A status never goes back to an older state. A child's version outlives its eviction, so that no late event can take its place.
//
// Each export, shard and connection to a host has its own entries. They go when their watch breaks or outlasts its timeout, or when a host
// shows another identity. A new list follows. After a start, ready instances wait for the first lists, for at most a minute. A change of
// the instance, a child or a binding ends that wait. Rollouts and changes of referenced objects do not.
//
// Passes also cache connection Secrets, and the objects that an externalRef names. Their watches carry only metadata, so a read fills an
// entry, and the next event removes it. Entries also go when the watch is renewed, every five to ten minutes.
//
// These are always read live:
//
//   - Objects over 256 KiB, references with a selector, absent objects, and all references in a user's write.
//   - All references of a blueprint that reads a reserved Secret. Its children are read live in a user's write, and before a new Secret is
//     reserved.
//   - With a composite or managed resources: children in a user's write, while a handover's record exists, or while an external object is
//     shared.
//   - Children for a user's dry run, or during a move between hosts.
//   - Children on a Host whose list exceeds 64 MiB.
package childcache
