import { useState } from 'preact/hooks'
import { Steps } from './blueprints'
import { useLive } from './live'
import type { Operation as Summary, OperationDetails, OperationList } from './model'
import { Badge, Conditions, Filter, Notice } from './parts'
import { blueprintLink, operationLink, runLink } from './route'
import { RunBadge, Runs } from './runs'

export function Operations() {
  const { value, problem } = useLive<OperationList>('operations')
  const [filter, setFilter] = useState('')
  if (!value) return <main><Notice>{problem ?? 'Reading the workspace …'}</Notice></main>
  const shown = value.operations.filter(({ name, blueprint = '' }) => `${name} ${blueprint}`.includes(filter.toLowerCase()))
  const nothing = value.operations.length ? `No operation matches "${filter}".` : 'There are no operations in this workspace yet.'
  return (
    <main>
      <header class="bar">
        <h1>Operations</h1>
        <Filter value={filter} onChange={setFilter} />
      </header>
      {problem && <Notice>{problem}</Notice>}
      {shown.length ? <Table operations={shown} /> : !problem && <Notice>{nothing}</Notice>}
    </main>
  )
}

function Table({ operations }: { operations: Summary[] }) {
  return (
    <table class="list">
      <thead><tr><th>Name</th><th>State</th><th>For</th><th>Last run</th><th>Trigger</th><th>Next run</th></tr></thead>
      <tbody>
        {operations.map((operation) => (
          <tr key={operation.name}>
            <td><a href={operationLink(operation.name)}>{operation.name}</a></td>
            <td><OperationBadge operation={operation} /></td>
            <td>{operation.blueprint && <a href={blueprintLink(operation.blueprint)}>{operation.blueprint}</a>}</td>
            <td>{operation.lastRun && <a href={runLink(operation.lastRun.name)}><RunBadge state={operation.lastRun.state} /></a>}</td>
            <td class="why">{operation.trigger}</td>
            <td class="muted">{operation.next && <time dateTime={operation.next}>{new Date(operation.next).toLocaleString()}</time>}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

function OperationBadge({ operation: { ready, suspended, throttled } }: { operation: Summary }) {
  return (
    <>
      <Badge health={ready === 'True' ? 'healthy' : ready === 'False' ? 'unhealthy' : 'progressing'} text={`Ready=${ready}`} />
      {suspended && <span class="tag" title="Only krop run starts a run">Suspended</span>}
      {throttled && <span class="tag" title="It keeps triggering itself">Throttled</span>}
    </>
  )
}

export function Operation({ name }: { name: string }) {
  const { value, problem } = useLive<OperationDetails>(`operation?name=${encodeURIComponent(name)}`)
  const [filter, setFilter] = useState('')
  if (!value) return <main><Notice>{problem ?? `Reading ${name} …`}</Notice></main>
  const { operation, runs, steps, conditions } = value
  return (
    <main class="full">
      <header class="bar">
        <h1><span class="kind">Operation</span> {name}</h1>
        <span><OperationBadge operation={operation} /></span>
        <span class="muted">{operation.trigger}</span>
        <Filter value={filter} onChange={setFilter} />
        {operation.ready !== 'True' && <p class="why">{operation.message}</p>}
      </header>
      {problem && <Notice>{problem}</Notice>}
      <div class="split">
        <div class="sheet">
          {runs.length ? <Runs runs={runs} filter={filter} /> : !problem && <Notice>It has no runs yet. Start one with <code>krop run operation/{name}</code></Notice>}
        </div>
        <aside class="details" aria-label="Pipeline">
          <section><h3>Pipeline</h3><Steps steps={steps} /></section>
          {conditions?.length ? <section><h3>Conditions</h3><Conditions conditions={conditions} /></section> : null}
        </aside>
      </div>
    </main>
  )
}
