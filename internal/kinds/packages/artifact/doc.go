// Package artifact builds packages, moves them between registries and OCI layouts, and verifies their signatures.
//
// A package is an OCI artifact with one layer: a gzipped YAML stream of a header and the objects. Each document is one line of JSON, which
// has no aliases to expand and reads back exactly. The package's repository ends in its name, and its tag is its version. Its
// dependencies are in the repositories beside it, so a copy in another registry has the same digests.
//
// An error is either ErrUnavailable or the fault of the input. None has credentials, or text that a server has chosen.
package artifact
