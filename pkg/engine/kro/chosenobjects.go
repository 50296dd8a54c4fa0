package kro

import (
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// chosenObjects finds the references by which consumers can make a child use any Secret, volume or account of a shared namespace.
func (s *separation) chosenObjects() (warnings []engine.Warning) {
	for _, c := range s.children {
		if c.Shared {
			continue
		}
		open := slices.DeleteFunc(slices.Clone(c.fields), func(f textField) bool { return !s.isChosenObject(c, f) })
		if len(open) == 0 {
			continue
		}
		warnings = append(warnings, engine.Warning{Field: below(c.body(), open[0].at).String(), Fault: c.leak("object", pathsOfFields(open)...), Message: s.about(c.resource, "", fmt.Sprintf(
			"consumers choose the name in %s, and so can use any such object of a namespace that they share: write a child's metadata.name or a constant%s%s",
			listOfFields(open), orIsolate(c.resource), orShare))})
	}
	return warnings
}

func (s *separation) isChosenObject(c *sharedChild, f textField) bool {
	if f.by != byConsumer || !c.namesObject(f) || !c.leadsToSharedNamespace(f) {
		return false
	}
	// A name that repeats a sibling's has a check of its own. What is reserved, or is an exact name, rejects the second consumer.
	return len(s.referredBy(c, f)) == 0 && !s.reservedSources(c).Has(f.source()) && !s.readsExactName(c, f)
}

// namesObject is only true of fields that certainly name one of Kubernetes' own objects. An operator's secretName may be one in a cloud.
func (c *sharedChild) namesObject(f textField) bool {
	isName := f.key(0).EndIn("name") || f.key(0).EndIn("account")
	if !isName || f.steps[0] == "metadata" || f.isPayload() || !f.noun().Mean(knownkinds.Object) {
		return false
	}
	isBareName := len(f.key(0)) == 1
	switch {
	case f.noun().EndIn("claim") && isBareName && !f.saysReference(): // a Pod's own name for a resource claim
		return false
	case c.gvk().Kind == "ServiceAccount" && f.steps[0] == "secrets": // this list mounts nothing
		return false
	case f.noun().EndIn("service") && !isBareName: // the subdomain of a StatefulSet's Pods
		return false
	}
	isOfPod := slices.Contains(f.steps, "volumes") || slices.Contains(f.steps, "imagePullSecrets") || f.steps[len(f.steps)-1] == "serviceAccountName"
	return f.saysReference() || isOfPod || !fate.IsCustom(c.gvk().Group)
}

// leadsToSharedNamespace goes by the namespace beside a name, or else by the child's. One that consumers choose has a check of its own.
func (c *sharedChild) leadsToSharedNamespace(f textField) bool {
	if stated := f.beside["namespace"]; stated != "" && stated != c.writtenName().namespace {
		return !strings.Contains(stated, "${")
	}
	return c.kind.Namespaced && !c.hasOwnNamespace
}

// readsExactName says whether a field is made from the exact name of a sibling, as the name of an operator's Secret is.
func (s *separation) readsExactName(c *sharedChild, f textField) bool {
	sibling := s.siblingIn(c.resource, f.source())
	return sibling != nil && f.source() == sibling.finalName() && s.graph.nodeOf(sibling).HasExactNames()
}
