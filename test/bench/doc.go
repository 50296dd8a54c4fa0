// Command bench measures krop beside something comparable, in one run on one machine: kro's controller, a custom resource in the same
// kcp, a client that makes the same writes, krop itself at a tenth of the size, or a limit. README.md says how to run it.
//
// It asserts nothing: numbers of a busy machine are no reason to fail.
package main
