// Package lifetime follows a database that Helm has installed in a consumer's cluster. It has a test bed of its own, with operators.
package lifetime
