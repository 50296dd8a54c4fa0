package crdimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// maxListedNamespaceFields keeps the note readable. The flag at its end has them all.
const maxListedNamespaceFields = 8

// namespaceChoice decides about the fields with which a consumer could name another's namespace. Its paths begin below spec.
type namespaceChoice struct {
	offer *Offer
	// named are the paths of --fields.
	named []string
}

// narrow hides those of the fields that are neither named nor required, and returns the paths to choose.
func (n namespaceChoice) narrow(paths []string) []string {
	all := &v1alpha1.KindFields{}
	all.Spec = n.offer.withoutHidden("spec", paths, all)
	taken, errs := n.offer.kind.Take(all, nil)
	if len(errs) > 0 {
		return paths // the choice itself reports them
	}
	var leftOut, repeated []string
	for _, field := range n.offer.kind.NamespaceFields(taken) {
		path := field.At[1:].String()
		switch {
		case n.isNamed(path) && isInsideOneOf(path, paths):
			repeated = append(repeated, path)
		case n.isNamed(path), !field.CanBeLeftOut():
		default:
			leftOut = append(leftOut, path)
			n.offer.hidden = append(n.offer.hidden, field.At.String())
		}
	}
	if len(leftOut) > 0 {
		n.offer.note("", noteOfLeftOut(leftOut, all.Spec))
	}
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return slices.Contains(repeated, path) })
}

// isNamed is false for a field that only comes with the object around it.
func (n namespaceChoice) isNamed(field string) bool {
	return slices.ContainsFunc(n.named, func(path string) bool { return isWithin(path, field) })
}

func isInsideOneOf(field string, paths []string) bool {
	return slices.ContainsFunc(paths, func(path string) bool {
		isOuter := isWithin(field, path) && !isWithin(path, field)
		return isOuter || path == kindfields.All
	})
}

func noteOfLeftOut(leftOut, chosen []string) string {
	// What is deep in a Pod's affinity must not push targetNamespace out of the list.
	slices.SortStableFunc(leftOut, func(a, b string) int { return cmp.Compare(strings.Count(a, "."), strings.Count(b, ".")) })
	listed := strings.Join(leftOut[:min(len(leftOut), maxListedNamespaceFields)], ", ")
	if more := len(leftOut) - maxListedNamespaceFields; more > 0 {
		listed += fmt.Sprintf(" and %d more", more)
	}
	inside := slices.DeleteFunc(slices.Clone(leftOut), func(path string) bool { return slices.Contains(chosen, path) })
	return fmt.Sprintf("left out, since a consumer could name another's namespace there: %s. If your running API has such fields, keep them by --fields %s",
		listed, advice.ShellWord(strings.Join(slices.Concat(chosen, inside), ",")))
}
