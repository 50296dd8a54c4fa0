package readiness

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

const managed = "s3.aws.upbound.io/v1beta1 Bucket"

var (
	isReady  = statusWith("Ready=True")
	wasReady = statusWith("Ready=True, observedGeneration: 1")
)

func healthyPostgres(status string) string {
	return "spec: {instances: 2, imageName: new}, status: {" + conditions("Ready=True") + ", " + status + "}"
}

func route(parents ...string) string {
	return "spec: {parentRefs: [{name: a}]}, status: {parents: [{" + strings.Join(parents, "}, {") + "}]}"
}

const awaitsPromotion = "status: {message: waiting for the cluster to become primary}"

// knownCases has the fields of objects, by their kind and their level.
var knownCases = map[string]map[Level][]string{
	"postgresql.cnpg.io/v1 Cluster": {
		Ready: {
			isReady, healthyPostgres("instances: 2, readyInstances: 2, image: new"),
			"metadata: {annotations: {cnpg.io/hibernation: 'on'}}, " + healthyPostgres("instances: 2"),
		},
		NotReady: {
			"", statusWith("Ready=False"), healthyPostgres("instances: 2"), healthyPostgres("instances: 1, readyInstances: 1"),
			healthyPostgres("instances: 2, readyInstances: 2, image: old"),
		},
	},
	"postgresql.cnpg.io/v1 Database": {
		Ready: {"status: {applied: true, observedGeneration: 2}", awaitsPromotion},
		NotReady: {
			"", "status: {}", "status: {applied: false, message: no owner}", "status: {applied: true, observedGeneration: 1}",
			"status: {message: the cluster has no primary yet}",
		},
	},
	"postgresql.cnpg.io/v1 DatabaseRole": {Ready: {"status: {applied: true}", awaitsPromotion}, NotReady: {"", "status: {applied: false, message: taken}"}},
	"postgresql.cnpg.io/v1 Publication":  {Ready: {"status: {applied: true}"}, NotReady: {"", "status: {applied: false}"}},
	"postgresql.cnpg.io/v1 Subscription": {Ready: {"status: {applied: true}"}, NotReady: {"", "status: {applied: false}"}},
	"cert-manager.io/v1 Certificate":     {Ready: {isReady, statusWith("Ready=True", "Issuing=True")}, NotReady: {"", wasReady, statusWith("Issuing=True")}},
	"helm.toolkit.fluxcd.io/v2 HelmRelease": {
		Ready:    {isReady, "spec: {suspend: true}, status: {observedGeneration: 1, " + conditions("Ready=True") + "}"},
		NotReady: {"", wasReady, "spec: {suspend: true}, status: {observedGeneration: -1}", statusWith("Ready=True", "Reconciling=True")},
		Failed:   {statusWith("Ready=False", "Stalled=True")},
	},
	"source.toolkit.fluxcd.io/v1 HelmRepository":   {NotReady: {"spec: {}"}, Unchecked: {"spec: {type: oci}"}},
	"notification.toolkit.fluxcd.io/v1beta3 Alert": {Ready: {""}},
	"kafka.strimzi.io/v1 KafkaUser": {
		Ready: {statusWith("Warning=True", "Ready=True")}, NotReady: {"", statusWith("NotReady=True")}, Unchecked: {statusWith("ReconciliationPaused=True"), statusWith("Unmanaged=True")},
	},
	"kafka.strimzi.io/v1 KafkaNodePool":        {Ready: {"status: {replicas: 3}"}, NotReady: {""}},
	"gateway.networking.k8s.io/v1 ListenerSet": {Ready: {statusWith("Accepted=True", "Programmed=True")}, NotReady: {statusWith("Accepted=False")}},
	"rabbitmq.com/v1beta1 RabbitmqCluster": {
		Ready: {
			statusWith("AllReplicasReady=True", "ClusterAvailable=True", "NoWarnings=False"),
			"metadata: {labels: {rabbitmq.com/pauseReconciliation: 'true'}}, status: {observedGeneration: 1, " +
				conditions("AllReplicasReady=True", "ClusterAvailable=True") + "}",
		},
		NotReady: {
			"", statusWith("AllReplicasReady=False", "ClusterAvailable=True"),
			statusWith("AllReplicasReady=True", "ClusterAvailable=True", "ReconcileSuccess=False"),
		},
		Unchecked: {"spec: {replicas: 0}, " + statusWith("AllReplicasReady=False")},
	},
	"rabbitmq.com/v1beta1 Queue":                {Ready: {isReady}, NotReady: {""}},
	"gateway.networking.k8s.io/v1 GatewayClass": {Ready: {statusWith("Accepted=True")}, NotReady: {statusWith("Accepted=Unknown")}},
	"gateway.networking.k8s.io/v1 Gateway": {
		Ready:    {statusWith("Accepted=True", "Programmed=True")},
		NotReady: {statusWith("Accepted=True", "Programmed=False"), statusWith("Accepted=False", "Programmed=True")},
	},
	"gateway.networking.k8s.io/v1 HTTPRoute": {
		Ready: {
			route(conditions("Accepted=True", "ResolvedRefs=True")),
			route(conditions("Accepted=False, observedGeneration: 1"), conditions("Accepted=True, observedGeneration: 2")),
		},
		NotReady: {
			route(), route(conditions("Accepted=True", "ResolvedRefs=False")), route(conditions("Accepted=True, observedGeneration: 1")),
			route(conditions("Accepted=True"), conditions("Accepted=False")), "",
			route(conditions("Accepted=True", "ResolvedRefs=True", "PartiallyInvalid=True")),
		},
	},
	"s3.services.k8s.aws/v1alpha1 Bucket": {
		Ready:    {statusWith("ACK.ResourceSynced=True", "ACK.Terminal=False")},
		NotReady: {"", statusWith("ACK.ResourceSynced=False"), statusWith("ACK.ResourceSynced=True", "ACK.Recoverable=True")},
		Failed:   {statusWith("ACK.Terminal=True"), statusWith("ACK.ResourceSynced=True", "ACK.Terminal=True")},
	},
	"storage.cnrm.cloud.google.com/v1beta1 StorageBucket": {Ready: {isReady}, NotReady: {""}},
	"batch.azure.com/v1api20210101 BatchAccount":          {Ready: {isReady}, NotReady: {"", statusWith("Ready=False, severity: Warning")}},
	"batch.azure.com/v20240701 BatchAccount":              {Failed: {statusWith("Ready=False, severity: Error")}},
	"tenancy.kcp.io/v1alpha1 Workspace":                   {Ready: {"status: {phase: Ready}"}, NotReady: {"", "status: {phase: Scheduling}"}},
	managed: {
		Ready: {
			isReady, statusWith("Ready=True", "Synced=False"), "spec: {managementPolicies: []}, " + wasReady,
			"metadata: {annotations: {crossplane.io/paused: 'true'}}, " + wasReady,
		},
		NotReady: {"", wasReady, statusWith("Synced=False")},
	},

	// These are close to a row, which would wait for them forever.
	"core.cnrm.cloud.google.com/v1beta1 ConfigConnectorContext": {Unchecked: {""}},
	"karpenter.azure.com/v1beta1 AKSNodeClass":                  {Unchecked: {""}},
	"services.k8s.aws/v1alpha1 FieldExport":                     {Unchecked: {""}},

	"customize.core.cnrm.cloud.google.com/v1beta1 ControllerResource": {Unchecked: {""}},
}

func TestEachKnownKindIsReadAsItsOperatorMeansIt(t *testing.T) {
	tested := map[string]bool{}
	categories := map[string][]string{managed: {"crossplane", "managed"}}
	for kind, levels := range knownCases {
		row := knownkinds.Find(objectOf(t, kind, "").GroupVersionKind(), categories[kind]...)
		if row != nil {
			tested[row.Name] = true
		}
		for want, cases := range levels {
			for _, fields := range cases {
				if got := Of(Input{Object: objectOf(t, kind, fields), Known: row}); got.Level != want {
					t.Errorf("%s with %s: got %+v, want level %d", kind, fields, got, want)
				}
			}
		}
	}
	for _, row := range knownkinds.All() {
		lacksCases := row.Readiness != nil && !tested[row.Name]
		if lacksCases || !strings.HasPrefix(row.Source, "https://") {
			t.Errorf("the row %q needs cases, a source, and a name of its own", row.Name)
		}
		delete(tested, row.Name)
	}
}
