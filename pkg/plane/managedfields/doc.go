// Package managedfields reads and changes who owns which fields of an object. It makes no call.
//
// If an apply is invalid, pkg/plane looks for the fields of other managers that conflict with the template. No dry run of an apply removes
// those, so this package merges the object itself, and dry runs of updates halve the candidates.
package managedfields
