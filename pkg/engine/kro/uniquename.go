package kro

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

const (
	// uniqueNameVariable has a DNS label that no other instance has.
	uniqueNameVariable = "uniqueName"
	// uniqueNameReadable keeps the whole name within 30 characters, so that a label has room for the author's prefix and suffix.
	uniqueNameReadable = 16
	// uniqueNameHash is 65 bits: nobody finds another tenant's name by trying.
	uniqueNameHash = 13
)

var notAlphanumeric = regexp.MustCompile(`[^a-z0-9]+`)

// isUniqueName says whether a name in an expression is krop's variable. The word is not reserved, since released blueprints may use it.
func (c *compilation) isUniqueName(name string) bool {
	if name != uniqueNameVariable || c.isConversion {
		return false
	}
	inResource := func(r *resource) bool { return r.ID == name || slices.Contains(axisNames(r), name) }
	isVariable := func(v variables.Variable) bool { return v.Name == name }
	return !slices.ContainsFunc(c.resources, inResource) && !slices.ContainsFunc(c.variables, isVariable)
}

// uniqueName names buckets and topics, so its formula must never change. It hashes nothing that an edit can change, and no UID: an
// instance that is applied again after krop's storage was lost has to find its data.
func (ev *evaluation) uniqueName() string {
	if ev.knownUniqueName == "" {
		consumer := ev.instance.GetAnnotations()[v1alpha1.AnnotationConsumerCluster]
		identity := []string{ev.graph.provider.String(), ev.graph.blueprint, consumer, ev.instance.GetNamespace(), ev.instance.GetName()}
		sum := sha256.Sum256([]byte(strings.Join(identity, "\x00")))
		hash := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))
		ev.knownUniqueName = readablePart(ev.instance.GetName()) + "-" + hash[:uniqueNameHash]
	}
	return ev.knownUniqueName
}

// readablePart begins with a letter, as a Service's name must, and has neither dots nor two hyphens in a row, which buckets may forbid.
func readablePart(name string) string {
	label := strings.TrimLeft(notAlphanumeric.ReplaceAllString(name, "-"), "-0123456789")
	label = label[:min(len(label), uniqueNameReadable)]
	return cmp.Or(strings.TrimSuffix(label, "-"), "x")
}
