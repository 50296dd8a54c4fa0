package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// This file brings connection details to the functions. connectionsecret.go brings the result to the consumer.

var connectionKind = corev1.SchemeGroupVersion.WithKind("Secret")

// connection is what a call has found out about connection details.
type connection struct {
	// composite is the name that functions have seen; empty without a call.
	composite string
	// delivered is the consumer's Secret as it exists; may be nil.
	delivered *unstructured.Unstructured
	// own is the composite's Secret as functions have seen it.
	own types.NamespacedName
	// stored are the existing children by key, with the Secrets that functions don't see.
	stored map[string]*unstructured.Unstructured
	// ofChildren is the call's ChildDetails. Those of onHost are from the Secrets that nested instances have on the host.
	ofChildren map[string]map[string][]byte
	onHost     []string
	// lacking describes the first Secret that a child names and doesn't have. due is the first of those that ought to be there.
	lacking, due string
}

// addDetails completes a call that has its instance and its children. The pipeline waits for a Secret that was not read: functions would
// take its values for missing.
func (r *production) addDetails(call *Call) (err error) {
	if r.Composite == nil {
		return nil
	}
	r.showConnectionRef(call)
	r.connection = connection{composite: call.Instance.GetName(), delivered: call.Children[v1alpha1.KeyConnectionSecret]}
	r.connection.own, r.connection.stored = composite.ConnectionSecretOf(call.Instance), maps.Clone(call.Children)
	maps.DeleteFunc(call.Children, func(key string, _ *unstructured.Unstructured) bool { return composite.IsConnectionKey(key) })
	call.ChildDetails = map[string]map[string][]byte{}
	r.connection.ofChildren = call.ChildDetails
	for _, key := range slices.Sorted(maps.Keys(call.Children)) {
		details, unread := r.detailsOf(key, call.Children[key])
		if err = cmp.Or(err, unread); len(details) > 0 {
			call.ChildDetails[key] = details
		}
	}
	r.showDelivered(call)
	return err
}

// showConnectionRef replaces what the consumer has written, which is about the workspace. Functions copy it to children on the host.
func (r *production) showConnectionRef(call *Call) {
	sent := call.Instance
	fields, _ := sent.Object["spec"].(map[string]any) // a copy
	own := cmp.Or(r.shown(r.naming.instance.GetNamespace()), metav1.NamespaceDefault)
	written, _ := fields[composite.ConnectionField].(map[string]any)
	switch {
	case r.Composite.Scope == v1alpha1.CompositeLegacyCluster:
		namespace := r.keptSecretsNamespace(call, cmp.Or(r.Composite.ConnectionSecretsNamespace, own))
		stored, exists := r.known[composite.KeyDetails]
		if exists && r.source().IsClaim() && composite.TakenOver(r.naming.instance) != nil {
			namespace = stored.Namespace
		}
		fields[composite.ConnectionField] = map[string]any{"name": cmp.Or(strings.TrimSuffix(stored.Name, asideSuffix), string(sent.GetUID())), "namespace": namespace}
	case written["namespace"] != nil:
		shown := maps.Clone(written)
		shown["namespace"], fields[composite.ConnectionField] = cmp.Or(sent.GetNamespace(), own), shown
	}
}

// keptSecretsNamespace leaves the Secrets of a composite that was taken over where they are. Its own spec may have named their namespace,
// and a provider may not know a password again.
func (r *production) keptSecretsNamespace(call *Call, usual string) string {
	var used []string
	for key, child := range call.Children {
		if namespace := composite.ConnectionSecretOf(child).Namespace; namespace != "" && child.GetNamespace() == "" && r.known[key].Target == v1alpha1.TargetHost {
			used = append(used, namespace)
		}
	}
	if len(used) == 0 || slices.Contains(used, usual) || composite.TakenOver(r.naming.instance) == nil {
		return usual
	}
	return slices.Min(used)
}

// showDelivered lets functions keep the values that they have drawn. The consumer's Secret stands in for one that is not written itself.
func (r *production) showDelivered(call *Call) {
	delivered, route := r.connection.delivered, r.connectionRoute()
	call.Details = r.ownDetails()
	if delivered == nil || route == nil {
		return
	}
	for _, key := range route.Keys {
		if _, isWritten := r.NodeFor(connectionKind, key); !isWritten {
			call.Children[key] = delivered
		}
	}
}

