// Package guides types the commands of docs/crossplane.md and docs/functions.md, with the playground's own binary.
package guides
