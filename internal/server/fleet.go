package server

import (
	"slices"
	"strings"

	"go.opendefense.cloud/krop/internal/kinds/hosts"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/registry"
)

// fleet tells the composer of providers' Hosts and blueprints.
type fleet struct {
	*hosts.Controller
	catalog   *registry.Catalog
	instances *gc.InstanceController
}

// Siblings are the current revisions of all blueprints in the export's workspace, in the order of their names.
func (f fleet) Siblings(of v1alpha1.ExportKey) (programs []*engine.Program) {
	for export := range f.catalog.ExportsIn(of.Cluster) {
		if served, ok := f.catalog.Lookup(export); ok && served.Program != nil {
			programs = append(programs, served.Program)
		}
	}
	slices.SortFunc(programs, func(a, b *engine.Program) int { return strings.Compare(a.Blueprint, b.Blueprint) })
	return programs
}

// NewestIn implements namespacesetup.Blueprints.
func (f fleet) NewestIn(export v1alpha1.ExportKey, namespace namespacesetup.Place) *engine.Program {
	return f.instances.NewestIn(export, namespace)
}
