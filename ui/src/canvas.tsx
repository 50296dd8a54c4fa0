// A graph of cards that can be moved, zoomed and walked through with the keyboard.

import { select } from 'd3-selection'
import 'd3-transition'
import { zoom, zoomIdentity, type ZoomBehavior } from 'd3-zoom'
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { matches } from './filter'
import { Icon } from './icons'
import { place, type Box, type Layout } from './layout'
import type { Edge, Health, Plane } from './model'
import { useKeys } from './keys'

export interface Card {
  id: string
  plane: Plane
  /** The provider's Host that has the object, or all that may have it. */
  host?: string
  kind: string
  /** The id in the blueprint, by which other cards speak of this one. */
  title: string
  /** The name of the object, if it is known. */
  name?: string
  /** One short line: the state, or what the card waits for. */
  note: string
  health?: Health
  /** Not written, only read; or excluded. */
  dashed?: boolean
  /** Stands for several objects. */
  stack?: string
}

const PLANE_NAMES: Record<Plane, string> = {
  consumer: "Consumer's workspace",
  provider: "Provider's workspace",
  host: 'Host cluster',
}

function laneName(plane: Plane, cards: Card[]): string {
  const host = cards.find((card) => card.plane === plane)?.host
  return host ? `${PLANE_NAMES[plane]} ${host.split(',').join(' or ')}` : PLANE_NAMES[plane]
}

const ZOOM = { least: 0.15, most: 2, legible: 0.45, readable: 0.7, step: 1.3, duration: 180, margin: 24 }

/** The widest panel beside the picture. Opening one must not change the layout. */
const PANEL = 420

interface Props {
  label: string
  cards: Card[]
  edges: Edge[]
  filter: string
  selected?: string
  onSelect: (id: string | undefined) => void
}

export function Canvas({ label, cards, edges, filter, selected, onSelect }: Props) {
  const shape = JSON.stringify([cards.map((card) => [card.id, card.plane]), edges])
  const layout = useMemo(() => place(cards, edges, (innerWidth - PANEL - 2 * ZOOM.margin) / ZOOM.readable), [shape, innerWidth])
  const { frame, world, zoomBy, fit, show } = useZoom(layout)
  const [near, setNear] = useState<string>()
  const focus = near ?? selected
  const linked = useMemo(() => neighbours(focus, edges), [focus, shape])
  const faded = new Set(cards.filter((card) => !matches(filter, card.kind, card.name, card.note, card.id)).map((card) => card.id))

  useKeys({
    '+': () => zoomBy(ZOOM.step),
    '=': () => zoomBy(ZOOM.step),
    '-': () => zoomBy(1 / ZOOM.step),
    f: fit,
  })
  // The panel that a selection opens takes room from the picture.
  const chosen = selected !== undefined && layout.cards.get(selected)
  useEffect(() => {
    if (chosen) show(chosen)
  }, [selected])
  const walk = (event: KeyboardEvent, id: string) => {
    const next = nextCard(layout.cards, id, event.key)
    if (!next) return
    event.preventDefault()
    frame.current?.querySelector<HTMLElement>(`[data-id="${CSS.escape(next)}"]`)?.focus()
  }

  return (
    <div class="canvas" ref={frame}>
      <div class="world" ref={world} role="group" aria-label={label}>
        {layout.lanes.map((lane) => (
          <div class="lane" key={lane.plane} style={boxStyle(lane)}>
            <h2>{laneName(lane.plane, cards)}</h2>
          </div>
        ))}
        <svg width={layout.width} height={layout.height} aria-hidden="true">
          {layout.lines.map((line) => (
            <path key={`${line.from} ${line.to}`} d={line.path} class={lineClass(line, focus, faded)} />
          ))}
        </svg>
        {layout.lines.map((line) =>
          line.label && (line.roomy || line.from === focus || line.to === focus) ? (
            <span
              key={`${line.from} ${line.to}`}
              class={`flow ${lineClass(line, focus, faded)}`}
              style={{ left: `${line.end.x}px`, top: `${line.end.y}px` }}
              title={`${line.to} reads ${line.from}.${line.label}`}
            >
              {line.label}
            </span>
          ) : null,
        )}
        {cards.map((card) => (
          <CardButton
            key={card.id}
            card={card}
            box={layout.cards.get(card.id)!}
            quiet={faded.has(card.id) || (focus !== undefined && near !== undefined && !linked.has(card.id))}
            selected={card.id === selected}
            onClick={() => onSelect(card.id === selected ? undefined : card.id)}
            onKeyDown={(event) => walk(event, card.id)}
            onNear={(on) => setNear(on ? card.id : undefined)}
            onFocus={() => show(layout.cards.get(card.id)!)}
          />
        ))}
      </div>
      <div class="tools" role="toolbar" aria-label="View">
        <button type="button" title="Zoom in (+)" aria-label="Zoom in" onClick={() => zoomBy(ZOOM.step)}><Icon name="plus" /></button>
        <button type="button" title="Zoom out (-)" aria-label="Zoom out" onClick={() => zoomBy(1 / ZOOM.step)}><Icon name="minus" /></button>
        <button type="button" title="Show everything (f)" aria-label="Show everything" onClick={fit}><Icon name="fit" /></button>
      </div>
    </div>
  )
}

