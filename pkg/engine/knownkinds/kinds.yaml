# What krop knows about other projects' kinds. The type Row describes the fields. For readiness, the first row that matches counts.
# Each row needs cases in ../readiness/knownkinds_test.go and data_test.go, and for unique in pkg/compose/reservation/names_test.go.
# Rows also apply to instances that exist, so they must pass every healthy object.
# make update-reference generates docs/reference/known-kinds.md from this file.

- name: CloudNativePG clusters
  source: https://github.com/cloudnative-pg/cloudnative-pg/blob/v1.30.2/pkg/resources/status/transactions.go
  group: postgresql.cnpg.io
  kinds: [Cluster]
  data: {held: [Cluster]}
  readiness:
    conditions: [Ready]
    # Ready only repeats the phase, which can stay healthy through an outage. The operator omits counters that are 0, and reports no generation.
    checks:
    - rule: "!has(status.instances) || status.readyInstances >= spec.?instances.orValue(1)"
      otherwise: not all instances are ready
    - rule: "!has(spec.imageName) || !has(status.image) || status.image == spec.imageName"
      otherwise: the new image is not in use
    skippedWhen: metadata.annotations["cnpg.io/hibernation"] == "on"

- name: CloudNativePG databases
  source: https://github.com/cloudnative-pg/cloudnative-pg/blob/v1.30.2/api/v1/database_types.go
  group: postgresql.cnpg.io
  kinds: [Database]
  data: {held: [Database]}
  readiness: &appliedInPostgres
    # On a replica cluster, the operator leaves applied unset, and says in the message that it waits for a promotion. Other
    # messages say that the object does not exist yet.
    checks:
    - rule: status.?applied.orValue(status.?message.orValue("").contains("to become primary"))
      otherwise: the operator has not applied it
  unique:
    names:
    # The operator takes over a database that exists, and changes its owner.
    - {kinds: [Database], fields: [spec.name], ofData: true}
    within: &inPostgresCluster
      cluster: {reference: spec.cluster.name}
    keptWhen: spec.databaseReclaimPolicy == "retain"
    deletedWhen: spec.databaseReclaimPolicy == "delete"
    keptBy: {field: spec.databaseReclaimPolicy, value: retain}

- name: CloudNativePG roles
  source: https://github.com/cloudnative-pg/cloudnative-pg/blob/v1.30.2/api/v1/databaserole_types.go
  group: postgresql.cnpg.io
  kinds: [DatabaseRole]
  data: {held: [DatabaseRole]}
  readiness: *appliedInPostgres
  unique:
    names:
    # The operator takes over a role that exists, and sets its password. With the role go the databases that it owns.
    - {kinds: [DatabaseRole], fields: [spec.name], ofData: true, keyedByField: true}
    within: *inPostgresCluster
    keptWhen: spec.databaseRoleReclaimPolicy == "retain"
    deletedWhen: spec.databaseRoleReclaimPolicy == "delete"
    keptBy: {field: spec.databaseRoleReclaimPolicy, value: retain}

# Publications and subscriptions are inside a database, so only the names that an author lists are reserved.
- name: CloudNativePG publications
  source: https://github.com/cloudnative-pg/cloudnative-pg/blob/v1.30.2/api/v1/publication_types.go
  group: postgresql.cnpg.io
  kinds: [Publication]
  readiness: *appliedInPostgres
  unique:
    within: *inPostgresCluster
    keptWhen: spec.publicationReclaimPolicy == "retain"
    deletedWhen: spec.publicationReclaimPolicy == "delete"
    keptBy: {field: spec.publicationReclaimPolicy, value: retain}

- name: CloudNativePG subscriptions
  source: https://github.com/cloudnative-pg/cloudnative-pg/blob/v1.30.2/api/v1/subscription_types.go
  group: postgresql.cnpg.io
  kinds: [Subscription]
  readiness: *appliedInPostgres
  unique:
    within: *inPostgresCluster
    keptWhen: spec.subscriptionReclaimPolicy == "retain"
    deletedWhen: spec.subscriptionReclaimPolicy == "delete"
    keptBy: {field: spec.subscriptionReclaimPolicy, value: retain}

