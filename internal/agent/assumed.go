package agent

import (
	"slices"
	"time"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// clockSkew is how far the clock of krop connect may be ahead of the cluster's.
const clockSkew = 10 * time.Minute

var unasked = api.Problem{Reason: api.ReasonNotBound, Message: "this ClusterBinding is ignored, since only some namespaces were connected before: " +
	"run krop connect again with --namespaces or --all-namespaces"}

// widensUnasked says whether krop connect has assumed all namespaces, and the cluster shows that it had only Bindings until then.
func widensUnasked(binding api.Binding, all []api.Binding) bool {
	since, err := time.Parse(time.RFC3339, binding.Annotations[api.AnnotationAssumedSince])
	if err != nil || binding.Namespace != "" || binding.CreationTimestamp.Add(clockSkew).Before(since) {
		return false
	}
	return slices.ContainsFunc(all, func(other api.Binding) bool {
		return other.Namespace != "" && other.Name == binding.Name && !binding.CreationTimestamp.Before(&other.CreationTimestamp)
	})
}
