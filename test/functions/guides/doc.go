// Package guides types the commands of the manual's pages that need functions, with the playground's own binary.
package guides
