// What the server sends. internal/client/graph has the first half, internal/ui the second.

export type Health = 'healthy' | 'progressing' | 'unhealthy' | 'ignored'
export type Plane = 'consumer' | 'provider' | 'host'

export interface Instance {
  apiVersion: string
  kind: string
  resource: string
  namespace?: string
  name: string
  ready: 'True' | 'False' | 'Unknown'
  state?: string
  paused?: boolean
  orphaned?: boolean
  protected?: boolean
  revision?: number
  message?: string
  createdAt?: string
  /** Conditions with which an instance can be ready. */
  warnings?: Mark[]
}

/** One thing that is true of an object. The worst comes first. */
export interface Mark {
  health: Health
  text: string
  message?: string
}

/** Why there is no value, or no newer one. */
export interface Problem {
  message: string
  /** The error itself. */
  detail?: string
  /** When the value was last known to be current. */
  since?: string
  /** The value is current, and lacks a part. */
  partial?: boolean
  /** The object does not exist. */
  gone?: boolean
}

export interface Node {
  id: string
  resourceId: string
  plane: Plane
  host?: string
  apiVersion?: string
  kind?: string
  resource?: string
  namespace?: string
  name?: string
  state: string
  health: Health
  message?: string
  waitingFor?: string
  reason?: string
  key?: string
  createdAt?: string
  collection?: { ready: number; total: number }
  external?: boolean
  graph?: Graph
}

export interface Edge {
  from: string
  to: string
  label?: string
}

export interface Graph {
  instance: Instance
  nodes: Node[]
  edges: Edge[]
  /** Why the instance is not ready. */
  cause?: string
  /** What the reader can do about it. */
  advice?: { text: string; command?: string }
  overview?: Overview
}

export interface Condition {
  type: string
  status: string
  reason?: string
  message?: string
  lastTransitionTime?: string
}

export interface Event {
  type?: string
  reason?: string
  message?: string
  count?: number
  lastSeen?: string
}

/** What is known of one object. */
export interface ObjectDetails {
  yaml?: string
  conditions?: Condition[]
  events?: Event[]
  /** The children that a folded card stands for. */
  members?: Node[]
  /** Why there is nothing to see. */
  note?: string
}

export interface InstanceList {
  instances: Instance[]
  /** That of --namespace, or else the kubeconfig's. */
  namespace: string
  /** The list has only that namespace, for some kinds or all. */
  narrowed?: boolean
  /** The kinds that the user may not list. */
  forbidden?: Kind[]
}

export interface Revision {
  revision: number
  createdAt?: string
  /** Missing if the reader may not count the instances. */
  instances?: number
}

export interface Blueprint {
  name: string
  kind: string
  export?: string
  marks: Mark[]
  instances: number
  revision?: number
  createdAt?: string
}

export interface BlueprintList {
  blueprints: Blueprint[]
}

export interface PipelineStep {
  name: string
  function: string
  conditional?: boolean
}

export interface BlueprintDetails {
  steps?: PipelineStep[]
  blueprint: Blueprint
  conditions?: Condition[]
  nodes: BlueprintNode[]
  edges: Edge[]
  revisions: Revision[]
  notReady?: NotReady
  stages?: Stage[]
}

export interface Stage {
  name: string
  mark: Mark
  instances?: number
  workspaces?: string[]
  completedRevision?: number
}

export interface BlueprintNode {
  id: string
  plane: Plane
  host?: string
  apiVersion: string
  kind: string
  name?: string
  external?: boolean
  collection?: boolean
  conditional?: boolean
  produced?: boolean
  yaml: string
}

export type RunState = 'Pending' | 'Running' | 'Succeeded' | 'Failed' | 'Skipped' | 'Cancelled'

export interface Operation {
  name: string
  /** The one whose instances it runs for. */
  blueprint?: string
  trigger: string
  marks: Mark[]
  lastRun?: { name: string; state: RunState }
  next?: string
}

export interface OperationList {
  operations: Operation[]
}

export interface OperationDetails {
  operation: Operation
  steps: PipelineStep[]
  conditions?: Condition[]
  runs: Run[]
}

export interface RunObject {
  /** The path of the workspace, or else its id. */
  workspace?: string
  namespace?: string
  name: string
  uid?: string
}

