package claimscope

import (
	"fmt"
	"slices"
	"strings"
)

// WideBinding is an APIBinding that grants all objects of resources that krop bind would limit to Own.
type WideBinding struct {
	// Workspace is the consumer's path, or else its logical cluster.
	Workspace string   `json:"workspace"`
	Name      string   `json:"name"`
	Export    string   `json:"export"`
	Resources []string `json:"resources"`
}

// String is a line of krop check and krop consumers.
func (b WideBinding) String() string {
	return fmt.Sprintf("wide binding: %q in %s grants all %s, but %s needs only its own: the consumer can run krop bind with --claims=own",
		b.Name, b.Workspace, strings.Join(b.Resources, " and "), b.Export)
}

// SortedBindings also removes duplicates, since two shards can answer with the same binding.
func SortedBindings(bindings []WideBinding) []WideBinding {
	compare := func(a, b WideBinding) int {
		return slices.Compare([]string{a.Workspace, a.Name}, []string{b.Workspace, b.Name})
	}
	slices.SortFunc(bindings, compare)
	return slices.CompactFunc(bindings, func(a, b WideBinding) bool { return compare(a, b) == 0 })
}
