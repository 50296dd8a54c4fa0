import { useState } from 'preact/hooks'
import { Canvas, type Card } from './canvas'
import { Details } from './details'
import { useLive } from './live'
import type { Blueprint as Summary, BlueprintDetails, BlueprintList, BlueprintNode, NotReady, PipelineStep, Revision } from './model'
import { Badge, Conditions, Filter, Notice, Yaml } from './parts'
import { blueprintLink } from './route'
import { age, instanceHealth } from './text'

export function Blueprints() {
  const { value, problem } = useLive<BlueprintList>('blueprints')
  const [filter, setFilter] = useState('')
  if (!value) return <main><Notice>{problem ?? 'Reading the workspace …'}</Notice></main>
  const shown = value.blueprints.filter(({ name, kind }) => `${name} ${kind}`.toLowerCase().includes(filter.toLowerCase()))
  return (
    <main>
      <header class="bar">
        <h1>Blueprints</h1>
        <Filter value={filter} onChange={setFilter} />
      </header>
      {problem && <Notice>{problem}</Notice>}
      {shown.length ? (
        <table class="list">
          <thead><tr><th>Name</th><th>Kind</th><th>Export</th><th>Revision</th><th>State</th><th>Age</th></tr></thead>
          <tbody>
            {shown.map((blueprint) => (
              <tr key={blueprint.name}>
                <td><a href={blueprintLink(blueprint.name)}>{blueprint.name}</a></td>
                <td>{blueprint.kind}</td>
                <td class="muted">{blueprint.export}</td>
                <td>{blueprint.revision}</td>
                <td><ReadyBadge blueprint={blueprint} /></td>
                <td class="muted">{age(blueprint.createdAt)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      ) : (
        <Notice>{value.blueprints.length ? `No blueprint matches "${filter}".` : 'There are no blueprints in this workspace yet.'}</Notice>
      )}
    </main>
  )
}

function ReadyBadge({ blueprint: { ready, notReady } }: { blueprint: Summary }) {
  return (
    <span class="actions">
      <Badge health={ready === 'True' ? 'healthy' : ready === 'False' ? 'unhealthy' : 'progressing'} text={`Ready=${ready}`} />
      {notReady && <Badge health={instanceHealth(notReady.instances?.[0]?.state)} text={`${notReady.count} ${notReady.count === 1 ? 'instance' : 'instances'} not ready`} />}
    </span>
  )
}

function NotReadyInstances({ blueprint, notReady: { count, instances = [] } }: { blueprint: string; notReady: NotReady }) {
  return (
    <ul class="conditions">
      {instances.map(({ workspace, namespace, name, state, message, since }) => (
        <li key={`${workspace}/${namespace}/${name}`}>
          <b>{namespace ? `${namespace}/${name}` : name}</b> {state && <Badge health={instanceHealth(state)} text={state} />}
          <time class="muted" title={since}>{age(since)}</time>
          <p class="hint">{`Workspace ${workspace}`}</p>
          <p>{message}</p>
        </li>
      ))}
      {count > instances.length && <li>{count - instances.length} more: <code>{`krop consumers rgd/${blueprint} --not-ready`}</code></li>}
    </ul>
  )
}

export function Blueprint({ name }: { name: string }) {
  const { value, problem } = useLive<BlueprintDetails>(`blueprint?name=${encodeURIComponent(name)}`)
  const [filter, setFilter] = useState('')
  const [selected, setSelected] = useState<string>()
  if (!value) return <main><Notice>{problem ?? `Reading ${name} …`}</Notice></main>
  const node = value.nodes.find((each) => each.id === selected)
  return (
    <main class="full">
      <header class="bar">
        <h1><span class="kind">Blueprint</span> {name}</h1>
        <ReadyBadge blueprint={value.blueprint} />
        <Filter value={filter} onChange={setFilter} />
        {value.blueprint.ready !== 'True' && <p class="why">{value.blueprint.message}</p>}
      </header>
      {problem && <Notice>{problem}</Notice>}
      <div class="split">
        <Canvas label={`What an instance of ${value.blueprint.kind} consists of`} cards={value.nodes.map(toCard)} edges={value.edges} filter={filter} selected={selected} onSelect={setSelected} />
        {node ? (
          <Details title={node.id} kind={node.kind} onClose={() => setSelected(undefined)}>
            <section><h3>YAML</h3><Yaml text={node.yaml} /></section>
          </Details>
        ) : (
          <aside class="details" aria-label="Revisions">
            {value.blueprint.notReady && <section><h3>Instances that are not ready</h3><NotReadyInstances blueprint={name} notReady={value.blueprint.notReady} /></section>}
            <section><h3>Revisions</h3><Revisions revisions={value.revisions} /></section>
            {value.steps && <section><h3>Pipeline</h3><Steps steps={value.steps} /></section>}
            {value.conditions?.length ? <section><h3>Conditions</h3><Conditions conditions={value.conditions} /></section> : null}
          </aside>
        )}
      </div>
    </main>
  )
}

function toCard(node: BlueprintNode): Card {
  const traits = [node.external && 'Only read', node.collection && 'One for each element', node.produced && 'Produced by the pipeline', node.conditional && 'Conditional']
  return {
    id: node.id,
    plane: node.plane,
    host: node.host,
    kind: node.kind,
    title: node.id,
    name: node.name,
    note: traits.filter(Boolean).join(' · '),
    dashed: node.external,
    stack: node.collection ? 'forEach' : undefined,
  }
}

export function Steps({ steps }: { steps: PipelineStep[] }) {
  return (
    <table class="list">
      <thead><tr><th>Step</th><th>Function</th></tr></thead>
      <tbody>
        {steps.map((step) => (
          <tr key={step.name}>
            <td>{step.name}{step.conditional && <span class="muted"> (conditional)</span>}</td>
            <td>{step.function}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

function Revisions({ revisions }: { revisions: Revision[] }) {
  return (
    <table class="list">
      <thead><tr><th>Revision</th><th>Instances</th><th>Age</th></tr></thead>
      <tbody>
        {revisions.map((revision) => (
          <tr key={revision.revision}>
            <td>{revision.revision}</td>
            <td>{revision.instances ?? '?'}</td>
            <td class="muted">{age(revision.createdAt)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
