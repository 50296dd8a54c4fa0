import type { FieldError, Health, Instance, Node } from './model'

/** Age as kubectl shows it: 45s, 12m, 3h, 8d. */
export function age(since: string | undefined, now = Date.now()): string {
  if (!since) return ''
  const seconds = Math.max(0, Math.floor((now - Date.parse(since)) / 1000))
  if (seconds < 120) return `${seconds}s`
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)}m`
  if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)}h`
  return `${Math.floor(seconds / 86400)}d`
}

/** krop leaves an instance ACTIVE if it has lost data, or lacks an object that it names. */
export const NOT_READY = 'Not ready'

/** The same word as kubectl and krop tree show, unless that would hide that the instance is not ready. */
export function instanceState({ state, ready }: Pick<Instance, 'state' | 'ready'>): string {
  if (state && state !== 'ACTIVE') return state
  if (ready === 'True') return 'ACTIVE'
  return state ? NOT_READY : 'IN_PROGRESS'
}

export function stateHealth(state: string): Health {
  if (state === 'ACTIVE') return 'healthy'
  return state === 'ERROR' || state === NOT_READY ? 'unhealthy' : 'progressing'
}

/** A pause hides no failure, and a warning leaves nothing green. */
export function instanceHealth(instance: Instance): Health {
  const health = stateHealth(instanceState(instance))
  if (health === 'unhealthy') return health
  if (instance.paused || instance.orphaned) return 'ignored'
  return instance.warnings ? 'progressing' : health
}

/** An object that waits for a value of its own lacks it. Others wait for a resource; the line from there names the value. */
function waiting(node: Node, value: string): string {
  const [, resource, field] = /^([\w-]+)(?:\[\d+\])?(?:\.([^\s]+))?/.exec(value) ?? []
  if (resource !== node.resourceId) return `Waits for ${resource ?? value}`
  return field ? `Has no ${field} yet` : node.state
}

/** What krop's table of reasons says of one that tells more than a state. */
export interface Reason {
  phrase: string
  /** The phrase replaces the state, and what the node waits for. */
  alone?: boolean
  /** The node needs attention, whatever its state. */
  fault?: boolean
}

let reasons = new Map<string, Reason>()

/** Takes the table that Go has put into the page. */
export function setReasons(table: Record<string, Reason> = {}) {
  reasons = new Map(Object.entries(table))
}

const reasonOf = (node: Node) => reasons.get(node.reason ?? '')

export const nodeHealth = (node: Node): Health => (reasonOf(node)?.fault ? 'unhealthy' : node.health)

const WRONG_TYPES: Record<string, string | undefined> = { integer: 'Enter a whole number.', number: 'Enter a number.' }

/** Kubernetes repeats the field in its message, and quotes a value's type in place of the value. */
export function errorText({ field, message }: FieldError): string {
  const [, type = ''] = (field && /must be of type (\w+)/.exec(message)) || []
  return WRONG_TYPES[type] ?? message.replace(`${field} in body `, '')
}

/** Several of Kubernetes' checks may say the same. */
export function distinct(errors: FieldError[]): FieldError[] {
  return [...new Map(errors.map((error) => [`${error.field} ${errorText(error)}`, error])).values()]
}

/** What a card says below the name of an object. */
export function note(node: Node): string {
  const reason = reasonOf(node)
  if (reason?.alone) return reason.phrase.charAt(0).toUpperCase() + reason.phrase.slice(1)
  if (node.waitingFor && !node.external) return waiting(node, node.waitingFor)
  if (node.state === 'Applied' && node.health === 'progressing' && !reason) return 'Applied, not ready'
  return [node.external && 'Only read', node.state || node.message, reason?.phrase].filter(Boolean).join(' · ')
}
