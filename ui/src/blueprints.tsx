import { useState } from 'preact/hooks'
import { Canvas, type Card } from './canvas'
import { Details } from './details'
import { matches, useKept } from './filter'
import { useLive } from './live'
import type { BlueprintDetails, BlueprintList, BlueprintNode, NotReady, PipelineStep, Revision } from './model'
import { Badge, Causes, Conditions, Filter, Marks, Notice, Yaml } from './parts'
import { Blank, ProblemAlert } from './problem'
import { blueprintLink } from './route'
import { Stages } from './stages'
import { age, instanceState, stateHealth } from './text'

export function Blueprints() {
  const { value, problem } = useLive<BlueprintList>('blueprints')
  const [filter, setFilter] = useKept('filter')
  if (!value) return <Blank what="the workspace" problem={problem} />
  const shown = value.blueprints.filter(({ name, kind, marks }) => matches(filter, name, kind, ...marks.map((mark) => mark.text)))
  return (
    <main>
      <header class="bar">
        <h1>Blueprints</h1>
        <Filter value={filter} onChange={setFilter} />
      </header>
      <ProblemAlert problem={problem} />
      {shown.length ? (
        <table class="list rows">
          <thead><tr><th>Name</th><th>State</th><th>Kind</th><th>Export</th><th>Revision</th><th>Instances</th><th>Age</th></tr></thead>
          <tbody>
            {shown.map((blueprint) => (
              <tr key={blueprint.name}>
                <td><a href={blueprintLink(blueprint.name)}>{blueprint.name}</a></td>
                <td><Marks marks={blueprint.marks} /></td>
                <td>{blueprint.kind}</td>
                <td class="muted minor">{blueprint.export}</td>
                <td class="minor">{blueprint.revision}</td>
                <td data-label="Instances">{blueprint.instances}</td>
                <td class="muted minor">{age(blueprint.createdAt)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      ) : (
        !problem && <Notice>{value.blueprints.length ? `No blueprint matches "${filter}".` : 'There are no blueprints in this workspace yet.'}</Notice>
      )}
    </main>
  )
}

function NotReadyInstances({ blueprint, notReady: { count, instances = [] }, filter }: { blueprint: string; notReady: NotReady; filter: string }) {
  const shown = instances
    .map((instance) => ({ ...instance, state: instanceState({ state: instance.state, ready: 'False' }) }))
    .filter(({ workspace, namespace, name, state, message }) => matches(filter, workspace, [namespace, name].join('/'), state, message))
  return (
    <ul class="conditions">
      {shown.map(({ workspace, namespace, name, state, message, since }) => (
        <li key={`${workspace}/${namespace}/${name}`}>
          <b>{namespace ? `${namespace}/${name}` : name}</b> <Badge health={stateHealth(state)} text={state} />
          <time class="muted" title={since}>{age(since)}</time>
          <p class="hint">{`Workspace ${workspace}`}</p>
          <p>{message}</p>
        </li>
      ))}
      {shown.length < instances.length && <li class="muted">{`The filter hides ${instances.length - shown.length}.`}</li>}
      {count > instances.length && <li>{count - instances.length} more: <code>{`krop consumers rgd/${blueprint} --not-ready`}</code></li>}
    </ul>
  )
}

export function Blueprint({ name }: { name: string }) {
  const { value, problem } = useLive<BlueprintDetails>(`blueprint?name=${encodeURIComponent(name)}`)
  const [filter, setFilter] = useKept('filter')
  const [selected, setSelected] = useState<string>()
  if (!value) return <Blank what={name} problem={problem} />
  const node = value.nodes.find((each) => each.id === selected)
  return (
    <main class="full">
      <header class="bar">
        <h1><span class="kind">Blueprint</span> {name}</h1>
        <Marks marks={value.blueprint.marks} />
        <Filter value={filter} onChange={setFilter} />
        <Causes marks={value.blueprint.marks} />
      </header>
      <ProblemAlert problem={problem} />
      <div class="split">
        <Canvas label={`What an instance of ${value.blueprint.kind} consists of`} cards={value.nodes.map(toCard)} edges={value.edges} filter={filter} selected={selected} onSelect={setSelected} />
        {node ? (
          <Details title={node.id} kind={node.kind} onClose={() => setSelected(undefined)}>
            <section><h3>YAML</h3><Yaml text={node.yaml} /></section>
          </Details>
        ) : (
          <aside class="details" aria-label="Revisions">
            {value.stages && <section><h3>Stages</h3><Stages stages={value.stages} /></section>}
            {value.notReady && <section><h3>Instances that are not ready</h3><NotReadyInstances blueprint={name} notReady={value.notReady} filter={filter} /></section>}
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
