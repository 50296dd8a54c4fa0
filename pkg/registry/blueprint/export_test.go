package blueprint

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

// Summaries are those of the export's last count. An instance that was decoded again has another one.
func (r *Reconciler) Summaries(export v1alpha1.ExportKey) []*instanceSummary {
	value, _ := r.summaries.byExport.Load(export)
	summaries, _ := value.([]*instanceSummary)
	return summaries
}
