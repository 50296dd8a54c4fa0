package engine

import "k8s.io/apimachinery/pkg/types"

// final returns the namespace and the name that a child gets for those in its template.
func (n naming) final(node *Node, name types.NamespacedName) (types.NamespacedName, error) {
	err := n.place(node, &name.Namespace, &name.Name)
	name.Name = n.child(node, name.Name)
	return name, err
}
