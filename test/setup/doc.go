// Package setup tests krop check --setup against real installations, in which it makes each fault.
package setup
