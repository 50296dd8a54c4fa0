import { Steps } from './blueprints'
import { matches, useKept } from './filter'
import { useLive } from './live'
import type { Operation as Summary, OperationDetails, OperationList } from './model'
import { Causes, Conditions, Filter, Marks, Notice } from './parts'
import { Blank, ProblemAlert } from './problem'
import { blueprintLink, operationLink, runLink } from './route'
import { RunBadge, Runs } from './runs'

export function Operations() {
  const { value, problem } = useLive<OperationList>('operations')
  const [filter, setFilter] = useKept('filter')
  if (!value) return <Blank what="the workspace" problem={problem} />
  const shown = value.operations.filter(({ name, blueprint, marks }) => matches(filter, name, blueprint, ...marks.map((mark) => mark.text)))
  const nothing = value.operations.length ? `No operation matches "${filter}".` : 'There are no operations in this workspace yet.'
  return (
    <main>
      <header class="bar">
        <h1>Operations</h1>
        <Filter value={filter} onChange={setFilter} />
      </header>
      <ProblemAlert problem={problem} />
      {shown.length ? <Table operations={shown} /> : !problem && <Notice>{nothing}</Notice>}
    </main>
  )
}

function Table({ operations }: { operations: Summary[] }) {
  return (
    <table class="list rows">
      <thead><tr><th>Name</th><th>State</th><th>For</th><th>Last run</th><th>Trigger</th><th>Next run</th></tr></thead>
      <tbody>
        {operations.map((operation) => (
          <tr key={operation.name}>
            <td><a href={operationLink(operation.name)}>{operation.name}</a></td>
            <td><Marks marks={operation.marks} /></td>
            <td>{operation.blueprint && <a href={blueprintLink(operation.blueprint)}>{operation.blueprint}</a>}</td>
            <td data-label="Last run">{operation.lastRun && <a href={runLink(operation.lastRun.name)}><RunBadge state={operation.lastRun.state} /></a>}</td>
            <td class="why">{operation.trigger}</td>
            <td class="muted minor">{operation.next && <time dateTime={operation.next}>{new Date(operation.next).toLocaleString()}</time>}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

export function Operation({ name }: { name: string }) {
  const { value, problem } = useLive<OperationDetails>(`operation?name=${encodeURIComponent(name)}`)
  const [filter, setFilter] = useKept('filter')
  if (!value) return <Blank what={name} problem={problem} />
  const { operation, runs, steps, conditions } = value
  return (
    <main class="full">
      <header class="bar">
        <h1><span class="kind">Operation</span> {name}</h1>
        <Marks marks={operation.marks} />
        <span class="muted">{operation.trigger}</span>
        <Filter value={filter} onChange={setFilter} />
        <Causes marks={operation.marks} />
      </header>
      <ProblemAlert problem={problem} />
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
