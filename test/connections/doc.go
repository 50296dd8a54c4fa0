// Package connections tests what happens when krop's connections change: another host, renewed credentials, a second shard, a restart
// of kcp. Each test disturbs the whole test bed, so they have one of their own. A workspace is its host.
package connections
