// Places cards: a column for each step of the way that values take, and a lane for each plane. Layout libraries know
// columns, but no lanes that go through all of them.

import type { Edge, Plane } from './model'

export const CARD = { width: 232, height: 84 }
const ROW_GAP = 22
const ROW = CARD.height + ROW_GAP
const LANE = { top: 40, bottom: 18, side: 20, gap: 12 }
/** Labels are in a font whose letters have one width. A curve needs some room beside them. */
const LABEL = { letter: 6.7, most: 200, padding: 18, spacing: 17 }
const GAP = { plain: 28, curve: 64 }
/** With as many columns as this makes, a picture without edges has the shape of a screen. */
const SHAPE = 0.55
const ARROW = 'm-5,-3.5 l5,3.5 l-5,3.5'

export interface Placeable {
  id: string
  plane: Plane
}

export interface Box {
  x: number
  y: number
  width: number
  height: number
}

export interface Line extends Edge {
  path: string
  /** Where the label ends, right before the card that reads the value. */
  end: { x: number; y: number }
  /** False if the labels at that card would overlap. */
  roomy: boolean
}

export interface Layout {
  width: number
  height: number
  lanes: (Box & { plane: Plane })[]
  cards: Map<string, Box>
  lines: Line[]
}

const PLANES: Plane[] = ['consumer', 'provider', 'host']

interface Cell {
  lane: number
  column: number
  row: number
}

/** A picture that is wider than room with its labels gets no place for them. They then show only beside the card that is pointed at. */
export function place(items: Placeable[], edges: Edge[], room: number): Layout {
  const labelled = arrange(items, edges)
  if (labelled.width <= room) return labelled
  const tight = arrange(items, edges.map(({ from, to }) => ({ from, to })))
  return { ...tight, lines: tight.lines.map((line, i) => ({ ...line, label: labelled.lines[i]?.label, roomy: false })) }
}

function arrange(items: Placeable[], allEdges: Edge[]): Layout {
  const ids = new Set(items.map((item) => item.id))
  const edges = allEdges.filter((edge) => ids.has(edge.from) && ids.has(edge.to) && edge.from !== edge.to)
  const columns = findColumns(edges)
  const cells = new Map<string, Cell>()
  const planes = PLANES.filter((plane) => items.some((item) => item.plane === plane))
  const linked = Math.max(0, ...[...columns.values()].map((column) => column + 1))
  const loose = items.length - columns.size
  const width = Math.max(linked, Math.min(loose, Math.round(Math.sqrt(items.length * SHAPE))), 1)
  // The second round knows where the cards are that read a card, and puts it near them too.
  let rows: number[] = []
  for (let round = 0; round < 2; round++) {
    rows = planes.map((plane, lane) => {
      const ids = items.filter((item) => item.plane === plane).map((item) => item.id)
      return fillLane(lane, ids, columns, edges, cells, width)
    })
  }
  const xs = columnPositions(width, columns, edges)
  const right = xs[width - 1]! + CARD.width + LANE.side
  let top = 0
  const lanes = planes.map((plane, i) => {
    const height = LANE.top + rows[i]! * ROW - ROW_GAP + LANE.bottom
    const lane = { plane, x: 0, y: top, width: right, height }
    top += height + LANE.gap
    return lane
  })
  const cards = new Map<string, Box>()
  for (const item of items) {
    const cell = cells.get(item.id)!
    const lane = lanes[planes.indexOf(item.plane)]!
    cards.set(item.id, { x: xs[cell.column]!, y: lane.y + LANE.top + cell.row * ROW, ...CARD })
  }
  return { width: right, height: top - LANE.gap, lanes, cards, lines: drawLines(edges, cards, cells) }
}

/** Each card is one column right of the last one that it reads. Cards that read nothing are next to their first reader. */
function findColumns(edges: Edge[]): Map<string, number> {
  const columns = new Map<string, number>()
  for (const edge of edges) columns.set(edge.from, 0).set(edge.to, 0)
  for (let round = 0, moved = true; moved && round < columns.size; round++) {
    moved = false
    for (const { from, to } of edges) {
      if (columns.get(to)! <= columns.get(from)!) {
        columns.set(to, columns.get(from)! + 1)
        moved = true
      }
    }
  }
  const readers = new Set(edges.map((edge) => edge.to))
  for (const id of columns.keys()) {
    if (!readers.has(id)) {
      columns.set(id, Math.min(...edges.filter((edge) => edge.from === id).map((edge) => columns.get(edge.to)!)) - 1)
    }
  }
  return columns
}

