// Package shards tests on a kcp with two shards that krop deletes nothing whose binding is on the shard that it doesn't ask.
package shards
