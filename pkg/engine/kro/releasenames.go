package kro

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// releaseNames warns of releases that two consumers can give the same name. Charts name cluster-wide objects after it.
type releaseNames struct{ *separation }

func (s releaseNames) warnings() (warnings []engine.Warning) {
	for _, c := range s.children {
		name := c.releaseName()
		if name == nil || c.Shared || c.Produced != nil || name.HarmlessWhen.Holds(&unstructured.Unstructured{Object: c.object}) {
			continue
		}
		parts := c.fieldsAt(name.Field)
		if len(parts) == 0 {
			parts = c.fieldsAt(name.Otherwise...)
		}
		reserved := s.reservedSources(c)
		if slices.ContainsFunc(parts, func(f textField) bool { return f.by.mayDiffer() || reserved.Has(f.source()) }) {
			continue
		}
		warnings = append(warnings, engine.Warning{Field: c.body().Child(name.Field.String()).String(), Fault: c.fault("release"), Message: s.about(c.resource, "", fmt.Sprintf(
			"two consumers can have the same release name, so one can take over the cluster-wide objects of the other's chart: set this field to ${uniqueName}. "+
				"That would uninstall releases that run already: if there are any, %s instead, and look for those that share a name%s", name.Repair, orShare))})
	}
	return warnings
}

// releaseName is nil unless the child is a release after which objects are named.
func (c *sharedChild) releaseName() *knownkinds.ReleaseName {
	if release := knownkinds.ReleaseOf(c.kind.GVR.GroupResource()); release != nil {
		return release.Name
	}
	return nil
}

// isReleaseName says that a field is left to releaseNames. To reserve it would be the wrong repair.
func (c *sharedChild) isReleaseName(f textField) bool {
	name := c.releaseName()
	return name != nil && slices.Equal(f.steps, name.Field)
}

func (c *sharedChild) fieldsAt(paths ...knownkinds.Path) []textField {
	return slices.DeleteFunc(slices.Clone(c.fields), func(f textField) bool {
		return f.text == "" || !slices.ContainsFunc(paths, func(path knownkinds.Path) bool { return slices.Equal(f.steps, path) })
	})
}