interface CardProps {
  card: Card
  box: Box
  quiet: boolean
  selected: boolean
  onClick: () => void
  onKeyDown: (event: KeyboardEvent) => void
  onNear: (on: boolean) => void
  onFocus: () => void
}

function CardButton({ card, box, quiet, selected, onClick, onKeyDown, onNear, onFocus }: CardProps) {
  const classes = ['card', card.health || 'plain', card.dashed && 'dashed', card.stack && 'stack', quiet && 'quiet']
  return (
    <button
      type="button"
      class={classes.filter(Boolean).join(' ')}
      style={boxStyle(box)}
      data-id={card.id}
      aria-label={`${card.title}, ${[card.kind, card.name].filter(Boolean).join(' ')}: ${[card.stack, card.note].filter(Boolean).join(', ')}`}
      aria-pressed={selected}
      onClick={onClick}
      onKeyDown={onKeyDown}
      onPointerEnter={() => onNear(true)}
      onPointerLeave={() => onNear(false)}
      onFocus={(event) => event.currentTarget.matches(':focus-visible') && onFocus()}
    >
      <span class="kind">{card.kind}</span>
      {card.stack && <span class="count">{card.stack}</span>}
      <span class="title" title={card.title}>{card.title}</span>
      {card.name && <Name text={card.name} />}
      <span class="note" title={card.note}>{card.health && <Icon name={card.health} />}<span>{card.note}</span></span>
    </button>
  )
}

/** The children of an instance have names that begin alike. So many letters at the end are never cut. */
const NAME_END = 20

function Name({ text }: { text: string }) {
  return <span class="name" title={text}><span>{text.slice(0, -NAME_END)}</span><span>{text.slice(-NAME_END)}</span></span>
}

const boxStyle = (box: Box) => ({ left: `${box.x}px`, top: `${box.y}px`, width: `${box.width}px`, height: `${box.height}px` })

function lineClass(line: Edge, focus: string | undefined, faded: Set<string>): string {
  if (line.from === focus || line.to === focus) return 'near'
  return focus !== undefined || faded.has(line.from) || faded.has(line.to) ? 'quiet' : ''
}

function neighbours(id: string | undefined, edges: Edge[]): Set<string | undefined> {
  return new Set([id, ...edges.filter((edge) => edge.from === id).map((edge) => edge.to), ...edges.filter((edge) => edge.to === id).map((edge) => edge.from)])
}

const DIRECTIONS: Record<string, [number, number]> = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }

