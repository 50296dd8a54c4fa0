package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

const ordersFormat = "krop-migration-from-api-syncagent/1"

// orders is the content of the file of a migration from api-syncagent.
type orders struct {
	Format    string              `json:"format"`
	Workspace logicalcluster.Name `json:"workspace"`
	// Host identifies api-syncagent's cluster.
	Host types.UID `json:"host"`
	// Export is api-syncagent's.
	Export    v1alpha1.ExportKey `json:"export"`
	ExportUID types.UID          `json:"exportUID"`
	// Paths are those of the consumers' workspaces, which nobody tells while they have no binding.
	Paths  map[logicalcluster.Name]string `json:"paths"`
	Orders []*order                       `json:"orders"`
}

// order is one object of a consumer, with what api-syncagent has made of it.
type order struct {
	// Key is that of the instance.
	Key   v1alpha1.InstanceKey `json:"key"`
	Phase phase                `json:"phase"`
	// Object is the consumer's as it was last seen, and Instance what is created in its place.
	Resource schema.GroupVersionResource `json:"resource"`
	Object   *unstructured.Unstructured  `json:"object"`
	Instance *unstructured.Unstructured  `json:"instance"`
	// Main is the id of the operator's object. It is empty if the host has none, and then there is no Handover either.
	Main     string              `json:"main,omitempty"`
	Handover *composite.Handover `json:"handover,omitempty"`
	// Handed are the objects on the host, by the ids of their resources.
	Handed map[string]*original `json:"handed,omitempty"`
	// Copies are those that api-syncagent has written into the consumer's workspace.
	Copies []location `json:"copies,omitempty"`

	workspace string
	// present is the Object as this run has found it; nil if the consumer no longer has it.
	present *unstructured.Unstructured
}

func (o *order) String() string {
	return fmt.Sprintf("%s %s in workspace %s", o.Object.GetKind(), qualified(o.Key.Namespace, o.Key.Name), o.workspace)
}

// at is where the consumer has the object, and later the instance.
func (o *order) at() location {
	return location{v1alpha1.TargetConsumer, o.Resource, o.Key.Namespace, o.Key.Name}
}

func (o *order) isDamaged() bool {
	if o == nil || o.Object == nil || o.Instance == nil || slices.Contains(slices.Collect(maps.Values(o.Handed)), nil) {
		return true
	}
	return o.Main != "" && (o.Handover == nil || o.Handed[o.Main] == nil)
}

func (s *orders) has(wanted phase) bool {
	return slices.ContainsFunc(s.Orders, func(o *order) bool { return o.Phase == wanted })
}

func (s *orders) nameOf(cluster logicalcluster.Name) string {
	if path := s.Paths[cluster]; path != "" {
		return fmt.Sprintf("%s (%s)", path, cluster)
	}
	return cluster.String()
}

// throughOld is the key with which the old export reaches an order's workspace.
func (s *orders) throughOld(o *order) v1alpha1.InstanceKey {
	key := o.Key
	key.Export = s.Export
	return key
}

func (s *orders) identify() (logicalcluster.Name, bool) {
	return s.Workspace, s.Format == ordersFormat && s.Paths != nil && !slices.ContainsFunc(s.Orders, (*order).isDamaged)
}

func loadOrders(file string, workspace logicalcluster.Name, host types.UID) (*orders, error) {
	s := &orders{}
	switch err := readDocument(file, workspace, s); {
	case errors.Is(err, fs.ErrNotExist), err == nil && len(s.Orders) == 0:
		return &orders{Format: ordersFormat, Workspace: workspace, Host: host, Paths: map[logicalcluster.Name]string{}}, nil
	case err != nil:
		return nil, err
	case s.Host != host:
		return nil, fmt.Errorf("%s is for the cluster %s, but --host-kubeconfig leads to %s", file, s.Host, host)
	}
	return s, nil
}
