# What a workspace answers, by the last part of the request's path.
v1alpha1:
  apiVersion: v1
  kind: APIResourceList
  resources: [{name: resourcegraphdefinitions}, {name: operations}]
v3:
  paths:
    apis/shop.example.org/v1: {serverRelativeURL: /clusters/root:platform/openapi/v3/shops-schema}
v1:
  apiVersion: v1
  kind: APIResourceList
  resources: [{name: shops, kind: Shop, namespaced: true}]
shops-schema:
  components:
    schemas:
      Shop:
        x-kubernetes-group-version-kind: [{kind: Shop}]
        properties:
          spec: {type: object, properties: {owner: {type: string}}}
          status: {properties: {composition: {properties: {graphRevision: {}}}}}

shops:
- apiVersion: shop.example.org/v1
  kind: Shop
  metadata: {namespace: default, name: fine}
  status:
    state: ACTIVE
    conditions: [{type: Ready, status: "True"}]
- apiVersion: shop.example.org/v1
  kind: Shop
  metadata: {namespace: default, name: keyless}
  status:
    state: ACTIVE
    conditions: [{type: Ready, status: "False", reason: NamedObjectMissing, message: 'the Secret "keys" that the spec names does not exist'}]
- apiVersion: shop.example.org/v1
  kind: Shop
  metadata: {namespace: default, name: nightly}
  status:
    state: ACTIVE
    conditions:
    - {type: Ready, status: "True"}
    - {type: RunsFailing, status: "True", reason: RunFailed, message: the last backup has failed}
- apiVersion: shop.example.org/v1
  kind: Shop
  metadata: {namespace: default, name: closing, deletionTimestamp: "2026-01-01T00:00:00Z"}
  status:
    state: ACTIVE
    conditions: [{type: Ready, status: "True"}]

graphrevisions:
- apiVersion: krop.opendefense.cloud/v1alpha1
  kind: GraphRevision
  metadata: {name: staged-1}
  spec: {blueprint: staged, revision: 1}

resourcegraphdefinitions:
- apiVersion: krop.opendefense.cloud/v1alpha1
  kind: ResourceGraphDefinition
  metadata: {name: stopped}
  spec:
    schema: {kind: Shop}
    resources:
    - {id: first, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}
    - {id: second, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${first.metadata.annotations.successor}"}}}
    - {id: third, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${second.metadata.annotations.successor}"}}}
    - {id: fourth, target: host, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${third.metadata.annotations.successor}"}}}
    - {id: fifth, target: provider, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${fourth.metadata.annotations.successor}"}}}
  status:
    instances: 17
    rollout: {state: Stopped, revision: 2, message: "default/eu was ready, and has failed with revision 2"}
    notReady:
      count: 2
      instances:
      - {workspace: "root:east", namespace: default, name: eu, state: ERROR}
      - {workspace: "root:west", namespace: default, name: us, state: ACTIVE, reason: Recreated}
    conditions: [{type: Ready, status: "True"}]
- apiVersion: krop.opendefense.cloud/v1alpha1
  kind: ResourceGraphDefinition
  metadata: {name: staged}
  spec:
    schema: {kind: Stall}
    resources:
    - {id: only, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}
  status:
    rollout:
      state: Waiting
      revision: 2
      message: stage production needs approval
      stages:
      - {name: staging, state: Complete, instances: 2, workspaces: ["root:east:staging", "root:west:staging"], completedRevision: 2}
      - {name: production, state: NeedsApproval, instances: 23, workspaces: ["root:east:production"], completedRevision: 1}
    conditions: [{type: Ready, status: "True"}]

operations:
- apiVersion: krop.opendefense.cloud/v1alpha1
  kind: Operation
  metadata: {name: backup}
  spec: {steps: [{name: dump, function: templating}]}
  status:
    conditions:
    - {type: Ready, status: "True"}
    - {type: Overdue, status: "True", message: the run for Monday has not started}
operationruns: []
