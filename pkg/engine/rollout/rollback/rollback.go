// Package rollback says which schema a blueprint has after a rollback, for krop rollback and for Packages. The API keeps the fields and
// versions that were added since, because consumers have values in them. Pure.
package rollback

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

// Schema returns target with what current has added to it. It changes neither, and may share memory with both. Doing the same rollback
// again changes nothing. What can't be kept, such as a field of another type, is left to the checks of an edit.
func Schema(current, target *v1alpha1.Schema, limits budget.Limits) *v1alpha1.Schema {
	if current == nil || target == nil {
		return target
	}
	next, kept := *target, keptOf(target)
	kept.Status = keptStatus(current, target)
	switch read := readBy(target); {
	case current.APIVersion == target.APIVersion:
		candidates := slices.Concat([]v1alpha1.SpecFields{fieldsOf(current)}, keptOf(current).Fields, kept.Fields)
		next.From = fromAfter(current.From, target.From)
		kept.Fields = adding(fieldsOf(&next), candidates, limits)
		next.PreviousVersions = previousVersions(current, target, limits)
	case version.CompareKubeAwareVersionStrings(current.APIVersion, target.APIVersion) > 0 && indexOf(current, read.APIVersion) >= 0:
		// Instances are stored in the later version, so that stays.
		next = withoutUsesOf(kept.Status, current)
		next.Status, kept.Fields, kept.ReadAs = target.Status, keptOf(current).Fields, &read
	default:
		return target
	}
	next.PreviousVersions = servedAgain(next.PreviousVersions, target)
	next.Kept = nil
	if len(kept.Fields)+len(kept.Status) > 0 || kept.ReadAs != nil {
		next.Kept = &kept
	}
	return &next
}

// Spec is a blueprint's spec after a rollback to the graph of a revision.
func Spec(current, graph v1alpha1.ResourceGraphDefinitionSpec) v1alpha1.ResourceGraphDefinitionSpec {
	spec := engine.WithGraph(current, graph)
	spec.Schema = Schema(current.Schema, spec.Schema, budget.Limits{})
	spec.DefaultInstance = current.DefaultInstance       // a rollback neither fills workspaces, nor stops that
	if spec.DefaultClaims == v1alpha1.DefaultClaimsAll { // a rollback must not widen bindings
		spec.DefaultClaims = current.DefaultClaims
	}
	return spec
}

// servedAgain serves the versions that target has served: their clients are what a rollback is for.
func servedAgain(versions []v1alpha1.PreviousVersion, target *v1alpha1.Schema) []v1alpha1.PreviousVersion {
	versions = slices.Clone(versions)
	for i, each := range versions {
		at := indexOf(target, each.APIVersion)
		wasServed := each.APIVersion == target.APIVersion || (at >= 0 && ptr.Deref(target.PreviousVersions[at].Served, true))
		if wasServed && !ptr.Deref(each.Served, true) {
			versions[i].Served = nil
		}
	}
	return versions
}

func keptOf(schema *v1alpha1.Schema) v1alpha1.KeptSchema {
	return ptr.Deref(schema.Kept, v1alpha1.KeptSchema{})
}

func fieldsOf(schema *v1alpha1.Schema) v1alpha1.SpecFields {
	return v1alpha1.SpecFields{Spec: schema.Spec, Types: schema.Types, From: schema.From}
}

// readBy is what the resources beside a schema were written for.
func readBy(schema *v1alpha1.Schema) v1alpha1.VersionFields {
	return ptr.Deref(keptOf(schema).ReadAs, v1alpha1.VersionFields{APIVersion: schema.APIVersion, SpecFields: fieldsOf(schema)})
}

// adding returns the candidates that have a field which own and the candidates before them lack.
func adding(own v1alpha1.SpecFields, candidates []v1alpha1.SpecFields, limits budget.Limits) (kept []v1alpha1.SpecFields) {
	before := hashOfAPI(own, nil, limits)
	for _, candidate := range candidates {
		if equality.Semantic.DeepEqual(own, candidate) {
			continue
		}
		if covers(own.From, candidate.From) || slices.ContainsFunc(kept, func(other v1alpha1.SpecFields) bool { return covers(other.From, candidate.From) }) {
			candidate.From = nil
		}
		more := append(slices.Clip(kept), candidate)
		after := hashOfAPI(own, more, limits)
		// The server may have higher limits. What can't be compared here stays, so that no value is lost.
		isUnknown := after == "" || hashOfAPI(candidate, nil, limits) == ""
		if after != before || isUnknown || candidate.From != nil {
			kept, before = more, after
		}
	}
	return kept
}

// hashOfAPI identifies the spec that consumers would get. It is empty if own exceeds the limits.
func hashOfAPI(own v1alpha1.SpecFields, kept []v1alpha1.SpecFields, limits budget.Limits) string {
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	blueprint.Spec.Schema = &v1alpha1.Schema{Kind: "Instance", APIVersion: "v1", Spec: own.Spec, Types: own.Types, Kept: &v1alpha1.KeptSchema{Fields: kept}}
	if spec := kro.SpecSchema(blueprint, limits); spec != nil {
		return engine.HashOf(spec)
	}
	return ""
}

// previousVersions are those of target. One that is new or has got fields stays as it is, with the conversion of these fields.
func previousVersions(current, target *v1alpha1.Schema, limits budget.Limits) []v1alpha1.PreviousVersion {
	versions := slices.Clone(target.PreviousVersions)
	for _, now := range current.PreviousVersions {
		fields := fieldsOfPrevious(current, now)
		now.Types = fields.Types // those of the schema are rolled back
		switch i := indexOf(target, now.APIVersion); {
		case i < 0:
			versions = append(versions, now)
		case len(adding(fieldsOfPrevious(target, versions[i]), []v1alpha1.SpecFields{fields}, limits)) > 0:
			versions[i] = now
		}
	}
	return versions
}

func fieldsOfPrevious(schema *v1alpha1.Schema, previous v1alpha1.PreviousVersion) v1alpha1.SpecFields {
	if len(previous.Types.Raw) == 0 {
		previous.Types = schema.Types
	}
	return v1alpha1.SpecFields{Spec: previous.Spec, Types: previous.Types}
}

func indexOf(schema *v1alpha1.Schema, previous string) int {
	return slices.IndexFunc(schema.PreviousVersions, func(v v1alpha1.PreviousVersion) bool { return v.APIVersion == previous })
}
