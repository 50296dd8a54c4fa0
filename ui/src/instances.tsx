import { useState } from 'preact/hooks'
import { matches, useKept } from './filter'
import { useLive } from './live'
import type { Instance, InstanceList, Kind } from './model'
import { Badge, Filter, InstanceBadge, Notice } from './parts'
import { Blank, ProblemAlert } from './problem'
import { addressLink, instanceLink } from './route'
import { age, instanceState, NOT_READY, stateHealth } from './text'

/** More rows than anybody reads slow the page down. The filter finds the others. */
const MOST_ROWS = 500

/** Worst first, as the rows are. */
const STATES = ['ERROR', NOT_READY, 'IN_PROGRESS', 'DELETING', 'ACTIVE']

const rank = (instance: Instance) => 2 * STATES.indexOf(instanceState(instance)) + (instance.warnings ? 0 : 1)

export function Instances({ provider }: { provider: boolean }) {
  const { value, problem } = useLive<InstanceList>('instances')
  const [filter, setFilter] = useKept('filter')
  const [only, setOnly] = useKept('state')
  if (!value) return <Blank what="the workspace" problem={problem} />
  const found = value.instances.filter((instance) => isFound(instance, filter))
  const shown = found.filter((instance) => !only || instanceState(instance) === only).sort((a, b) => rank(a) - rank(b))
  const isKnown = value.instances.length > 0 || !(problem ?? value.forbidden)
  return (
    <main>
      <header class="bar">
        <h1>Instances{value.narrowed && <span class="muted"> in {value.namespace}</span>}</h1>
        <div class="chips" role="group" aria-label="State">
          {STATES.map((state) => {
            const count = found.filter((instance) => instanceState(instance) === state).length
            return count || only === state ? (
              <button key={state} type="button" class="chip" aria-pressed={only === state} onClick={() => setOnly(only === state ? '' : state)}>
                <Badge health={stateHealth(state)} text={`${count} ${state}`} />
              </button>
            ) : null
          })}
        </div>
        <Filter value={filter} onChange={setFilter} />
      </header>
      <ProblemAlert problem={problem} />
      {shown.length ? <Table instances={shown.slice(0, MOST_ROWS)} /> : isKnown && <Notice>{nothing(value, filter, provider)}</Notice>}
      {shown.length > MOST_ROWS && <Notice>{shown.length - MOST_ROWS} more. Use the filter to find them.</Notice>}
      {value.forbidden && <Unlisted kinds={value.forbidden} namespace={value.namespace} />}
      {(value.narrowed ?? value.forbidden) && <Notice>To list another namespace than {value.namespace}, start <code>krop ui -n NAMESPACE</code>.</Notice>}
    </main>
  )
}

function isFound(instance: Instance, filter: string): boolean {
  const { kind, namespace, name, message, ready, warnings = [] } = instance
  return matches(filter, kind, namespace, name, message, instanceState(instance), ready === 'True' ? '' : NOT_READY, ...warnings.map((each) => each.text))
}

function nothing(list: InstanceList, filter: string, provider: boolean): string {
  if (list.instances.length) return `No instance matches ${filter ? `"${filter}"` : 'this'}.`
  if (provider) return "Instances of your blueprints are in your consumers' workspaces. The page of each blueprint counts them."
  return `There are no instances in this ${list.narrowed ? 'namespace' : 'workspace'} yet. The catalogue shows what you can order.`
}

/** A user may have the right to get and update an instance, and none to list it. */
function Unlisted({ kinds, namespace: usual }: { kinds: Kind[]; namespace: string }) {
  const [index, setIndex] = useState(0)
  const [namespace, setNamespace] = useState(usual)
  const [name, setName] = useState('')
  const kind = kinds[index] ?? kinds[0]!
  const open = (event: Event) => {
    event.preventDefault()
    location.hash = addressLink('instance', { ...kind, namespace: kind.namespaced ? namespace.trim() : '', name: name.trim() })
  }
  return (
    <>
      <Notice>{`You may not list ${kinds.map((each) => each.resource).join(', ')}. If you may read such an instance, open it by its name:`}</Notice>
      <form class="actions" onSubmit={open}>
        <select class="input" aria-label="Kind" value={kinds.indexOf(kind)} onChange={(event) => setIndex(event.currentTarget.selectedIndex)}>
          {kinds.map((each, i) => <option key={i} value={i}>{`${each.kind} of ${each.group}`}</option>)}
        </select>
        {kind.namespaced && <input class="input" aria-label="Its namespace" placeholder="Namespace" required value={namespace} onInput={(event) => setNamespace(event.currentTarget.value)} />}
        <input class="input" aria-label="Name" placeholder="Name" required value={name} onInput={(event) => setName(event.currentTarget.value)} />
        <button class="button">Open</button>
      </form>
    </>
  )
}

function why({ ready, paused, orphaned, message, warnings }: Instance): string | undefined {
  return ready !== 'True' || paused || orphaned ? message : warnings?.[0]?.message
}

function Table({ instances }: { instances: Instance[] }) {
  return (
    <table class="list rows">
      <thead>
        <tr><th>Name</th><th>Kind</th><th>Namespace</th><th>State</th><th>Revision</th><th>Why</th><th>Age</th></tr>
      </thead>
      <tbody>
        {instances.map((instance) => (
          <tr key={instanceLink(instance)}>
            <td><a href={instanceLink(instance)}>{instance.name}</a></td>
            <td>{instance.kind}</td>
            <td class="muted">{instance.namespace}</td>
            <td><InstanceBadge instance={instance} /></td>
            <td class="muted minor">{instance.revision}</td>
            <td class="why">{why(instance)}</td>
            <td class="muted minor">{age(instance.createdAt)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
