// Package watchcache bounds the memory of Kubernetes' watch cache.
//
// That cache keeps between 100 and 102,400 old versions of a kind, whatever their size, and copies objects for each new watch. So it
// only gets small entries that refer to the objects. Old versions of all kinds share one History of a fixed size. A version that no
// longer fits is read from etcd when a list or a watch needs it.
//
// The History has 32 MiB. Watchers are indexed by workspace. That leaves each only small buffers, so the wrapper adds one of 200 events.
package watchcache
