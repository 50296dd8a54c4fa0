// Package footprint bounds the memory that the stored objects of a workspace take, and rejects growth while krop is short of memory.
//
// Everything in etcd counts, whoever wrote it, and so do the expressions and schemas of compiled blueprints. A nested instance counts for
// the workspace that has ordered it. Creates and updates through the API ask for room, and so do the author's fields of a status. Nothing
// here can hold up readiness, a deletion or krop's own records.
//
// Each replica follows all of etcd with one watch, and estimates each object's decoded size from its JSON. registry.Mutation reserves room
// before a create or an update. The last write of a pass asks for room if the author's status fields grow, and is repeated without them if
// there is none. The rest of a status, deletions and krop's own records never ask. A nested instance counts for the same workspace as its
// parent, and no edit changes that. Its marks only count if that parent is stored, and is in the same workspace or of one of its APIs.
package footprint
