import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { Icon } from './icons'
import { useKeys } from './keys'
import type { Live } from './live'
import type { Event, Node, ObjectDetails } from './model'
import { Badge, Conditions, Notice, Yaml } from './parts'
import { ProblemAlert } from './problem'
import { age, note } from './text'

interface Props {
  title: string
  kind: string
  onClose: () => void
  live?: Live<ObjectDetails>
  children?: ComponentChildren
}

/** The panel beside a graph, about one object. */
export function Details({ title, kind, onClose, live, children }: Props) {
  useKeys({ Escape: onClose })
  const panel = useRef<HTMLElement>(null)
  useEffect(() => panel.current?.scrollTo(0, 0), [title])
  return (
    <aside class="details" aria-label={`${kind} ${title}`} ref={panel}>
      <header>
        <h2><span class="kind">{kind}</span>{title}</h2>
        <button type="button" aria-label="Close" title="Close (Esc)" onClick={onClose}><Icon name="close" /></button>
      </header>
      {children}
      <ProblemAlert problem={live?.problem} />
      {live?.value && <Known object={live.value} />}
    </aside>
  )
}

function Known({ object }: { object: ObjectDetails }) {
  return (
    <>
      {object.note && <Notice>{object.note}</Notice>}
      {object.members && <Members members={object.members} />}
      {object.conditions?.length ? <section><h3>Conditions</h3><Conditions conditions={object.conditions} /></section> : null}
      {object.events?.length ? <section><h3>Events</h3><Events events={object.events} /></section> : null}
      {object.yaml && <section><h3>YAML</h3><Yaml text={object.yaml} /></section>}
    </>
  )
}

function Members({ members }: { members: Node[] }) {
  return (
    <ul class="members" aria-label="Children">
      {members.map((member) => (
        <li key={member.id}>
          <Badge health={member.health} text={member.name || member.resourceId} />
          {member.health !== 'healthy' && <p class="muted">{member.message || note(member)}</p>}
        </li>
      ))}
    </ul>
  )
}

function Events({ events }: { events: Event[] }) {
  return (
    <ul class="conditions" aria-label="Events">
      {events.map((event, i) => (
        <li key={i} class={event.type === 'Warning' ? 'warning' : ''}>
          <b>{event.reason}</b>
          {(event.count ?? 1) > 1 && <span class="muted"> {event.count} times</span>}
          <time class="muted" title={event.lastSeen}>{age(event.lastSeen)}</time>
          <p>{event.message}</p>
        </li>
      ))}
    </ul>
  )
}
