package v1alpha1

import "k8s.io/apimachinery/pkg/runtime/schema"

// Events are copied from the workspace to the cluster.
var Events = schema.GroupVersionResource{Version: "v1", Resource: "events"}

// ReasonAcceptedWithWarning is that of an event: the workspace has answered a write of the agent with a warning.
const ReasonAcceptedWithWarning Reason = "AcceptedWithWarning"