/** The nearest card in the direction of an arrow key. */
function nextCard(cards: Map<string, Box>, id: string, key: string): string | undefined {
  const direction = DIRECTIONS[key]
  if (!direction) return undefined
  const from = cards.get(id)!
  let best: string | undefined
  let least = Infinity
  for (const [other, box] of cards) {
    const [dx, dy] = [box.x - from.x, box.y - from.y]
    const ahead = dx * direction[0] + dy * direction[1]
    const aside = Math.abs(dx * direction[1]) + Math.abs(dy * direction[0])
    if (ahead > 0 && ahead + 3 * aside < least) [best, least] = [other, ahead + 3 * aside]
  }
  return best
}

function useZoom(layout: Layout) {
  const frame = useRef<HTMLDivElement>(null)
  const world = useRef<HTMLDivElement>(null)
  const behaviour = useRef<ZoomBehavior<HTMLDivElement, unknown>>(undefined)
  const moved = useRef(false)

  useEffect(() => {
    const element = frame.current!
    const made = zoom<HTMLDivElement, unknown>()
      .scaleExtent([ZOOM.least, ZOOM.most])
      // The wheel alone moves the picture, as it moves any page. With Ctrl, or two fingers, it zooms.
      .filter((event: MouseEvent) => (event.type === 'wheel' ? event.ctrlKey || event.metaKey : event.button === 0))
      .on('zoom', ({ transform, sourceEvent }) => {
        if (sourceEvent) moved.current = true
        world.current!.style.transform = `translate(${transform.x}px, ${transform.y}px) scale(${transform.k})`
      })
    behaviour.current = made
    const selection = select(element).call(made).on('dblclick.zoom', null)
    const pan = (event: WheelEvent) => {
      if (event.ctrlKey || event.metaKey) return
      event.preventDefault()
      moved.current = true
      const k = selection.property('__zoom').k as number
      made.translateBy(selection, -event.deltaX / k, -event.deltaY / k)
    }
    element.addEventListener('wheel', pan, { passive: false })
    return () => element.removeEventListener('wheel', pan)
  }, [])

  const look = useCallback((least: number, otherwise: number, duration: number) => {
    if (!frame.current) return // the page was left while a change of its size was being told
    const { clientWidth: width, clientHeight: height } = frame.current
    const room = Math.min((width - 2 * ZOOM.margin) / layout.width, (height - 2 * ZOOM.margin) / layout.height)
    const k = room >= least ? Math.min(1, room) : otherwise
    const x = Math.max(ZOOM.margin, (width - layout.width * k) / 2)
    const y = Math.max(ZOOM.margin, Math.min(64, (height - layout.height * k) / 2))
    const to = zoomIdentity.translate(x, y).scale(k)
    const selection = select(frame.current)
    if (duration) selection.transition().duration(duration).call(behaviour.current!.transform, to)
    else selection.call(behaviour.current!.transform, to)
  }, [layout])

  // At first, and until somebody moves it, the whole picture is shown. If nobody could read that, its beginning is.
  useEffect(() => {
    const observer = new ResizeObserver(() => moved.current || look(ZOOM.legible, ZOOM.readable, 0))
    observer.observe(frame.current!)
    return () => observer.disconnect()
  }, [look])

  return {
    frame,
    world,
    fit: () => {
      moved.current = false
      look(ZOOM.least, ZOOM.least, ZOOM.duration)
    },
    zoomBy: (factor: number) => {
      moved.current = true
      select(frame.current!).transition().duration(ZOOM.duration).call(behaviour.current!.scaleBy, factor)
    },
    /** Moves a card into view that the keyboard has reached. */
    show: (box: Box) => {
      const element = frame.current!
      const { x, y, k } = select(element).property('__zoom') as { x: number; y: number; k: number }
      const dx = outside(x + box.x * k, box.width * k, element.clientWidth)
      const dy = outside(y + box.y * k, box.height * k, element.clientHeight)
      if (dx || dy) select(element).call(behaviour.current!.translateBy, -dx / k, -dy / k)
    },
  }
}

/** How far something sticks out of the range from 0 to size. */
function outside(start: number, length: number, size: number): number {
  const margin = ZOOM.margin
  if (start < margin) return start - margin
  return Math.max(0, start + length + margin - size)
}
