package orphan

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
)

func TestAQuestionFindsOnlyTheRecordsThatItIsAbout(t *testing.T) {
	ledger := NewLedger()
	ours, theirs := v1alpha1.ExportKey{Cluster: "one", Name: "apps"}, v1alpha1.ExportKey{Cluster: "two", Name: "apps"}
	record := func(export v1alpha1.ExportKey, consumer string, target v1alpha1.Target, cause v1alpha1.Cause) {
		spec, uid := Of(export, "apps"), types.UID(export.String()+consumer)
		spec.Cause, spec.Instance = cause, &v1alpha1.OrphanInstance{Cluster: consumer, UID: uid}
		spec.Child = &v1alpha1.OrphanChild{Target: target, APIVersion: "v1", Resource: "persistentvolumeclaims", Namespace: consumer, Name: "data", StatefulSet: "db", UID: uid}
		if target == v1alpha1.TargetConsumer {
			spec.Kept = v1alpha1.KeptConsumer
		}
		ledger.set(IDOf(spec), &v1alpha1.Orphan{Spec: spec})
	}
	record(theirs, "shop", v1alpha1.TargetProvider, v1alpha1.CauseInstanceAbsent)
	record(ours, "bank", v1alpha1.TargetProvider, v1alpha1.CauseStatefulSetDeleted)
	record(ours, "mill", v1alpha1.TargetConsumer, v1alpha1.CauseInstanceAbsent)

	type answers struct{ unlisted, reports, claims, inNamespace int }
	for _, step := range []struct { // each replaces the record of the one before
		target v1alpha1.Target
		cause  v1alpha1.Cause
		want   answers
	}{
		{v1alpha1.TargetProvider, v1alpha1.CauseInstanceAbsent, answers{unlisted: 1, inNamespace: 1}},
		{v1alpha1.TargetProvider, v1alpha1.CauseStatefulSetDeleted, answers{unlisted: 1, claims: 1, inNamespace: 1}},
		{v1alpha1.TargetConsumer, v1alpha1.CauseInstanceAbsent, answers{reports: 1}},
		{v1alpha1.TargetProvider, v1alpha1.CauseRevisionChanged, answers{inNamespace: 1}},
	} {
		record(ours, "shop", step.target, step.cause)
		statefulSet := v1alpha1.ObjectKey{Target: v1alpha1.TargetProvider, GroupResource: workloads.StatefulSets.GroupResource(), Namespace: "shop", Name: "db"}
		got := answers{unlisted: len(ledger.Unlisted(ours, "shop")), reports: len(ledger.Reports(ours, "shop")), claims: len(ledger.ClaimsOf(statefulSet))}
		namespace := deletion.Place{Workspace: ours.Cluster, GroupResource: schema.GroupResource{Resource: "namespaces"}, Name: "shop"}
		ledger.AnyIn(namespace, func(v1alpha1.OrphanSpec) bool { got.inNamespace++; return false })
		if got != step.want {
			t.Errorf("%s, %s: %+v, want %+v", step.target, step.cause, got, step.want)
		}
	}
	if found := ledger.OfExports(func(export v1alpha1.ExportKey) bool { return export == ours }); len(found) != 3 {
		t.Errorf("the export has %d records, want 3", len(found))
	}
	for _, spec := range ledger.All() {
		ledger.set(IDOf(spec), nil)
	}
	if x := ledger.indexes; len(x.byExport)+len(x.byInstance)+len(x.unlisted)+len(x.reports)+len(x.byContainer)+len(x.byStatefulSet) > 0 {
		t.Errorf("an empty ledger keeps %+v", x)
	}
}