/** Cards with edges get a row near those that they read. The others fill what is free. Returns the number of rows. */
function fillLane(lane: number, ids: string[], columns: Map<string, number>, edges: Edge[], cells: Map<string, Cell>, width: number): number {
  let height = 0
  const taken = new Set<string>()
  const put = (id: string, column: number, row: number) => {
    cells.set(id, { lane, column, row })
    taken.add(`${column} ${row}`)
    height = Math.max(height, row + 1)
  }
  for (let column = 0; column < width; column++) {
    const wanted = ids.filter((id) => columns.get(id) === column).map((id) => ({ id, row: wantedRow(id, lane, height, edges, cells) }))
    let next = 0
    for (const { id, row } of wanted.sort((a, b) => a.row - b.row)) {
      next = Math.max(next, Math.min(Math.round(row), height - 1))
      put(id, column, next++)
    }
  }
  const loose = ids.filter((id) => !columns.has(id))
  for (let i = 0; loose.length; i++) {
    const [column, row] = [i % width, Math.floor(i / width)]
    if (!taken.has(`${column} ${row}`)) put(loose.shift()!, column, row)
  }
  return height
}

/** The mean row of a card's neighbours, as far as they have one. Cards of other lanes are above or below all rows. */
function wantedRow(id: string, lane: number, height: number, edges: Edge[], cells: Map<string, Cell>): number {
  const near = edges.flatMap((edge) => (edge.to === id ? [cells.get(edge.from)] : edge.from === id ? [cells.get(edge.to)] : []))
  const rows = near.filter((cell) => cell !== undefined).map((cell) => (cell.lane === lane ? cell.row : cell.lane < lane ? 0 : height))
  return rows.length ? rows.reduce((sum, row) => sum + row, 0) / rows.length : 0
}

const labelWidth = (edge: Edge) => (edge.label ? Math.min(LABEL.most, edge.label.length * LABEL.letter) + LABEL.padding : 0)

/** Between two columns there is room for the labels of the edges that end at the right one. */
function columnPositions(width: number, columns: Map<string, number>, edges: Edge[]): number[] {
  const xs = [LANE.side]
  for (let column = 1; column < width; column++) {
    const arriving = edges.filter((edge) => columns.get(edge.to) === column)
    const gap = arriving.length ? Math.max(...arriving.map(labelWidth)) + GAP.curve : GAP.plain
    xs.push(xs[column - 1]! + CARD.width + gap)
  }
  return xs
}

function drawLines(edges: Edge[], cards: Map<string, Box>, cells: Map<string, Cell>): Line[] {
  return edges.map((edge) => {
    const from = cards.get(edge.from)!
    const to = cards.get(edge.to)!
    const arriving = edges.filter((other) => other.to === edge.to).sort((a, b) => cards.get(a.from)!.y - cards.get(b.from)!.y)
    const spacing = Math.min(LABEL.spacing, (CARD.height - 10) / arriving.length)
    const start = { x: from.x + from.width, y: from.y + from.height / 2 }
    const end = { x: to.x, y: to.y + to.height / 2 + (arriving.indexOf(edge) - (arriving.length - 1) / 2) * spacing }
    const labels = end.x - Math.max(...arriving.map(labelWidth))
    const path = [`M${start.x},${start.y}`]
    if (cells.get(edge.to)!.column > cells.get(edge.from)!.column + 1) {
      // An edge that passes other columns does so between two rows, where no card is.
      const channel = start.y < end.y ? to.y - ROW_GAP / 2 : to.y + to.height + ROW_GAP / 2
      path.push(curve(start.x, start.y, start.x + GAP.curve, channel), `H${labels - GAP.curve}`, curve(labels - GAP.curve, channel, labels, end.y))
    } else {
      path.push(curve(start.x, start.y, labels, end.y))
    }
    return { ...edge, path: [...path, `H${end.x - 1}`, ARROW].join(' '), end, roomy: spacing >= 14 }
  })
}

function curve(x1: number, y1: number, x2: number, y2: number): string {
  const middle = (x1 + x2) / 2
  return `C${middle},${y1} ${middle},${y2} ${x2},${y2}`
}
