package kro

import (
	"encoding/json"
	"regexp"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func (c *compilation) checkUpdatePolicy(r *resource) {
	switch path := r.path.Child("updatePolicy"); {
	case r.UpdatePolicy == "":
	case r.ExternalRef != nil:
		c.reject(field.Forbidden(path, c.about(r, "", "an externalRef is only read")))
	default:
		c.enum(path, string(r.UpdatePolicy), string(v1alpha1.UpdateInPlace), string(v1alpha1.UpdateReplace), string(v1alpha1.UpdateRunOnce))
	}
}

// repeatedRuns returns a warning for each resource that would run again whenever it is cleaned up.
func (c *compilation) repeatedRuns() (warnings []engine.Warning) {
	for _, r := range c.resources {
		ttl, _, _ := unstructured.NestedFieldNoCopy(r.object, "spec", "ttlSecondsAfterFinished")
		if ttl != nil && r.UpdatePolicy != v1alpha1.UpdateRunOnce {
			warnings = append(warnings, engine.Warning{Field: r.body().Child("spec", "ttlSecondsAfterFinished").String(), Fault: r.fault("repeated run"), Message: c.about(r, "",
				"it runs again each time that it is cleaned up: set updatePolicy: RunOnce")})
		}
	}
	return warnings
}

// statusRead finds a field of a status, and the variable before it.
var statusRead = regexp.MustCompile(`(\w*)\.\??status(?:\.\??|\[\??\\?["'])(\w+)`)

// noteStatusReads tells the nodes that run once which fields of their status have to be kept. Any variable that is no resource
// may stand for an element of a list.
func (c *compilation) noteStatusReads(nodes []engine.Node) {
	reads := sync.OnceValue(func() [][]string {
		text, _ := json.Marshal(c.spec) // it has compiled
		return statusRead.FindAllStringSubmatch(jsonEscape.ReplaceAllString(string(text), " "), -1)
	})
	for i, node := range nodes {
		if node.UpdatePolicy != v1alpha1.UpdateRunOnce {
			continue
		}
		fields := sets.New[string]()
		if c.taken != nil && c.taken.resource.ID == string(node.ID) {
			fields = sets.KeySet(c.taken.Status.Properties)
		}
		for _, read := range reads() {
			isRead := func(other engine.Node) bool { return string(other.ID) == read[1] }
			if isRead(node) || node.Collection && !slices.ContainsFunc(nodes, isRead) {
				fields.Insert(read[2])
			}
		}
		nodes[i].StatusReads = sets.List(fields)
	}
}

// jsonEscape finds what JSON makes of line ends and operators, which would count as a part of the next name.
var jsonEscape = regexp.MustCompile(`\\([nrt]|u[0-9a-f]{4})`)
