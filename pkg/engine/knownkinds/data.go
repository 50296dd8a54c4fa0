package knownkinds

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Data lists some of a row's kinds, as patterns with *. The row says nothing about the data of others.
type Data struct {
	// Held are the kinds whose objects hold data, or stand for something that does.
	Held []string `json:"held"`
	// None are the kinds whose objects can be created again without a loss. A sign of state still counts.
	None []string `json:"none"`
	// NeededByManaged are the kinds that can't be deleted while a managed resource uses them.
	NeededByManaged []string `json:"neededByManaged"`
}

// HoldsData says whether a row has the kind in Data.Held.
func HoldsData(kind schema.GroupVersionKind, categories ...string) bool {
	return isListed(kind, categories, func(data Data) []string { return data.Held })
}

// HoldsNoData says whether a row has the kind in Data.None.
func HoldsNoData(kind schema.GroupVersionKind) bool {
	return isListed(kind, nil, func(data Data) []string { return data.None })
}

// IsNeededByManaged says whether a row has the kind in Data.NeededByManaged.
func IsNeededByManaged(kind schema.GroupVersionKind) bool {
	return isListed(kind, nil, func(data Data) []string { return data.NeededByManaged })
}

func isListed(kind schema.GroupVersionKind, categories []string, list func(Data) []string) bool {
	return slices.ContainsFunc(rows(), func(row Row) bool {
		patterns := list(row.Data)
		return len(patterns) > 0 && row.matches(kind, categories) && fits(kind.Kind, patterns...)
	})
}
