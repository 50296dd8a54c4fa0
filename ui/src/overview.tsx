import type { Health, Node, Overview as Values } from './model'
import { Badge, Conditions, Yaml } from './parts'
import { nodeHealth, note } from './text'

const WORST_FIRST: Health[] = ['unhealthy', 'progressing']

/** The panel beside an instance's graph, while nothing is selected. */
export function Overview({ values, nodes }: { values: Values; nodes: Node[] }) {
  const unready = WORST_FIRST.flatMap((health) => nodes.filter((node) => nodeHealth(node) === health))
  return (
    <aside class="details" aria-label="Overview">
      {unready.length > 0 && (
        <section>
          <h3>Not ready</h3>
          <ul class="conditions">
            {unready.map((node) => (
              <li key={node.id}>
                <b>{node.resourceId}</b> <Badge health={nodeHealth(node)} text={note(node)} />
                <p>{node.message}</p>
              </li>
            ))}
          </ul>
        </section>
      )}
      {values.status && <section><h3>Status</h3><Yaml text={values.status} /></section>}
      {values.spec && <section><h3>Spec</h3><Yaml text={values.spec} /></section>}
      {values.conditions && <section><h3>Conditions</h3><Conditions conditions={values.conditions} /></section>}
    </aside>
  )
}
