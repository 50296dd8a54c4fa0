package kcp

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	apisv1alpha1 "github.com/kcp-dev/sdk/apis/apis/v1alpha1"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ensureSchemas creates the APIResourceSchemas that are absent, and returns the name of each kind's. export may be nil.
func (p *publication) ensureSchemas(ctx context.Context, export *apisv1alpha2.APIExport) ([]string, error) {
	names := make([]string, 0, len(p.kinds))
	for _, kind := range p.kinds {
		name, err := p.ensureSchema(ctx, kind, offeredSchema(export, kind))
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// ensureSchema never changes a schema that exists. If one of the same spec exists with other content (an earlier release
// of krop generated it) the content's hash becomes part of the name.
func (p *publication) ensureSchema(ctx context.Context, kind publishedKind, offered string) (string, error) {
	wanted, err := p.schema(kind, "v"+kind.specHash)
	if err != nil {
		return "", err
	}
	// Most edits leave the schema as it is. For a new one, kcp would create a CRD and write every binding.
	if offered != "" && offered != wanted.Name {
		if same, err := p.hasSchema(ctx, offered, wanted); same || err != nil {
			return offered, err
		}
	}
	if same, err := p.createSchema(ctx, wanted); same || err != nil {
		return wanted.Name, err
	}
	hash := wanted.Annotations[annotationSchemaHash]
	if wanted, err = p.schema(kind, "v"+kind.specHash+"-"+hash[:8]); err != nil {
		return "", err
	}
	same, err := p.createSchema(ctx, wanted)
	if err == nil && !same {
		err = apierrors.NewConflict(apiResourceSchemas, wanted.Name, fmt.Errorf("it exists with other content"))
	}
	return wanted.Name, err
}

// offeredSchema is empty unless the export exists and offers the kind.
func offeredSchema(export *apisv1alpha2.APIExport, kind publishedKind) string {
	if export == nil {
		return ""
	}
	for _, resource := range export.Spec.Resources {
		if resource.Name == kind.crd.Spec.Names.Plural && resource.Group == kind.crd.Spec.Group {
			return resource.Schema
		}
	}
	return ""
}

// hasSchema says whether the schema of a name has the wanted labels and annotations. These include the owner and the hash of the content.
func (p *publication) hasSchema(ctx context.Context, name string, wanted *apisv1alpha1.APIResourceSchema) (bool, error) {
	existing, err := p.kcp.ApisV1alpha1().APIResourceSchemas().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, explained(err, p.cluster, "get and create", apiResourceSchemas)
	}
	return existing.DeletionTimestamp == nil && isSameMetadata(existing.Labels, wanted.Labels) && isSameMetadata(existing.Annotations, wanted.Annotations), nil
}

// isSameMetadata compares labels or annotations, apart from those that kcp has added.
func isSameMetadata(existing, wanted map[string]string) bool {
	existing = maps.Clone(existing)
	maps.DeleteFunc(existing, func(key, _ string) bool {
		_, isWanted := wanted[key]
		return !isWanted && strings.Contains("."+key, ".kcp.io/")
	})
	return maps.Equal(existing, wanted)
}

// createSchema creates a schema. same is false if one of that name exists with other content.
func (p *publication) createSchema(ctx context.Context, wanted *apisv1alpha1.APIResourceSchema) (same bool, err error) {
	schemas := p.kcp.ApisV1alpha1().APIResourceSchemas()
	existing, err := schemas.Get(ctx, wanted.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = schemas.Create(ctx, wanted, metav1.CreateOptions{FieldManager: fieldManager, DryRun: p.dryRun})
		if err == nil {
			p.changed = true
			return true, nil
		}
		if apierrors.IsAlreadyExists(err) { // another replica was faster
			existing, err = schemas.Get(ctx, wanted.Name, metav1.GetOptions{})
		}
	}
	if err != nil {
		return false, explained(err, p.cluster, "get and create", apiResourceSchemas)
	}
	return existing.Annotations[annotationSchemaHash] == wanted.Annotations[annotationSchemaHash], nil
}

// deleteSchemas deletes the schemas that were published of these kinds, except for those to keep. An edit keeps what is
// offered now and, for bindings that kcp has yet to bring up to date, what was offered before.
func (p *publication) deleteSchemas(ctx context.Context, kinds, keep []string) error {
	schemas := p.kcp.ApisV1alpha1().APIResourceSchemas()
	list, err := schemas.List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint + "=" + p.owner})
	if err != nil {
		return explained(err, p.cluster, "list", apiResourceSchemas)
	}
	for _, schema := range list.Items {
		isOfKinds := slices.Contains(kinds, schema.Spec.Names.Plural+"."+schema.Spec.Group)
		if !isOfKinds || slices.Contains(keep, schema.Name) {
			continue
		}
		if err := schemas.Delete(ctx, schema.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return explained(err, p.cluster, "delete", apiResourceSchemas)
		}
	}
	return nil
}

func (p *publication) kindNames() []string {
	var names []string
	for _, kind := range p.kinds {
		names = append(names, kind.crd.Name)
	}
	return names
}

func schemasOf(export *apisv1alpha2.APIExport) []string {
	var names []string
	for _, resource := range export.Spec.Resources {
		names = append(names, resource.Schema)
	}
	return names
}

func (p *publication) schema(kind publishedKind, prefix string) (*apisv1alpha1.APIResourceSchema, error) {
	schema, err := apisv1alpha1.CRDToAPIResourceSchema(kind.crd, prefix)
	if err != nil {
		return nil, fmt.Errorf("schema of %s: %w", kind.crd.Name, err)
	}
	spec, err := json.Marshal(schema.Spec)
	if err != nil {
		return nil, fmt.Errorf("schema of %s: %w", kind.crd.Name, err)
	}
	schema.Labels = map[string]string{}
	maps.Copy(schema.Labels, kind.crd.Labels)
	schema.Labels[v1alpha1.LabelBlueprint] = p.owner
	schema.Annotations = map[string]string{}
	maps.Copy(schema.Annotations, kind.crd.Annotations)
	schema.Annotations[annotationSchemaHash] = digest(spec)
	return schema, nil
}
