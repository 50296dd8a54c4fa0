// Package builtin has schemas of kinds for commands that work without a server: the built-in kinds of Kubernetes, and kinds that are
// defined in files. Blueprints are compiled against them.
package builtin