- name: cert-manager
  source: https://github.com/cert-manager/cert-manager/tree/v1.20.0/pkg/apis/certmanager/v1
  group: cert-manager.io
  kinds: [Certificate, CertificateRequest, ClusterIssuer, Issuer]
  data: {none: ["*"]}
  readiness:
    conditions: [Ready]

- name: Flux
  source: https://github.com/fluxcd/flux2/blob/main/cmd/flux/readiness.go
  group: "*.toolkit.fluxcd.io"
  kinds: [Bucket, GitRepository, HelmChart, HelmRelease, HelmRepository, ImagePolicy, ImageRepository, ImageUpdateAutomation, Kustomization, OCIRepository, Receiver]
  data: {held: [HelmRelease, Kustomization]}
  readiness:
    conditions: [Ready]
    suspendedWhen: spec.suspend
    skippedWhen: kind == "HelmRepository" && spec.type == "oci"

- name: Flux Helm releases
  source: https://github.com/fluxcd/helm-controller/blob/v1.6.3/internal/action/verify.go
  group: helm.toolkit.fluxcd.io
  kinds: [HelmRelease]
  release:
    resource: helmreleases
    nameLabel: helm.toolkit.fluxcd.io/name
    namespaceLabel: helm.toolkit.fluxcd.io/namespace
    target: spec.targetNamespace
    elsewhereWhen: has(spec.kubeConfig)
    identityFields: [spec.targetNamespace, spec.storageNamespace, spec.releaseName, spec.chart.spec.chart, spec.chart.spec.url, spec.chartRef.name]
    identity:
    - of: target namespace
      value: 'spec.?targetNamespace.orValue("") != "" ? spec.targetNamespace : metadata.namespace'
    - of: storage namespace
      value: 'spec.?storageNamespace.orValue("") != "" ? spec.storageNamespace : metadata.namespace'
    - of: release name
      value: 'spec.?releaseName.orValue("") != "" ? spec.releaseName : spec.?targetNamespace.orValue("") != "" ? spec.targetNamespace + "-" + metadata.name : metadata.name'
    # The chart's name is in its files. It is usually the last part of its path or address, except in the name of an archive.
    - of: chart
      value: 'spec.chart.spec.?chart.orValue(spec.chart.spec.?url.orValue("")).split("/").filter(part, part != "" && !part.endsWith(".tgz")).last().orValue("")'
      harmlessWhen: &inPlace spec.upgrade.chartNameChangeStrategy == "InPlaceUpdate"
    - of: chart's source
      value: spec.chartRef.name
      harmlessWhen: *inPlace
    source:
      when: has(spec.chartRef) && spec.?upgrade.?chartNameChangeStrategy.orValue("") != "InPlaceUpdate"
      group: source.toolkit.fluxcd.io
      kinds: [HelmChart, OCIRepository]
      identityFields: [spec.chart, spec.url]
      identity:
      - of: chart
        value: 'spec.?chart.orValue(spec.?url.orValue("")).split("/").filter(part, part != "" && !part.endsWith(".tgz")).last().orValue("")'
      repair: set spec.upgrade.chartNameChangeStrategy to InPlaceUpdate
    name:
      field: spec.releaseName
      otherwise: [spec.targetNamespace, metadata.name]
      harmlessWhen: spec.install.disableTakeOwnership && spec.upgrade.disableTakeOwnership
      repair: set spec.install.disableTakeOwnership and spec.upgrade.disableTakeOwnership to true

- name: Flux Kustomizations
  source: https://github.com/fluxcd/kustomize-controller/blob/v1.9.4/internal/controller/kustomization_controller.go
  group: kustomize.toolkit.fluxcd.io
  kinds: [Kustomization]
  release:
    resource: kustomizations
    nameLabel: kustomize.toolkit.fluxcd.io/name
    namespaceLabel: kustomize.toolkit.fluxcd.io/namespace
    target: spec.targetNamespace
    elsewhereWhen: has(spec.kubeConfig)
    identityFields: [spec.targetNamespace, spec.namePrefix, spec.nameSuffix]
    identity:
    - of: target namespace
      value: 'spec.?targetNamespace.orValue("") != "" ? spec.targetNamespace : "(none)"'
      harmlessWhen: &unpruned spec.prune == false
    - of: name prefix
      value: 'spec.?namePrefix.orValue("") != "" ? spec.namePrefix : "(none)"'
      harmlessWhen: *unpruned
    - of: name suffix
      value: 'spec.?nameSuffix.orValue("") != "" ? spec.nameSuffix : "(none)"'
      harmlessWhen: *unpruned

