// Package budget has the limits for tenants, and the semaphores that share the server fairly among them.
//
// A bound is declared once, in bounds_*.go, with its default and the reason for it. The flags of `krop serve` and
// docs/reference/limits.md are made from the declarations. Limits has the values that a server runs with. Whoever enforces a bound answers
// with Over, so that all messages look alike:
//
//	over budget: the number of children of the instance is 1,700, but the limit is 1,500. Split it into several instances,
//	or ask krop's administrator to raise --max-children
package budget