export interface Run {
  name: string
  trigger: string
  time: string
  dryRun?: boolean
  /** The instance, or else the watched object. */
  subject?: RunObject
  state: RunState
  message?: string
  attempts?: number
  started?: string
  finished?: string
  instances?: { total: number; succeeded: number; failed: number; skipped: number }
}

export interface RunResult {
  step: string
  message: string
  warning?: boolean
}

export interface RunWrite {
  action: string
  target: Plane
  host?: string
  kind: string
  namespace?: string
  name: string
  written?: boolean
}

export interface RunDetails {
  run: Run
  operation: string
  parent?: string
  results?: RunResult[]
  outputs?: { step: string; yaml: string }[]
  writes?: RunWrite[]
  /** The runs for single instances. */
  parts: Run[]
  skipped?: SkippedInstances
}

/** Those without a run of their own. The list lacks those that can't be named any more. */
export interface SkippedInstances {
  count: number
  instances?: RunObject[]
}

/** An instance's own values. Spec and status are YAML. */
export interface Overview {
  spec?: string
  status?: string
}

export interface NotReady {
  count: number
  /** The worst few. */
  instances?: { workspace: string; namespace?: string; name: string; state?: string; message?: string; since?: string }[]
}

export interface Resource {
  group: string
  version: string
  resource: string
}

/** A kind that krop serves in the workspace. */
export interface Kind extends Resource {
  kind: string
  namespaced?: boolean
  description?: string
}

export interface Claim {
  resource: string
  verbs: string[]
  objects: string
  /** It covers only the objects that the API creates. */
  own?: boolean
  rejected?: boolean
  /** Every offering has it. */
  standard?: boolean
}

export interface Offering {
  /** As krop bind takes it. */
  name: string
  kind: string
  group: string
  resource: string
  description?: string
  claims: Claim[]
  needs: string[]
  /** KIND/NAME of the instance that a binding gets. */
  defaultInstance?: string
  bound: boolean
}

export interface Catalog {
  providers: { workspace: string; offerings?: Offering[]; problem?: string }[]
  kinds: Kind[]
  problems?: string[]
}

export interface BindingStep {
  export: string
  neededBy?: string
  needsConfirmation?: boolean
  defaultInstance?: string
  claims: Claim[]
}

export interface BindingPlan {
  steps: BindingStep[]
  warnings: string[]
  digest: string
  /** For each export, the resources for which its existing binding would grant more. */
  added: Record<string, string[] | null>
}

export type Json = string | number | boolean | null | Json[] | { [key: string]: Json }

/** What the form reads of an OpenAPI schema. */
export interface Schema {
  type?: 'object' | 'array' | 'string' | 'integer' | 'number' | 'boolean'
  description?: string
  default?: Json
  enum?: Json[]
  minimum?: number
  maximum?: number
  exclusiveMinimum?: boolean
  exclusiveMaximum?: boolean
  required?: string[]
  properties?: Record<string, Schema>
  additionalProperties?: Schema | boolean
  items?: Schema
  'x-kubernetes-preserve-unknown-fields'?: boolean
  'x-kubernetes-embedded-resource'?: boolean
  'x-kubernetes-int-or-string'?: boolean
}

export interface Draft extends Resource {
  metadata: { name?: string; namespace?: string }
  spec?: Json
  /** What an edit began with. An order has none. */
  base?: { uid: string; generation: number }
}

export interface Form {
  kind: Kind
  /** That of the spec. */
  schema?: Schema
  draft: Draft
  note?: string
}

export interface FieldError {
  field?: string
  /** The field has no value. */
  required?: boolean
  message: string
}

export interface FieldChange {
  path: string
  old?: Json
  new?: Json
}

export interface ChildChange {
  id: string
  target: Plane
  kind: string
  name?: string
  action: 'Create' | 'Adopt' | 'Update' | 'Replace' | 'Delete' | 'Release' | 'Wait'
  anyway?: boolean
  waitingFor?: string
  message?: string
  fields?: FieldChange[]
  losesData?: boolean
}

/** What the server says to a draft. */
export interface Outcome {
  yaml: string
  errors?: FieldError[]
  warnings?: string[]
  outdated?: boolean
  saved?: boolean
  /** The error is no verdict on the draft. */
  unanswered?: boolean
  /** The write itself got no clear answer. */
  mayBeSaved?: boolean
  fields?: FieldChange[]
  children?: ChildChange[]
  unchanged?: number
  /** Identifies the children that would be deleted or replaced. */
  losses?: string
}
