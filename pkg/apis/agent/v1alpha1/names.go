package v1alpha1

import (
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// The agent's own resources.
var (
	Connections     = krop.GroupVersion.WithResource("connections")
	ClusterBindings = krop.GroupVersion.WithResource("clusterbindings")
	Bindings        = krop.GroupVersion.WithResource("bindings")
)

// Resources that the agent uses.
var (
	Secrets         = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	ConfigMaps      = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	Namespaces      = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}
	Definitions     = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}
	Leases          = schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}
	LogicalClusters = schema.GroupVersionResource{Group: "core.kcp.io", Version: "v1alpha1", Resource: "logicalclusters"}
)

const (
	// Name is that of the agent's ServiceAccount, Lease, webhook configuration and field manager, and of its default namespace.
	Name = "krop-agent"
	// LogicalCluster is the object whose UID identifies a workspace.
	LogicalCluster = "cluster"
	// KubeconfigKey is the default key of a Connection's Secret.
	KubeconfigKey = "kubeconfig"
	// LeaseDuration is how long the replicas wait for a leader that doesn't renew its Lease.
	LeaseDuration = 15 * time.Second
)

// Marks that the agent reads and writes. They don't have krop's own prefix, which a workspace reserves for krop.
const (
	// Prefix begins them.
	Prefix = "agent.krop.opendefense.cloud/"
	// Finalizer holds an instance in the cluster until it is gone from the workspace.
	Finalizer = Prefix + "sync"
	// AnnotationConnection, on a CustomResourceDefinition, says that the agent manages it, and for which Connection.
	AnnotationConnection = Prefix + "connection"
	// AnnotationHash is the hash of what the agent has last written to an object.
	AnnotationHash = Prefix + "hash"
	// AnnotationConflict, on an instance in the cluster, says that the workspace has another one of this name. Its value is the reason.
	AnnotationConflict = Prefix + "conflict"
	// AnnotationCascade, on a deleted instance in the cluster, records the finalizer that --cascade has given it. The chart reads it too.
	AnnotationCascade = Prefix + "cascade"
	// AnnotationDeletionPolicy, on an instance in the cluster, keeps the one in the workspace if its value is Orphan.
	AnnotationDeletionPolicy = Prefix + "deletion-policy"
	// AnnotationCopiedKeys, on a copy of a Secret or a ConfigMap, lists the labels and annotations that it has from its source.
	AnnotationCopiedKeys = Prefix + "copied-keys"
	// LabelCopyOf, on a Secret or ConfigMap in the cluster, is the UID of the instance there that it was copied for.
	LabelCopyOf = Prefix + "instance-uid"
	// LabelCopies, on a namespace of the cluster, says with true or false whether it gets the copies of cluster-scoped instances.
	LabelCopies = Prefix + "copies"
)

// kube-bind's marks mean the same here, so that a cluster can change from its konnector to the agent.
const (
	// KubeBindPrefix begins them.
	KubeBindPrefix = "core.kbind.io/"
	// AnnotationClusterUID, on an object in the workspace, is the UID of the namespace kube-system of the cluster that owns it.
	AnnotationClusterUID = wire.AnnotationClusterUID
	// AnnotationObjectUID, on an instance in the workspace, is the UID of the instance in that cluster.
	AnnotationObjectUID = KubeBindPrefix + "consumer-object-uid"
	// AnnotationKubeBindDeletionPolicy is AnnotationDeletionPolicy.
	AnnotationKubeBindDeletionPolicy = KubeBindPrefix + "deletion-policy"
)

// NotSynced begins the message of an instance's conditions if they are the agent's, and not krop's.
const NotSynced = "not synced: "

// Reason is that of a condition or an event.
type Reason string

// Reasons of Connections.
const (
	ReasonConnected         Reason = "Connected"
	ReasonInvalidKubeconfig Reason = "InvalidKubeconfig"
	ReasonUnauthorized      Reason = "Unauthorized"
	ReasonUnreachable       Reason = "Unreachable"
	ReasonOtherWorkspace    Reason = "OtherWorkspace"
	ReasonAgentStopped      Reason = "AgentStopped"
)

// Reasons of bindings. Instances repeat most of them.
const (
	ReasonSyncing           Reason = "Syncing"
	ReasonNotConnected      Reason = "NotConnected"
	ReasonNotServed         Reason = "NotServed"
	ReasonForeignDefinition Reason = "ForeignDefinition"
	ReasonForbidden         Reason = "Forbidden"
	ReasonSyncFailed        Reason = "SyncFailed"
)

// Reasons of instances.
const (
	ReasonNotBound            Reason = "NotBound"
	ReasonRejected            Reason = "Rejected"
	ReasonForeignObjectExists Reason = "ForeignObjectExists"
	ReasonOwnedByAnother      Reason = "OwnedByAnother"
	ReasonCopyFailed          Reason = "CopyFailed"
	ReasonDeletionRejected    Reason = "DeletionRejected"
	// ReasonRecreated is that of an event only.
	ReasonRecreated Reason = "Recreated"
)

// Problem is an error that becomes a condition. The zero value means that there is none.
type Problem struct {
	Reason  Reason
	Message string
}

// Problemf returns a Problem as an error.
func Problemf(reason Reason, format string, args ...any) error {
	return Problem{reason, fmt.Sprintf(format, args...)}
}

// Error returns the message.
func (p Problem) Error() string { return p.Message }

// Exists is false for the zero value.
func (p Problem) Exists() bool { return p.Reason != "" }

// IsProblem says whether the error has a reason already.
func IsProblem(err error) bool { return errors.As(err, &Problem{}) }

// ProblemOf returns the Problem that an error is, or else one with this reason. It is the zero value for nil.
func ProblemOf(err error, otherwise Reason) (problem Problem) {
	if err == nil || errors.As(err, &problem) {
		return problem
	}
	return Problem{otherwise, err.Error()}
}
