// Package graph describes what an instance consists of: its children on all planes, their health, and the values that they read of
// each other. krop tree, krop why and krop ui show this graph.
//
// The package has no client. Callers pass the objects that the reader may see, as API servers return them.
package graph
