package kro

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// outsideNames warns of names that two consumers can make equal. For a kind without a row, that becomes part of the open questions.
func (s *separation) outsideNames() (warnings []engine.Warning) {
	for _, c := range s.children {
		if c.Shared || c.Unique != nil || s.isComposed(c.resource) {
			continue
		}
		open := s.openNames(c)
		// A value that is read from a sibling is checked there.
		certain := slices.DeleteFunc(slices.Clone(open), func(f textField) bool { return c.isGuess(f) || s.siblingIn(c.resource, f.text) != nil })
		switch {
		case c.isUnknown() && c.Produced != nil:
			s.graph.nodeOf(c.resource).openNames = "what its function returns (unique: [spec." + unknownKey + "])"
		case len(open) == 0:
		case c.isUnknown() && len(certain) == 0:
			s.graph.nodeOf(c.resource).openNames = c.describe(open)
		default:
			warning := engine.Warning{Field: below(c.body(), open[0].at).String(), Message: s.about(c.resource, "", fmt.Sprintf(
				"two consumers can have the same value in %s, and so share what it names: use ${uniqueName} in it, or reserve it. If equal values do no harm, set %s",
				c.describe(open), uniqueLine(c.fieldsToKeep())))}
			if len(certain) > 0 {
				warning.Field, warning.Fault = below(c.body(), certain[0].at).String(), c.fault("outside name", pathsOfFields(certain)...)
			}
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// isGuess is false if consumers choose the text in a field that is called like a name outside the namespace.
func (c *sharedChild) isGuess(f textField) bool {
	if f.by != byConsumer || c.doubtOf(f) > 0 {
		return true
	}
	if c.isIdentity(f) {
		return false
	}
	// A database may be inside the consumer's own server, and a destination beside the child.
	isOwnIdentifier := func(other textField) bool { return other.by == byKrop && other.key(0).EndIn("identifier") }
	mayBeLocal := c.hasOwnNamespace && f.steps[len(f.steps)-1] == "name"
	return mayBeLocal || f.key(1).EndIn("option") || slices.ContainsFunc(c.fields, isOwnIdentifier)
}

// describe lists fields, with the line that reserves them. To reserve a constant would admit only one consumer.
func (c *sharedChild) describe(open []textField) string {
	open = slices.Clone(open)
	rank := func(f textField) int { return 2*c.doubtOf(f) + len(f.steps) } // what is deep in a Pod's template is seldom meant
	slices.SortStableFunc(open, func(a, b textField) int { return cmp.Compare(rank(a), rank(b)) })
	chosen := slices.DeleteFunc(slices.Clone(open), func(f textField) bool { return f.by != byConsumer })
	all := append(c.fieldsToKeep(), chosen...)
	switch {
	case len(chosen) == 0:
		return listOfFields(open) + " (a constant)"
	case len(pathsOfFields(open)) > maxListedFields, len(pathsOfFields(all)) > maxUnique: // a part of the list would be taken for all
		return listOfFields(open)
	default:
		return fmt.Sprintf("%s (%s)", listOfFields(open), uniqueLine(all))
	}
}

// doubtOf is low for the fields that most likely name something outside of the namespace.
func (c *sharedChild) doubtOf(f textField) int {
	switch noun := f.noun(); {
	case c.isIdentity(f), noun.Mean(knownkinds.Outside) && !f.isReference():
		return 0
	case f.isObjectName(), noun.Mean(knownkinds.Address), noun.EndIn("url", "uri", "path", "prefix"):
		return 1
	case f.key(0).EndIn("name", "id") && !f.isReference():
		return 2
	default:
		return 3
	}
}

// maxListedFields keeps a warning readable.
const maxListedFields = 8

// listOfFields names the first fields, and counts the others.
func listOfFields(fields []textField) string {
	paths := pathsOfFields(fields)
	text := engine.Truncated(strings.Join(paths[:min(len(paths), maxListedFields)], ", "))
	if len(paths) > maxListedFields {
		text += fmt.Sprintf(" and %d more", len(paths)-maxListedFields)
	}
	return text
}

// pathsOfFields keeps their order.
func pathsOfFields(fields []textField) (paths []string) {
	seen := sets.New[string]()
	for _, f := range fields {
		if path := f.path(); !seen.Has(path) {
			seen.Insert(path)
			paths = append(paths, path)
		}
	}
	return paths
}

func uniqueLine(fields []textField) string {
	paths := slices.Sorted(slices.Values(pathsOfFields(fields)))
	for i, path := range paths {
		if strings.Contains(path, "[") {
			paths[i] = strconv.Quote(path)
		}
	}
	return "unique: [" + strings.Join(paths, ", ") + "]"
}

// openNames returns the fields that may name something of another consumer's, and that nothing reserves.
func (s *separation) openNames(c *sharedChild) (open []textField) {
	reserved, isUnknown := s.reservedSources(c), c.isUnknown()
	// What is inside of the consumer's own server may have any name. Of an unknown kind, that would be a guess.
	isInside := !isUnknown && slices.ContainsFunc(c.fields, func(f textField) bool { return s.isOwnParent(c, f) })
	for _, f := range c.fields {
		switch {
		case f.by.mayDiffer(), f.text == "", reserved.Has(f.source()), c.isReleaseName(f):
		case c.Target == v1alpha1.TargetHost && c.isChosenNamespace(f): // to reserve it would not help
		case s.isChosenObject(c, f):
		case openNamespaces{s}.fieldAround(c, f) != nil:
		case isInside && !f.isReference():
		case c.mayName(f, isUnknown) && !s.staysWithConsumer(c, f):
			open = append(open, f)
		}
	}
	if isInside {
		return open
	}
	return append(open, c.commonConstants()...)
}

func (s *separation) isOwnParent(c *sharedChild, f textField) bool {
	if !f.noun().Mean(knownkinds.Parent) || c.isIdentity(f) {
		return false
	}
	sibling := s.siblingIn(c.resource, f.text)
	if named := s.referredBy(c, f); len(named) > 0 {
		sibling = named[0]
	}
	if sibling != nil {
		return sibling.ExternalRef == nil && fate.IsCustom(sibling.gvk().Group)
	}
	return f.by == byKrop && !f.isInSection() && f.steps[0] != "metadata"
}

// commonConstants returns the names in a row's fields that are equal for all consumers. These share them, or only the first can order.
func (c *sharedChild) commonConstants() (constants []textField) {
	isOwnPath := func(f textField) bool { return f.by == byKrop && slices.Contains(f.steps, "path") }
	if slices.ContainsFunc(c.fields, isOwnPath) { // consumers are meant to have one host
		return nil
	}
	for _, rule := range c.declaredNames() {
		for _, f := range c.fieldsOf(rule) {
			if f.by == byAuthor && f.text != "" && !rule.EvenConstant {
				constants = append(constants, f)
			}
		}
	}
	return constants
}

// addressInText finds a URL or a resource name with an expression in it, as in a backup's location or in a policy.
var addressInText = regexp.MustCompile(`(://|\b[au]rn:)\S*\$\{`)

// mayName judges by the name of a field. In an unknown kind, a consumer's text counts unless the field is known to be harmless.
func (c *sharedChild) mayName(f textField, isUnknown bool) bool {
	noun := f.noun()
	isChosenAddress := f.by == byConsumer && fate.IsCustom(c.gvk().Group) && f.steps[0] != "metadata" && addressInText.MatchString(f.text)
	switch {
	case f.isObjectName(): // operators use it unless a field has another name
		return isUnknown && !slices.ContainsFunc(c.fields, c.replacesName)
	case f.by == byAuthor && !isUnknown:
		return false
	case c.isIdentity(f):
		return true
	case f.isInSection(), f.selectorDepth() > 0:
		return false
	case isChosenAddress:
		return true
	case noun.Mean(knownkinds.Setting):
		return false
	case f.by == byAuthor:
		namesItself := f.key(0).EndIn("name") && f.isAbout(c.gvk().Kind)
		isName := namesItself || noun.Mean(knownkinds.Outside)
		return isName && !f.isReference()
	case f.steps[0] == "metadata", f.key(1).EndIn("annotation"):
		return noun.Mean(knownkinds.Outside)
	case isUnknown:
		return true
	case f.isPayload() && !fate.IsCustom(c.gvk().Group):
		return false
	case f.isReference(), noun.EndIn("namespace"), slices.Contains(f.steps, unknownKey):
		return true
	}
	isOperatorsName := fate.IsCustom(c.gvk().Group) && f.key(0).EndIn("name")
	return isOperatorsName || noun.Mean(knownkinds.Outside)
}

// isIdentity says whether a field is called like the name of what the child stands for: spec.name, or spec.topicName of a Topic.
func (c *sharedChild) isIdentity(f textField) bool {
	if len(f.steps) != 2 || f.steps[0] != "spec" || !fate.IsCustom(c.gvk().Group) {
		return false
	}
	rest := f.key(0).Without("name", "id")
	if !f.key(0).EndIn("name", "id") && !rest.Mean(knownkinds.Outside) {
		return false
	}
	if rest.Last() == knownkinds.WordsOf(c.gvk().Kind).Last()+"name" {
		return true
	}
	return len(rest) == 0 || rest.EndIn(knownkinds.WordsOf(c.gvk().Kind).Last())
}

func (c *sharedChild) replacesName(f textField) bool {
	mayBeOmitted := strings.Contains(f.text, "?") || len(f.steps) > len(f.at)
	return c.isIdentity(f) && !mayBeOmitted
}

func (f textField) isReference() bool {
	return f.saysReference() || f.statedKind() != "" || f.noun().Mean(knownkinds.Object)
}

// staysWithConsumer says whether a field refers to a sibling, or to an object in the consumer's own namespace.
func (s *separation) staysWithConsumer(c *sharedChild, f textField) bool {
	namespace := c.writtenName().namespace
	switch sibling := s.readSibling(c, f); {
	case f.isObjectName(), c.isIdentity(f):
		return false
	case len(s.referredBy(c, f)) > 0: // repeatedNames warns if it misses
		return true
	case f.noun().EndIn("namespace"):
		return f.text == namespace || strings.HasSuffix(f.text, "."+namespacePath+"}")
	case sibling != nil && !f.noun().Mean(knownkinds.Outside):
		return true
	case sibling != nil && !f.isReference():
		return f.suggests(sibling) || sibling.gvk().Kind == serviceKind
	case !f.isReference() && f.steps[len(f.steps)-1] != "name":
		return false
	case f.beside["namespace"] != "" && f.beside["namespace"] != namespace:
		return s.graph.isolates && strings.HasSuffix(f.beside["namespace"], "."+namespacePath+"}")
	}
	return c.hasOwnNamespace && f.isReference()
}

// readSibling returns the resource whose final name is all of a field; nil if there is none.
func (s *separation) readSibling(c *sharedChild, f textField) *resource {
	other := s.siblingIn(c.resource, f.text)
	if other == nil || f.text != other.finalName() {
		return nil
	}
	return other
}
