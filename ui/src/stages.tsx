import type { Stage } from './model'
import { Marks } from './parts'

/** The status names no more workspaces of a stage. */
const MOST_WORKSPACES = 10

/** Who is in which stage of a rollout. */
export function Stages({ stages }: { stages: Stage[] }) {
  return (
    <table class="list stages" aria-label="Stages">
      <thead><tr><th>Stage</th><th>State</th><th>Instances</th></tr></thead>
      {stages.map(({ name, mark, instances = 0, workspaces = [], completedRevision }) => {
        const mayHaveMore = workspaces.length >= MOST_WORKSPACES && instances > workspaces.length
        return (
          <tbody key={name}>
            <tr>
              <td><b>{name}</b></td>
              <td><Marks marks={[mark]} /></td>
              <td>{instances}</td>
            </tr>
            <tr class="hint">
              <td colSpan={3}>
                <p>{workspaces.join(', ')}{mayHaveMore && ` (at most ${MOST_WORKSPACES} are listed)`}</p>
                {completedRevision ? <p>{`Has completed revision ${completedRevision}`}</p> : null}
              </td>
            </tr>
          </tbody>
        )
      })}
    </table>
  )
}
