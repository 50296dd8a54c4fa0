// Package absence tests that krop deletes nothing that is only absent, and that instances take their children back. It restores
// and loses the data of krop and of kcp, so it has a test bed of its own.
package absence
