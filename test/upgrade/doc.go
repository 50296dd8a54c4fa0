// Package upgrade compares this krop with older ones, which it builds from their commits. It opens their data, and replaces them
// replica by replica while consumers write. The tests named TestPromised..., which make verify runs, check that what users could rely
// on in a release still works.
package upgrade