- name: Flux notifications
  source: https://github.com/fluxcd/flux2/tree/main/cmd/flux
  group: notification.toolkit.fluxcd.io
  kinds: [Alert, Provider]
  data: {none: ["*"]}
  readiness:
    suspendedWhen: spec.suspend

- name: Strimzi
  source: https://github.com/strimzi/strimzi-kafka-operator/blob/main/operator-common/src/main/java/io/strimzi/operator/common/model/StatusUtils.java
  group: kafka.strimzi.io
  kinds: [Kafka, KafkaBridge, KafkaConnect, KafkaConnector, KafkaMirrorMaker2, KafkaTopic, KafkaUser]
  data: {held: [Kafka, KafkaTopic]}
  readiness:
    conditions: [Ready]
    troubles: [NotReady=True]
    skippedWhen: status.conditions.exists(c, c.type in ["ReconciliationPaused", "Unmanaged"] && c.status == "True")
  unique:
    names:
    - kinds: [KafkaTopic]
      fields: [spec.topicName, metadata.name]
      of: Kafka topic
      alsoIn: [kafkausers.v1.kafka.strimzi.io]
      evenHashed: true
      ofData: true
    - kinds: [KafkaUser]
      fields: [metadata.name]
    # An ACL reserves its topic, or it would open one that another consumer creates later.
    - kinds: [KafkaUser]
      fields: ["spec.authorization.acls[*].resource.name"]
      of: Kafka topic
      alsoIn: [kafkatopics.v1.kafka.strimzi.io]
      onlyBeside: type=topic
      prefixBeside: patternType=prefix
      wildcards: true
    - {kinds: [KafkaUser], fields: ["spec.authorization.acls[*].resource.name"], of: Kafka group, onlyBeside: type=group}
    - {kinds: [KafkaUser], fields: ["spec.authorization.acls[*].resource.name"], of: Kafka transaction, onlyBeside: type=transactionalId}
    within:
      # The operators of a cluster watch one namespace.
      cluster: {reference: 'metadata.labels["strimzi.io/cluster"]'}
    keptWhen: metadata.annotations["strimzi.io/managed"] == "false"
    deletedWhen: metadata.?annotations[?"strimzi.io/pause-reconciliation"].orValue("") != "true"
    keptBy: {field: 'metadata.annotations["strimzi.io/managed"]', value: "false"}

- name: Strimzi node pools
  source: https://github.com/strimzi/strimzi-kafka-operator/blob/main/cluster-operator/src/main/java/io/strimzi/operator/cluster/model/KafkaPool.java
  group: kafka.strimzi.io
  kinds: [KafkaNodePool]
  data: {held: [KafkaNodePool]}
  readiness:
    # Its conditions are only warnings. The Kafka says whether the nodes run.
    checks:
    - rule: has(status.replicas)
      otherwise: no Kafka has taken its nodes yet

- name: RabbitMQ clusters
  source: https://github.com/rabbitmq/cluster-operator/tree/main/internal/status
  group: rabbitmq.com
  kinds: [RabbitmqCluster]
  data: {held: [RabbitmqCluster]}
  readiness:
    conditions: [AllReplicasReady, ClusterAvailable]
    troubles: [ReconcileSuccess=False]
    suspendedWhen: metadata.labels["rabbitmq.com/pauseReconciliation"] == "true"
    skippedWhen: spec.replicas == 0

