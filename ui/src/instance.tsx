import { useState } from 'preact/hooks'
import { Canvas, type Card } from './canvas'
import { Details } from './details'
import { useKept } from './filter'
import { useLive } from './live'
import type { Graph, Node, ObjectDetails, Problem } from './model'
import { Overview } from './overview'
import { Badge, Causes, Filter, InstanceBadge, Notice } from './parts'
import { Blank, ProblemAlert } from './problem'
import { addressLink, instanceLink, instanceQuery, type InstanceAddress } from './route'
import { instanceHealth, nodeHealth, note } from './text'

/** An instance of the workspace, kept up to date. */
export function Instance({ address, writes }: { address: InstanceAddress; writes: boolean }) {
  const query = instanceQuery(address)
  const { value, problem } = useLive<Graph>(`instance?${query}`)
  if (!value) return <Blank what={address.name} problem={problem} />
  const mayEdit = writes && value.instance.state !== 'DELETING'
  return <GraphPage graph={value} problem={problem} query={query} editLink={mayEdit ? addressLink('edit', address) : undefined} />
}

/** The instance itself, beside the ids of its nodes. */
const INSTANCE = ''

interface Props {
  graph: Graph
  problem?: Problem
  /** Missing if there is no server to ask for more. */
  query?: string
  editLink?: string
}

export function GraphPage({ graph, problem, query, editLink }: Props) {
  const [filter, setFilter] = useKept('filter')
  const [selected, setSelected] = useState<string>()
  const { instance, nodes } = graph
  const node = nodes.find((each) => each.id === selected)
  const address = query !== undefined && selected !== undefined ? `object?${query}&node=${encodeURIComponent(selected)}` : undefined
  const details = useLive<ObjectDetails>(address)
  const close = () => setSelected(undefined)
  return (
    <main class="full">
      <header class="bar">
        <h1>
          <span class="kind">{instance.kind}</span> {instance.name}
          {instance.namespace && <span class="muted"> in {instance.namespace}</span>}
        </h1>
        <InstanceBadge instance={instance} />
        {instance.revision && <span class="muted">{`Revision ${instance.revision}`}</span>}
        {query !== undefined && (
          <button type="button" class="link" aria-pressed={selected === INSTANCE} onClick={() => setSelected(selected === INSTANCE ? undefined : INSTANCE)}>
            YAML and events
          </button>
        )}
        {editLink && <a class="button" href={editLink}>Edit</a>}
        <Filter value={filter} onChange={setFilter} />
        {(instance.ready !== 'True' || instance.paused || graph.advice) && (
          <p class={`why alert ${instanceHealth(instance) === 'unhealthy' || nodes.some((each) => nodeHealth(each) === 'unhealthy') ? 'unhealthy' : 'progressing'}`}>
            {graph.cause ?? instance.message}
            {graph.advice && <span class="advice">{graph.advice.text} {graph.advice.command && <code>{graph.advice.command}</code>}</span>}
          </p>
        )}
        <Causes marks={instance.warnings ?? []} />
      </header>
      <ProblemAlert problem={problem} />
      <div class="split">
        {nodes.length ? (
          <Canvas label={`What ${instance.name} consists of`} cards={nodes.map(toCard)} edges={graph.edges} filter={filter} selected={selected} onSelect={setSelected} />
        ) : (
          <Notice>{instance.name} consists of nothing yet.</Notice>
        )}
        {node && (
          <Details title={node.resourceId} kind={node.kind ?? ''} onClose={close} live={details}>
            <NodeSummary node={node} />
          </Details>
        )}
        {!node && selected !== INSTANCE && graph.overview && <Overview values={graph.overview} nodes={nodes} cause={graph.cause} />}
        {selected === INSTANCE && <Details title={instance.name} kind={instance.kind} onClose={close} live={details} />}
      </div>
    </main>
  )
}

function toCard(node: Node): Card {
  return {
    id: node.id,
    plane: node.plane,
    host: node.host,
    kind: node.kind ?? '',
    title: node.key ? `${node.resourceId}[${node.key}]` : node.resourceId,
    name: node.name,
    note: note(node),
    health: nodeHealth(node),
    dashed: node.external || node.health === 'ignored',
    stack: node.collection && `${node.collection.ready}/${node.collection.total}`,
  }
}

function NodeSummary({ node }: { node: Node }) {
  return (
    <>
      {node.state && <p><Badge health={nodeHealth(node)} text={note(node)} /></p>}
      {node.message && <p>{node.message}</p>}
      <dl>
        {node.name && <><dt>Name</dt><dd>{node.name}</dd></>}
        {node.key && <><dt>Key in the pipeline</dt><dd>{node.key}</dd></>}
        {node.namespace && <><dt>Namespace</dt><dd>{node.namespace}</dd></>}
      </dl>
      {node.graph && <p><a href={instanceLink(node.graph.instance)}>Show what it consists of</a></p>}
    </>
  )
}
