// Package messages checks that docs/reference/errors.md has every reason and state of the API, and that the messages
// it quotes exist in the sources.
package messages
