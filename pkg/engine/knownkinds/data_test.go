package knownkinds

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestWhatEachRowSaysOfData(t *testing.T) {
	const managed = "Bucket.v1.s3.example.org"
	tested := map[string]bool{}
	for want, kinds := range map[string][]string{
		"held": {
			"Cluster.v1.postgresql.cnpg.io", "Database.v1.postgresql.cnpg.io", "HelmRelease.v2.helm.toolkit.fluxcd.io", "KafkaTopic.v1.kafka.strimzi.io",
			"RabbitmqCluster.v1beta1.rabbitmq.com", "Queue.v1beta1.rabbitmq.com", "Bucket.v1alpha1.s3.services.k8s.aws", "Workspace.v1alpha1.tenancy.kcp.io",
			"SQLInstance.v1beta1.sql.cnrm.cloud.google.com", "StorageAccount.v1api20230101.storage.azure.com", managed,
			"DatabaseRole.v1.postgresql.cnpg.io", "KafkaNodePool.v1.kafka.strimzi.io",
		},
		"none": {
			"Certificate.v1.cert-manager.io", "Alert.v1beta3.notification.toolkit.fluxcd.io", "HTTPRoute.v1.gateway.networking.k8s.io",
			"ServiceMonitor.v1.monitoring.coreos.com",
		},
		"needed": {"ProviderConfig.v1.sql.example.com", "ClusterProviderConfig.v1.sql.m.example.com"},
		"":       {"Prometheus.v1.monitoring.coreos.com", "KafkaUser.v1.kafka.strimzi.io", "Gateway.v1.gateway.networking.k8s.io", "Cluster.v1.example.org"},
	} {
		for _, name := range kinds {
			kind, _ := schema.ParseKindArg(name)
			categories := map[string][]string{managed: {"managed"}}[name]
			for answer, holds := range map[string]bool{"held": HoldsData(*kind, categories...), "none": HoldsNoData(*kind), "needed": IsNeededByManaged(*kind)} {
				if holds != (answer == want) {
					t.Errorf("%s: %s is %t", name, answer, holds)
				}
			}
			for _, row := range All() {
				if want != "" && row.matches(*kind, categories) {
					tested[row.Name] = true
				}
			}
		}
	}
	for _, row := range All() {
		if len(row.Data.Held)+len(row.Data.None)+len(row.Data.NeededByManaged) > 0 && !tested[row.Name] {
			t.Errorf("the row %q needs a case", row.Name)
		}
	}
}
