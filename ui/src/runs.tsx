import { matches, useKept } from './filter'
import { useLive } from './live'
import type { Health, Run as Summary, RunDetails, RunObject, RunResult, RunState, RunWrite, SkippedInstances } from './model'
import { Badge, Filter, Notice, Yaml } from './parts'
import { Blank, ProblemAlert } from './problem'
import { operationLink, runLink } from './route'
import { age } from './text'

/** A run may have thousands of parts. Failed ones come first, and the filter finds the others. */
const MOST_ROWS = 500

const HEALTH: Record<RunState, Health> = {
  Pending: 'progressing',
  Running: 'progressing',
  Succeeded: 'healthy',
  Failed: 'unhealthy',
  Skipped: 'ignored',
  Cancelled: 'ignored',
}

export function RunBadge({ state }: { state: RunState }) {
  return <Badge health={HEALTH[state] ?? 'progressing'} text={state} />
}

function State({ run }: { run: Summary }) {
  return (
    <>
      <RunBadge state={run.state} />
      {run.dryRun && <span class="tag">Dry run</span>}
      {(run.attempts ?? 0) > 1 && <span class="tag">{`${run.attempts} attempts`}</span>}
    </>
  )
}

/** What a run is for: one object, as krop run prints it, or how far it is with all instances. */
function scope({ subject, instances }: Summary): string {
  if (instances) return `${instances.succeeded} succeeded, ${instances.failed} failed, ${instances.skipped} skipped of ${instances.total}`
  return subject ? fullName(subject) : ''
}

const fullName = ({ workspace, namespace, name }: RunObject) => [workspace, namespace, name].filter(Boolean).join('/')

export function Runs({ runs, filter }: { runs: Summary[]; filter: string }) {
  const shown = runs.filter((run) => matches(filter, run.name, run.state, scope(run), run.message))
  if (!shown.length) return <Notice>No run matches "{filter}".</Notice>
  return (
    <>
      <table class="list rows" aria-label="Runs">
        <thead><tr><th>Run</th><th>State</th><th>Trigger</th><th>For</th><th>Age</th></tr></thead>
        <tbody>
          {shown.slice(0, MOST_ROWS).map((run) => (
            <tr key={run.name}>
              <td><a href={runLink(run.name)}>{run.name}</a></td>
              <td><State run={run} />{run.state !== 'Succeeded' && run.message && <p class="why">{run.message}</p>}</td>
              <td class="muted">{run.trigger}</td>
              <td>{scope(run)}</td>
              <td class="muted" title={run.time}>{age(run.time)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <More found={shown.length} />
    </>
  )
}

function More({ found }: { found: number }) {
  return found > MOST_ROWS ? <Notice>{found - MOST_ROWS} more. Use the filter to find them.</Notice> : null
}

function Skipped({ skipped: { count, instances = [] }, filter }: { skipped: SkippedInstances; filter: string }) {
  const shown = instances.filter((instance) => matches(filter, 'Skipped', fullName(instance)))
  const unnamed = count - instances.length
  return (
    <>
      {shown.length > 0 && (
        <table class="list rows" aria-label="Skipped instances">
          <thead><tr><th>Name</th><th>Workspace</th><th>Namespace</th></tr></thead>
          <tbody>
            {shown.slice(0, MOST_ROWS).map(({ uid, name, workspace, namespace }) => (
              <tr key={uid}><td>{name}</td><td>{workspace}</td><td class="muted">{namespace}</td></tr>
            ))}
          </tbody>
        </table>
      )}
      <More found={shown.length} />
      {instances.length > 0 && <Notice>The Operation selects these instances now. They are older than this run, and have no run of their own in it.</Notice>}
      {unnamed > 0 && <Notice>{`${unnamed} of ${count} cannot be named. Instances, labels or runs have changed since, or you may not read the instances.`}</Notice>}
    </>
  )
}

export function Run({ name }: { name: string }) {
  const { value, problem } = useLive<RunDetails>(`run?name=${encodeURIComponent(name)}`)
  const [filter, setFilter] = useKept('filter')
  if (!value) return <Blank what={name} problem={problem} />
  const { run, operation, parent, parts, skipped, writes, results, outputs } = value
  return (
    <main class="run">
      <header class="bar">
        <h1><span class="kind">Run</span> {name}</h1>
        <span><State run={run} /></span>
        <span class="muted">{scope(run)}</span>
        <a href={operationLink(operation)}>Operation {operation}</a>
        {parent && <a href={runLink(parent)}>All instances</a>}
        {(parts.length > 0 || skipped?.instances) && <Filter value={filter} onChange={setFilter} />}
        {run.message && <p class="why">{run.message}</p>}
      </header>
      <ProblemAlert problem={problem} />
      <Times run={run} />
      {parts.length > 0 && <Runs runs={parts} filter={filter} />}
      {skipped && <section><h2>Skipped instances</h2><Skipped skipped={skipped} filter={filter} /></section>}
      {writes && <section><h2>Writes</h2><Writes writes={writes} dryRun={run.dryRun} /></section>}
      {results && <section><h2>Messages</h2><Results results={results} /></section>}
      {outputs?.map(({ step, yaml }) => <section key={step}><h2>Output of step {step}</h2><Yaml text={yaml} /></section>)}
    </main>
  )
}

function Times({ run: { trigger, time, started, finished } }: { run: Summary }) {
  const show = (at: string) => <time dateTime={at}>{new Date(at).toLocaleString()}</time>
  return (
    <dl>
      <dt>Trigger</dt><dd>{trigger}, {show(time)}</dd>
      {started && <><dt>Started</dt><dd>{show(started)}</dd></>}
      {finished && <><dt>Finished</dt><dd>{show(finished)}{started && `, after ${age(started, Date.parse(finished))}`}</dd></>}
    </dl>
  )
}

function Writes({ writes, dryRun }: { writes: RunWrite[]; dryRun?: boolean }) {
  return (
    <table class="list rows" aria-label="Writes">
      <thead><tr><th>Kind</th><th>Name</th><th>Where</th><th>Written</th><th>Action</th></tr></thead>
      <tbody>
        {writes.map((write, i) => (
          <tr key={i}>
            <td>{write.kind}</td>
            <td>{[write.namespace, write.name].filter(Boolean).join('/')}</td>
            <td class="muted">{[write.target, write.host].filter(Boolean).join(' ')}</td>
            <td data-label="Written">{dryRun ? 'Dry run' : write.written ? 'Yes' : 'No'}</td>
            <td class="muted">{write.action}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

function Results({ results }: { results: RunResult[] }) {
  return (
    <ul class="conditions" aria-label="Messages">
      {results.map((result, i) => (
        <li key={i} class={result.warning ? 'warning' : ''}>
          <b>{result.step}</b>
          {result.warning && <span class="muted"> Warning</span>}
          <p>{result.message}</p>
        </li>
      ))}
    </ul>
  )
}
