package connect

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// annotationOptions has the Options as JSON. It is on the agent's ClusterRole in the workspace, so that both change in one write, and
// are deleted together.
const annotationOptions = api.Prefix + "options"

// record is what the workspace knows of earlier calls.
type record struct {
	Options
	// version is the resourceVersion of the ClusterRole. It is empty before the first call.
	version string
	// isPartial says that a release which stored no options has connected APIs. Only these and the sent objects are known.
	isPartial bool
}

func readRecord(ctx context.Context, workspace kubernetes.Interface, r Request) (record, error) {
	role, err := workspace.RbacV1().ClusterRoles().Get(ctx, Options{Name: r.Name}.role(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return recordOf(&rbacv1.ClusterRole{}, r)
	}
	if err != nil {
		return record{}, fmt.Errorf("reading the options of earlier calls: %w", err)
	}
	return recordOf(role, r)
}

// recordOf reads the agent's ClusterRole, which is empty before the first call.
func recordOf(role *rbacv1.ClusterRole, r Request) (record, error) {
	known := record{version: role.ResourceVersion, Options: Options{Name: r.Name, AgentNamespace: api.Name, Duration: metav1.Duration{Duration: DefaultDuration}}}
	if stored, has := role.Annotations[annotationOptions]; has {
		if err := json.Unmarshal([]byte(stored), &known.Options); err != nil {
			return record{}, fmt.Errorf("the annotation %s of the ClusterRole %s is invalid: remove it, and pass all flags again: %w", annotationOptions, role.Name, err)
		}
		return known, nil
	}
	for _, rule := range role.Rules {
		known.inferFrom(rule)
	}
	if known.isPartial = len(known.APIs) > 0; known.isPartial {
		known.AssumedSince = time.Now().UTC().Format(time.RFC3339)
	}
	// Scripts of that release repeat their flags, so a call that could be theirs is taken at its word. Others can be asked.
	isNewCall := r.AllAPIs != nil || len(r.Drop.names()) > 0 || len(r.Revoke) > 0
	if known.isPartial && isNewCall && len(r.Add.Namespaces) == 0 && !r.AllNamespaces {
		return record{}, fmt.Errorf("an earlier release has connected %s, and has not stored its namespaces: pass --namespaces or --all-namespaces", r.Name)
	}
	// An API that is only readable was left out on purpose.
	known.AllAPIs = len(r.Add.APIs) == 0 && len(known.Readable) == 0 && !isNewCall
	known.Namespaces = union(r.Add.Namespaces)
	known.Options = r.withSettings(known.Options)
	return known, nil
}

// inferFrom reverses rightsInWorkspace.
func (o *Options) inferFrom(rule rbacv1.PolicyRule) {
	if len(rule.APIGroups) != 1 || len(rule.Resources) != 1 {
		return
	}
	switch resource := (schema.GroupResource{Group: rule.APIGroups[0], Resource: rule.Resources[0]}); {
	case resource == api.Secrets.GroupResource(), resource == api.ConfigMaps.GroupResource():
		for _, name := range rule.ResourceNames {
			o.Related = append(o.Related, api.RelatedResource{Resource: resource.Resource, Name: name})
		}
	case resource.Group == "", resource == api.LogicalClusters.GroupResource(), resource == apiBindings:
	case slices.Contains(rule.Verbs, "create"):
		o.APIs = append(o.APIs, resource.String())
	case slices.Contains(rule.Verbs, "delete"):
		o.Dropped = append(o.Dropped, resource.String())
		fallthrough
	default:
		o.Readable = append(o.Readable, resource.String())
	}
}
