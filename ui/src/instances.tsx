import { useState } from 'preact/hooks'
import { useLive } from './live'
import type { Instance, InstanceList } from './model'
import { Badge, Filter, InstanceBadge, Notice } from './parts'
import { instanceLink } from './route'
import { age, instanceHealth } from './text'

/** More rows than anybody reads slow the page down. The filter finds the others. */
const MOST_ROWS = 500

/** Worst first, as the rows are. */
const STATES = ['ERROR', 'IN_PROGRESS', 'DELETING', 'ACTIVE']

const rank = (instance: Instance) => STATES.indexOf(instance.state ?? 'IN_PROGRESS')

export function Instances({ provider }: { provider: boolean }) {
  const { value, problem } = useLive<InstanceList>('instances')
  const [filter, setFilter] = useState('')
  const [only, setOnly] = useState<string>()
  if (!value) return <main><Notice>{problem ?? 'Reading the workspace …'}</Notice></main>
  const found = value.instances.filter((instance) => matches(instance, filter))
  const shown = found.filter((instance) => !only || instance.state === only).sort((a, b) => rank(a) - rank(b))
  return (
    <main>
      <header class="bar">
        <h1>Instances</h1>
        <div class="chips" role="group" aria-label="State">
          {STATES.map((state) => {
            const count = found.filter((instance) => instance.state === state).length
            return count || only === state ? (
              <button key={state} type="button" class="chip" aria-pressed={only === state} onClick={() => setOnly(only === state ? undefined : state)}>
                <Badge health={instanceHealth(state)} text={`${count} ${state}`} />
              </button>
            ) : null
          })}
        </div>
        <Filter value={filter} onChange={setFilter} />
      </header>
      {[problem, ...(value.problems ?? [])].map((text) => text && <Notice key={text}>{text}</Notice>)}
      {shown.length ? <Table instances={shown.slice(0, MOST_ROWS)} /> : !value.problems && <Notice>{nothing(value, filter, provider)}</Notice>}
      {shown.length > MOST_ROWS && <Notice>{shown.length - MOST_ROWS} more. Use the filter to find them.</Notice>}
    </main>
  )
}

function matches(instance: Instance, filter: string): boolean {
  const text = [instance.kind, instance.namespace, instance.name, instance.message].join(' ').toLowerCase()
  return filter.toLowerCase().split(/\s+/).every((word) => text.includes(word))
}

function nothing(list: InstanceList, filter: string, provider: boolean): string {
  if (list.instances.length) return `No instance matches ${filter ? `"${filter}"` : 'this'}.`
  if (provider) return "Instances of your blueprints are in your consumers' workspaces. The page of each blueprint counts them."
  return 'There are no instances in this workspace yet. The catalogue shows what you can order.'
}

function Table({ instances }: { instances: Instance[] }) {
  return (
    <table class="list">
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
            <td class="muted">{instance.revision}</td>
            <td class="why">{(instance.ready !== 'True' || instance.paused || instance.orphaned) && instance.message}</td>
            <td class="muted">{age(instance.createdAt)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