- name: RabbitMQ topology
  source: https://github.com/rabbitmq/messaging-topology-operator/blob/main/api/v1beta1/conditions.go
  group: rabbitmq.com
  kinds: [Binding, Exchange, Federation, OperatorPolicy, Permission, Policy, Queue, SchemaReplication, Shovel, SuperStream, TopicPermission, User, Vhost]
  data: {held: [Queue, SuperStream, Vhost]}
  readiness:
    conditions: [Ready]
  unique:
    names:
    - {kinds: [Federation, OperatorPolicy, Policy, Shovel], fields: [spec.name]}
    - {kinds: [Exchange], fields: [spec.name], of: Exchange.rabbitmq.com, alsoIn: [superstreams.v1alpha1.rabbitmq.com]}
    - {kinds: [Queue, SuperStream], fields: [spec.name], ofData: true}
    # The operator names a super stream's exchange and its partitions after the object, whatever spec.name says.
    - {kinds: [SuperStream], fields: [metadata.name], of: Exchange.rabbitmq.com, alsoIn: [exchanges.v1beta1.rabbitmq.com], ofData: true}
    - {kinds: [Vhost], fields: [spec.name], ofData: true, across: [vhost]}
    # A User's own name is random, or in a Secret.
    - kinds: [Permission, TopicPermission]
      fields: [spec.user]
      of: RabbitMQ user
      alsoIn: [permissions.v1beta1.rabbitmq.com, topicpermissions.v1beta1.rabbitmq.com]
      across: [vhost]
    within:
      # Secrets in two namespaces may lead to one broker, so only the name counts.
      cluster: {value: [spec.rabbitmqClusterReference.connectionSecret.name], reference: spec.rabbitmqClusterReference.name}
      vhost: {value: [spec.vhost], default: /}
    keptWhen: spec.deletionPolicy == "retain"
    deletedWhen: "true"
    keptBy: {field: spec.deletionPolicy, value: retain}

- name: Gateway API classes
  source: https://github.com/kubernetes-sigs/gateway-api/blob/main/apis/v1/gatewayclass_types.go
  group: gateway.networking.k8s.io
  kinds: [GatewayClass]
  readiness:
    conditions: [Accepted]

- name: Gateway API gateways
  source: https://github.com/kubernetes-sigs/gateway-api/blob/main/apis/v1/gateway_types.go
  group: gateway.networking.k8s.io
  kinds: [Gateway, ListenerSet]
  readiness:
    conditions: [Programmed]
    troubles: [Accepted=False]

- name: Gateway API routes
  source: https://github.com/kubernetes-sigs/gateway-api/blob/main/apis/v1/shared_types.go
  group: gateway.networking.k8s.io
  kinds: [GRPCRoute, HTTPRoute, TCPRoute, TLSRoute, UDPRoute]
  data: {none: ["*"]}
  readiness:
    conditionsIn: parents
    conditions: [Accepted]
    # With PartiallyInvalid, the gateway has dropped a rule, or serves an earlier state of the route.
    troubles: [ResolvedRefs=False, PartiallyInvalid=True]
  unique:
    names:
    - kinds: [GRPCRoute, HTTPRoute, TLSRoute]
      fields: ["spec.hostnames[*]"]
      of: host name
      alsoIn: &withHostNames
      - ingresses.v1.networking.k8s.io
      - httproutes.v1.gateway.networking.k8s.io
      - grpcroutes.v1.gateway.networking.k8s.io
      - tlsroutes.v1.gateway.networking.k8s.io
      ignoresCase: true
      wildcards: true

- name: Ingress
  source: https://github.com/kubernetes/api/blob/master/networking/v1/types.go
  group: networking.k8s.io
  kinds: [Ingress]
  unique:
    names:
    - fields: ["spec.rules[*].host"]
      of: host name
      alsoIn: *withHostNames
      ignoresCase: true
      wildcards: true

