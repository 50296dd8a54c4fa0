// What the server sends. pkg/graph has the first half, pkg/ui the second.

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
  /** Kinds that could not be read, and why. */
  problems?: string[]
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
  ready: 'True' | 'False' | 'Unknown'
  message?: string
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
  ready: 'True' | 'False' | 'Unknown'
  message?: string
  suspended?: boolean
  throttled?: boolean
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

export interface Run {
  name: string
  trigger: string
  time: string
  dryRun?: boolean
  /** The instance, or else the watched object. */
  subject?: { cluster?: string; namespace?: string; name: string }
  state: RunState
  message?: string
  attempts?: number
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
}
