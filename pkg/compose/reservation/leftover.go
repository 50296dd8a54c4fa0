package reservation

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
)

// An operator may leave a Secret behind when its child is deleted. After an upgrade or a restore no record says whose it was. But operators
// note on a Secret for which object they wrote it, and the name of a child has a hash that only one instance gets.

// hashedName matches the name of a child on a shared plane, and captures its stem and its hash.
var hashedName = regexp.MustCompile(`^([a-z0-9.-]+)-([a-z2-7]{13})$`)

// formerUser returns the user for whose child the Secret says it was written; nil if it names none. Of another instance, only the name of
// its child is left, so that user has no consumer.
func (e evidence) formerUser(consumer logicalcluster.Name, own []Child) *user {
	noted := slices.AppendSeq(slices.Collect(maps.Values(e.live.GetLabels())), maps.Values(e.live.GetAnnotations()))
	for _, owner := range e.live.GetOwnerReferences() {
		noted = append(noted, owner.Name)
	}
	noted = slices.DeleteFunc(noted, func(text string) bool { return !isChildName(text, own) })
	switch {
	case len(noted) == 0:
		return nil
	case slices.ContainsFunc(own, func(child Child) bool { return slices.Contains(noted, child.Name) }):
		return &user{Consumer: consumer, Seen: e.live.GetUID()}
	default:
		return &user{Seen: e.live.GetUID()}
	}
}

// isChildName tells a hash from a word such as "configuration": it has a digit, or follows the stem of one of the instance's own children.
func isChildName(text string, own []Child) bool {
	parts := hashedName.FindStringSubmatch(text)
	return parts != nil && (strings.ContainsAny(parts[2], "234567") || slices.ContainsFunc(own, func(child Child) bool {
		return len(child.Name) == len(text) && strings.HasPrefix(child.Name, parts[1]+"-")
	}))
}
