package kcp

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
)

// entryOf describes the export for the catalogue. It reads nothing if all claims are on built-in kinds.
func (p *publication) entryOf(ctx context.Context, program *engine.Program) (*wire.Listing, error) {
	entry := &wire.Listing{Kind: program.CRD.Spec.Names.Kind, Needs: map[string]string{}}
	if program.Schema != nil {
		entry.Description = program.Schema.Description
	}
	if program.DefaultInstance != "" {
		entry.DefaultInstance = entry.Kind + "/" + program.DefaultInstance
	}
	var claimed []schema.GroupResource
	for _, claim := range p.claims {
		if claim.IdentityHash != "" {
			claimed = append(claimed, claim.GroupResource())
		}
	}
	known, err := p.client.apis(ctx, p.export.Cluster, "", claimed)
	for _, resource := range claimed {
		if source := known[resource].source; source != "" {
			entry.Needs[resource.String()] = source
		}
	}
	return entry, err
}

// sourceOf names the export of a binding in the cluster as wire.Listing does.
func sourceOf(binding *apisv1alpha2.APIBinding, cluster logicalcluster.Name) string {
	export := exportOf(binding)
	if export.Name == "" || export.Cluster == cluster {
		return export.Name
	}
	return binding.Spec.Reference.Export.Path + ":" + export.Name
}