- name: AWS Controllers for Kubernetes
  source: https://github.com/aws-controllers-k8s/runtime/blob/main/apis/core/v1alpha1/conditions.go
  group: "*.services.k8s.aws"
  data: {held: ["*"]}
  readiness:
    conditions: [ACK.ResourceSynced]
    troubles: [ACK.Terminal=True, ACK.Recoverable=True]
    failedWhen: status.conditions.exists(c, c.type == "ACK.Terminal" && c.status == "True")
  unique:
    names:
    - {kinds: [Bucket.s3.*, "*.iam.*"], fields: [spec.name], across: [region], ofData: true}
    - {kinds: [Table.dynamodb.*], fields: [spec.tableName], ofData: true}
    - {kinds: [Queue.sqs.*], fields: [spec.queueName], ofData: true}
    - {kinds: [DBInstance], fields: [spec.dbInstanceIdentifier], ignoresCase: true, ofData: true}
    - {kinds: [DBCluster], fields: [spec.dbClusterIdentifier], ignoresCase: true, ofData: true}
    - {kinds: [CacheCluster], fields: [spec.cacheClusterID], ignoresCase: true, ofData: true}
    - {kinds: [ReplicationGroup], fields: [spec.replicationGroupID], ignoresCase: true, ofData: true}
    - exceptKinds: [Bucket.s3.*, "*.iam.*", Table.dynamodb.*, Queue.sqs.*, DBInstance, DBCluster, CacheCluster, ReplicationGroup]
      fields: [spec.name]
      ofData: true
    within:
      region: {value: ['metadata.annotations["services.k8s.aws/region"]']}
      api: {value: [spec.apiID], reference: spec.apiRef.from.name}
      cluster: {value: [spec.clusterName], reference: spec.clusterRef.from.name}
      function: {value: [spec.functionName], reference: spec.functionRef.from.name}
      hostedZone: {value: [spec.hostedZoneID], reference: spec.hostedZoneRef.from.name}
      vpc: {value: [spec.vpcID], reference: spec.vpcRef.from.name}
    observedWhen: metadata.annotations["services.k8s.aws/read-only"] == "true"
    keptWhen: metadata.annotations["services.k8s.aws/deletion-policy"] == "retain"
    # Without the annotation, the namespace or a flag of the controller decides.
    deletedWhen: metadata.annotations["services.k8s.aws/deletion-policy"] == "delete"
    keptBy: {field: 'metadata.annotations["services.k8s.aws/deletion-policy"]', value: retain}

- name: Google Config Connector
  source: https://github.com/GoogleCloudPlatform/k8s-config-connector/blob/master/pkg/k8s/condition.go
  group: "*.cnrm.cloud.google.com"
  # These configure the operator itself.
  exceptGroups: [core.cnrm.cloud.google.com, customize.core.cnrm.cloud.google.com]
  data: {held: ["*"]}
  readiness:
    conditions: [Ready]
    suspendedWhen: metadata.annotations["cnrm.cloud.google.com/actuation-mode"] == "Paused"
  unique:
    names:
    - {kinds: [StorageBucket], fields: [spec.resourceID, metadata.name], across: [project, location], ofData: true}
    - {kinds: [BigQueryDataset, SQLInstance], fields: [spec.resourceID, metadata.name], across: [location], ofData: true}
    - {kinds: [DNSRecordSet], fields: [spec.name], ignoresCase: true, ofData: true}
    # Policies and access controls have no name in the cloud.
    - exceptKinds: [StorageBucket, BigQueryDataset, SQLInstance, DNSRecordSet, IAMAuditConfig, IAMPartialPolicy, IAMPolicy, IAMPolicyMember, IAMServiceAccountKey, "*AccessControl"]
      fields: [spec.resourceID, metadata.name]
      ofData: true
    within:
      project:
        value: [spec.projectRef.external, 'metadata.annotations["cnrm.cloud.google.com/project-id"]']
        optionalPrefix: projects/
        reference: spec.projectRef.name
      location: {value: [spec.location, spec.region, spec.zone]}
      cluster: {value: [spec.clusterRef.external], reference: spec.clusterRef.name}
      dataset: {value: [spec.datasetRef.external], reference: spec.datasetRef.name}
      instance: {value: [spec.instanceRef.external], reference: spec.instanceRef.name}
      keyRing: {value: [spec.keyRingRef.external], reference: spec.keyRingRef.name}
      secret: {value: [spec.secretRef.external], reference: spec.secretRef.name}
    keptWhen: metadata.annotations["cnrm.cloud.google.com/deletion-policy"] == "abandon" || spec.deletionPolicy == "ABANDON"
    deletedWhen: "true"
    keptBy: {field: 'metadata.annotations["cnrm.cloud.google.com/deletion-policy"]', value: abandon}

