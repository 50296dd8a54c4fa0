package connect

import (
	"errors"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// labelConnection is on the agent's roles and their bindings in the cluster, so that those of earlier calls can be found.
const labelConnection = api.AnnotationConnection

// list collects manifests.
type list struct {
	objects []*unstructured.Unstructured
	err     error
}

func (l *list) add(kind schema.GroupVersionKind, object metav1.Object) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	manifest := &unstructured.Unstructured{Object: content}
	manifest.SetGroupVersionKind(kind)
	l.objects, l.err = append(l.objects, manifest), errors.Join(l.err, err)
}

// manifests begin with the rights, so that the agent has them when it sees the bindings. The Connection gets no identity: if the output
// of another workspace is applied by mistake, the agent notices.
func (o Options) manifests(kubeconfig []byte) ([]*unstructured.Unstructured, error) {
	var all list
	if len(o.granted()) > 0 {
		o.addRights(&all)
	}
	all.add(corev1.SchemeGroupVersion.WithKind("Secret"), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: o.AgentNamespace, Name: o.account()}, Data: map[string][]byte{api.KubeconfigKey: kubeconfig},
	})
	all.add(krop.GroupVersion.WithKind("Connection"), &api.Connection{
		ObjectMeta: metav1.ObjectMeta{Name: o.Name}, Spec: api.ConnectionSpec{KubeconfigSecretRef: api.SecretKeyReference{Name: o.account()}},
	})
	if len(o.APIs) > 0 {
		o.addBindings(&all)
	}
	return all.objects, all.err
}

// addRights gives each API a role of its own. So no later output, not even another workspace's, takes away what the agent needs to end
// Ready and to remove its finalizer. These roles come first, since an earlier release had their rules in the connection's role.
func (o Options) addRights(to *list) {
	agent := []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: o.AgentNamespace, Name: api.Name}}
	grant := func(kind, namespace, name string, rules []rbacv1.PolicyRule) {
		named := metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{labelConnection: o.Name}}
		to.add(rbacv1.SchemeGroupVersion.WithKind(kind), &rbacv1.Role{ObjectMeta: named, Rules: rules})
		to.add(rbacv1.SchemeGroupVersion.WithKind(kind+"Binding"), &rbacv1.RoleBinding{
			ObjectMeta: named, Subjects: agent, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: kind, Name: name},
		})
	}
	for _, name := range o.granted() {
		grant("ClusterRole", "", o.role()+":"+name, rightsOnAPI(name))
	}
	everywhere := []rbacv1.PolicyRule{} // an empty role takes back the rights of an earlier ClusterBinding
	if len(o.Namespaces) == 0 {
		everywhere = rightsOnCopies()
	}
	grant("ClusterRole", "", o.role(), everywhere)
	for _, namespace := range o.Namespaces {
		grant("Role", namespace, o.role(), rightsOnCopies())
	}
	if !o.Roles {
		return
	}
	for _, name := range o.granted() {
		for _, role := range krop.UserRoles(schema.ParseGroupResource(name)) {
			to.add(role.GroupVersionKind(), role)
		}
	}
}

func (o Options) addBindings(to *list) {
	spec := api.BindingSpec{ConnectionRef: api.ConnectionReference{Name: o.Name}, RelatedResources: o.Related}
	if o.Adopt {
		spec.ConflictPolicy = api.ConflictAdopt
	}
	for _, name := range o.APIs {
		spec.APIs = append(spec.APIs, api.API{Name: name})
	}
	if len(o.Namespaces) == 0 {
		named := metav1.ObjectMeta{Name: o.Name}
		if o.AssumedSince != "" {
			named.Annotations = map[string]string{api.AnnotationAssumedSince: o.AssumedSince}
		}
		to.add(krop.GroupVersion.WithKind("ClusterBinding"), &api.ClusterBinding{ObjectMeta: named, Spec: spec})
	}
	for _, namespace := range o.Namespaces {
		to.add(krop.GroupVersion.WithKind("Binding"), &api.Binding{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: o.Name}, Spec: spec})
	}
}