// detailsOf returns the data of the Secret that a child names and controls.
func (r *production) detailsOf(key string, child *unstructured.Unstructured) (map[string][]byte, error) {
	node := r.connectionNode(key, child)
	if node == nil {
		return nil, nil
	}
	read, tried := r.read[node.Reference.Key()]
	node.Unreadable = read.Failure
	var lacking string
	switch about := node.object("") + " for the connection details of " + child.GetKind() + " " + child.GetName(); {
	case !tried || read.Failure != "":
		return nil, &Waiting{Node: node.ID, Unread: true}
	case len(read.Objects) == 0:
		lacking = about + " does not exist yet"
	case !r.controlsSecret(r.known[key].Target, child, read.Objects[0]):
		lacking = about + " is not controlled by it"
	default:
		node.Found = read.Objects
		return secretValues(read.Objects[0]), nil
	}
	if r.connection.lacking = cmp.Or(r.connection.lacking, lacking); len(read.Objects) > 0 || alwaysPublishes(child) {
		r.connection.due = cmp.Or(r.connection.due, lacking)
	}
	return nil, nil
}

// connectionNode adds the node that reads a child's Secret to the plan. It returns nil if there can be no such Secret.
func (r *production) connectionNode(key string, child *unstructured.Unstructured) *NodePlan {
	at, named := r.known[key], composite.ConnectionSecretOf(child)
	named.Namespace = cmp.Or(at.Namespace, named.Namespace) // functions may see the child in another one
	index := slices.IndexFunc(r.plan.Nodes, func(n NodePlan) bool {
		return n.Produced && n.Target == at.Target && n.GVR.GroupResource() == at.GroupResource
	})
	if index < 0 || len(validation.IsDNS1123Subdomain(named.Name))+len(validation.IsDNS1123Label(named.Namespace)) > 0 {
		return nil
	}
	of := r.plan.Nodes[index].Node
	node := &Node{ID: of.ID, Target: at.Target, GVK: connectionKind, GVR: corev1.SchemeGroupVersion.WithResource("secrets"), Namespaced: true, External: true}
	if stored, has := r.nestedDetails(key, of, child); has {
		node.Target, named, r.connection.onHost = v1alpha1.TargetHost, stored, append(r.connection.onHost, key)
	} else if r.hasInstances(of) {
		if !r.input.FromFiles && !listsSecret(child, named) {
			return nil
		}
		if at.Target == v1alpha1.TargetConsumer && of.Origin.Cluster == r.naming.program.Export.Cluster {
			node.Origin = of.Origin
		}
	}
	reference := &Reference{Target: node.Target, GVR: node.GVR, Namespace: named.Namespace, Name: named.Name}
	if node.Target == v1alpha1.TargetHost {
		reference.Host = r.host
	}
	if observed := r.input.Observed[at]; observed != nil {
		reference.after = observed.GetResourceVersion()
	}
	r.plan.Connections = append(r.plan.Connections, NodePlan{Node: node, Reference: reference, IsConnection: true})
	return &r.plan.Connections[len(r.plan.Connections)-1]
}

func (p *Pipeline) hasInstances(node *Node) bool {
	kind := p.Schemas[node.GVK]
	return node.Target != v1alpha1.TargetHost && kind != nil && len(kind.Properties["status"].Properties["composition"].Properties) > 0
}

// listsSecret says whether a Secret is in the inventory of a nested instance. Otherwise, its export may have no claim on Secrets.
func listsSecret(nested *unstructured.Unstructured, secret types.NamespacedName) bool {
	composition, err := CompositionOf(nested)
	return err != nil || slices.ContainsFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool {
		return row.Target == v1alpha1.TargetConsumer && row.Kind == connectionKind.Kind && row.Namespace == secret.Namespace && row.Name == secret.Name
	})
}

// controlsSecret compares UIDs, since a consumer may have chosen the name. A nested instance labels its children, and doesn't own them.
func (r *production) controlsSecret(target v1alpha1.Target, child, secret *unstructured.Unstructured) bool {
	switch controller := metav1.GetControllerOf(secret); {
	case r.input.FromFiles && (controller == nil || child.GetUID() == ""):
		return true
	case child.GetUID() == "":
		return false
	case target != v1alpha1.TargetHost && secret.GetLabels()[v1alpha1.LabelInstanceUID] == string(child.GetUID()):
		return true
	default:
		return controller != nil && controller.UID == child.GetUID()
	}
}

// alwaysPublishes recognises Crossplane's providers and krop. Both write the Secret even if there are no details. Other controllers may
// never write it.
func alwaysPublishes(child *unstructured.Unstructured) bool {
	return readiness.HasCondition(child, v1alpha1.ConditionSynced)
}