- name: Azure Service Operator
  source: https://github.com/Azure/azure-service-operator/blob/main/docs/hugo/content/guide/conditions.md
  group: "*.azure.com"
  # Other projects have groups in this domain too.
  versions: [v1api*, v20*]
  data: {held: ["*"]}
  readiness:
    conditions: [Ready]
    failedWhen: status.conditions.exists(c, c.type == "Ready" && c.severity == "Error")
  unique:
    names:
    # These names are part of a public address.
    - kinds: &globalInAzure [StorageAccount, Vault.keyvault.*, Registry.containerregistry.*, FlexibleServer, Server.sql.*, Redis, DatabaseAccount, Namespace]
      fields: [spec.azureName, metadata.name]
      ofData: true
      across: [owner]
      ignoresCase: true
    - exceptKinds: *globalInAzure
      fields: [spec.azureName, metadata.name]
      ofData: true
      ignoresCase: true
    within:
      owner: {value: [spec.owner.armId], reference: spec.owner.name}
    observedWhen: metadata.annotations["serviceoperator.azure.com/reconcile-policy"] == "skip"
    keptWhen: metadata.annotations["serviceoperator.azure.com/reconcile-policy"] == "detach-on-delete"
    # Without the annotation, the namespace or a setting of the operator decides.
    deletedWhen: metadata.annotations["serviceoperator.azure.com/reconcile-policy"] == "manage"
    keptBy: {field: 'metadata.annotations["serviceoperator.azure.com/reconcile-policy"]', value: detach-on-delete}

- name: kcp workspaces
  source: https://github.com/kcp-dev/sdk/blob/v0.32.3/apis/core/v1alpha1/logicalcluster_types.go
  group: tenancy.kcp.io
  kinds: [Workspace]
  data: {held: [Workspace]}
  readiness:
    checks:
    - rule: status.phase == "Ready"
      otherwise: its phase is not Ready

- name: Crossplane managed resources
  source: https://github.com/crossplane/crossplane-runtime/blob/main/pkg/reconciler/managed/reconciler.go
  category: managed
  data: {held: ["*"]}
  readiness:
    conditions: [Ready]
    suspendedWhen: metadata.annotations["crossplane.io/paused"] == "true" || spec.managementPolicies == []
  unique:
    names:
    - fields: ['metadata.annotations["crossplane.io/external-name"]', metadata.name]
      ofData: true
      evenConstant: true
    managed: true
    twinInfix: .m.
    defaulted: [spec.providerConfigRef, spec.managementPolicies]
    # No schema says which fields are parents. Not every reference is one: two servers of one name are the same, whatever their subnets.
    parents: [
      region, location, zone, project, account, subscription, organization, org, resourceGroup, parent,
      server, instance, cluster, kubernetesCluster, database, keyspace, dataset, namespace, workspace, vhost,
      bucket, storageAccount, keyVault, keyRing, virtualNetwork, managedZone, realm, repository]
    within:
      manifest: {value: [spec.forProvider.manifest.metadata.namespace]}

- name: Crossplane provider-kubernetes
  source: https://github.com/crossplane-contrib/provider-kubernetes/blob/main/examples/object/object.yaml
  group: kubernetes.*crossplane.io
  kinds: [Object]
  unique:
    names:
    - fields: [spec.forProvider.manifest.metadata.name, metadata.name]
      ofData: true
      of: Kubernetes object
    managed: true
    twinInfix: .m.
    defaulted: [spec.providerConfigRef, spec.managementPolicies]
    within:
      kind: {value: [spec.forProvider.manifest.kind]}
      namespace: {value: [spec.forProvider.manifest.metadata.namespace]}
    observedWhen: spec.managementPolicy == "Observe"

- name: Crossplane provider configurations
  source: https://github.com/crossplane/crossplane-runtime/blob/main/pkg/reconciler/providerconfig/reconciler.go
  group: "*"
  kinds: ["*ProviderConfig"]
  data: {neededByManaged: ["*"]}

- name: Crossplane's conditions
  source: https://github.com/crossplane/upjet/blob/main/pkg/controller/api.go
  # Composites, claims and other operators that are built on crossplane-runtime have them too, in any group and category.
  group: "*"
  refusal:
    # Providers that are made with Upjet update in the background, and keep the result in a condition of its own.
    conditions: [Synced=False, LastAsyncOperation=False]
    pausedReason: ReconcilePaused

- name: Prometheus Operator
  source: https://github.com/prometheus-operator/prometheus-operator/tree/main/pkg/apis/monitoring/v1
  group: monitoring.coreos.com
  kinds: [PodMonitor, Probe, PrometheusRule, ServiceMonitor]
  data: {none: ["*"]}
