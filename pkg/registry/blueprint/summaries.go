package blueprint

import (
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// instanceSummary is what a blueprint's status needs of one version of an instance. It is never changed.
type instanceSummary struct {
	rollout.Instance
	resourceVersion      string
	notReady             *v1alpha1.NotReadyInstance
	notices              []v1alpha1.NotReadyInstance
	hasFailed, isDeleted bool
}

func summaryOf(instance *unstructured.Unstructured) *instanceSummary {
	composition, _ := engine.CompositionOf(instance) // krop has written it
	choice, _ := rollout.ChoiceOf(instance.GetAnnotations())
	return &instanceSummary{
		Instance: rollout.Instance{
			UID: instance.GetUID(), Consumer: logicalcluster.From(instance), Name: describeInstance(instance), Choice: choice, Composition: composition,
			Health: healthOf(instance, composition), Reason: readyMessage(instance),
			Place:  rollout.Place{Root: rollout.RootOf(instance)},
			Paused: v1alpha1.PausedBy(instance) != "" || engine.IsOrphaned(instance) || deletion.IsHeld(instance),
		},
		resourceVersion: instance.GetResourceVersion(), notReady: rollout.NotReadyOf(instance), notices: rollout.NoticesOf(instance),
		hasFailed: engine.HasFailed(instance), isDeleted: instance.GetDeletionTimestamp() != nil,
	}
}

// summariesOf decodes only the instances that have changed since the earlier summaries.
func summariesOf(instances []unstructured.Unstructured, earlier ...*instanceSummary) []*instanceSummary {
	known := make(map[types.UID]*instanceSummary, len(earlier))
	for _, summary := range earlier {
		known[summary.UID] = summary
	}
	summaries := make([]*instanceSummary, len(instances))
	for i := range instances {
		summary := known[instances[i].GetUID()]
		if summary == nil || summary.resourceVersion != instances[i].GetResourceVersion() {
			summary = summaryOf(&instances[i])
		}
		summaries[i] = summary
	}
	return summaries
}

// summaryCache has the summaries of each export's last count. Safe for concurrent use.
type summaryCache struct{ byExport sync.Map }

func (c *summaryCache) update(export v1alpha1.ExportKey, instances []unstructured.Unstructured) []*instanceSummary {
	value, _ := c.byExport.Load(export)
	earlier, _ := value.([]*instanceSummary)
	summaries := summariesOf(instances, earlier...)
	c.byExport.Store(export, summaries)
	return summaries
}

func (c *summaryCache) forget(export v1alpha1.ExportKey) { c.byExport.Delete(export) }
